package plan

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file has the faults that a plan injects into its episodes. Each run draws its own subset of
// them, so that some runs have much of one fault and none of another.
//
// A crashed node restarts at once; an episode keeps a node silent by giving it no messages. A fault
// strikes during or after p.last, the latest exchange of messages, in which one node has acted (its
// actor) and a group of nodes has received messages.

// chooseFaults returns a random subset of the faults.
func (p *player) chooseFaults() (faults []func()) {
	for _, f := range []struct {
		percent int // of the runs
		inject  func()
	}{
		{70, p.restartOne}, {25, p.restartFollowers}, {15, p.restartEveryone}, {25, p.crashWithinStep},
		{50, p.checkpoint}, {30, p.retry}, {35, p.wipe}, {15, p.swapDisk}, {25, p.remove},
	} {
		if p.Chance(f.percent) {
			faults = append(faults, f.inject)
		}
	}
	return faults
}

func (p *player) injectFault() {
	if len(p.style.faults) > 0 {
		p.oneOf(p.style.faults...)()
	}
}

// chooseVictim prefers the nodes that have just worked, because they have something to forget.
func (p *player) chooseVictim() paxos.Address {
	victim := p.oneOf(p.Nodes...)
	if !p.last.group.Has(victim) {
		victim = p.oneOf(p.Nodes...)
	}
	return victim
}

func (p *player) restartOne() { p.restart(p.chooseVictim()) }

func (p *player) restart(node paxos.Address) {
	p.RestartAll()
	p.Do(sim.Act{Kind: sim.Kill, Which: uint8(node - 1)})
	p.RestartAll()
}

// restartFollowers restarts the nodes that are not active, so that the leaders keep their ballots.
func (p *player) restartFollowers() {
	for _, a := range p.Nodes {
		p.RestartAll()
		if l := p.LeaderRole(a); l != nil && !l.Active {
			p.Do(sim.Act{Kind: sim.Kill, Which: uint8(a - 1)})
		}
	}
	p.RestartAll()
}

func (p *player) restartEveryone() {
	p.RestartAll()
	for range p.Nodes {
		p.Do(sim.Act{Kind: sim.Kill})
	}
	p.RestartAll()
}

// crashWithinStep crashes the receiver of the next message: before its writes, or after it has sent
// some of its messages.
func (p *player) crashWithinStep() {
	if rank, found := p.last.nextMessage(); found {
		kind := p.oneOf(sim.CrashBeforeWrites, sim.CrashAfterWrites, sim.CrashAfterWrites)
		p.Do(sim.Act{Kind: kind, Which: uint8(rank), How: uint8(p.Random.IntN(4))})
		p.RestartAll()
	}
}

// checkpoint lets one node or all write a checkpoint, and trim the log.
func (p *player) checkpoint() {
	victim, all := p.chooseVictim(), p.OneIn(2)
	for _, a := range p.Nodes {
		if !all && a != victim {
			continue
		}
		// The timer may fire twice, because the first checkpoint may be of an earlier state.
		for range p.oneOf(1, 2) {
			p.Checkpoint(a)
		}
	}
}

// retry makes a waiting client repeat its command at some node.
func (p *player) retry() {
	if waiting := len(p.View.Waiting()); waiting > 0 {
		p.Do(sim.Act{Kind: sim.Retry, Which: uint8(p.Random.IntN(waiting)), How: uint8(p.chooseVictim() - 1)})
	}
}

// wipe replaces a node's disk. A node with an empty disk does little, so half of the time the
// cluster gets to bring it up to date.
func (p *player) wipe() {
	if p.EraseDisk(p.chooseVictim()) && p.OneIn(2) {
		interrupted := p.last // catchUp begins an exchange of its own
		p.catchUp(interrupted.actor)
		p.last = interrupted
	}
}

// swapDisk restarts a node on one of its other disks. If no node has lost a disk yet, and sometimes
// otherwise, it wipes one instead.
func (p *player) swapDisk() {
	if !p.HasLostDisk() || p.OneIn(4) {
		p.wipe()
		return
	}
	p.returnDisk()
}

// returnDisk restarts a random node on a disk that it has had before.
func (p *player) returnDisk() {
	p.Do(sim.Act{Kind: sim.Return, Which: uint8(p.Random.Uint32()), How: uint8(p.Random.Uint32())})
	p.RestartAll()
}

// remove proposes the removal of a member. If a node has already been removed, remove sometimes
// wipes a disk instead, because a former member can join again only with a new disk.
func (p *player) remove() {
	if p.MembersAt(p.last.actor).Len() < len(p.Nodes) && p.OneIn(3) {
		p.wipe()
		return
	}
	p.last.proposeRemoval(p.chooseVictim())
}

// proposeRemoval lets the actor propose to remove a member. Acts number the nodes from 0.
func (x *exchange) proposeRemoval(member paxos.Address) {
	x.Do(sim.Act{Kind: sim.Remove, Which: uint8(member - 1), How: uint8(x.actor - 1)})
}
