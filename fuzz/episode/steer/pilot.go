// Package steer has what the generators of runs share: random choices, the kinds of messages, and a
// [Pilot], which steers the simulator by ordinary sequential code.
package steer

import (
	"iter"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// A Pilot is a sim.Scheduler that takes its acts from a script. The script runs as a coroutine, so
// each call of Do returns when the act has happened, and the script can look at the result:
//
//	p.Do(sim.Act{Kind: sim.Kill})
//	p.RestartAll()
type Pilot struct {
	View  sim.View        // the current state of the run
	Nodes []paxos.Address // all nodes, whether or not they are members
	Acts  int             // the number of acts so far

	resume func() (sim.Act, bool) // runs the script until its next act
	yield  func(sim.Act) bool     // passes an act from the script to the simulator
	stop   func()                 // ends the script
}

// runEnded is the panic with which Do leaves the script if the run ends first.
type runEnded struct{}

// Follow sets the script, which begins at the first call of Next. Call Close after the run.
func (p *Pilot) Follow(script func()) {
	p.resume, p.stop = iter.Pull(func(yield func(sim.Act) bool) {
		defer func() {
			if r := recover(); r != nil && r != (runEnded{}) {
				panic(r)
			}
		}()
		p.yield = yield
		p.Nodes = p.View.Members()
		script()
	})
}

// Close ends the script, if the run has ended first.
func (p *Pilot) Close() { p.stop() }

// Next implements sim.Scheduler.
func (p *Pilot) Next(v sim.View) (sim.Act, bool) {
	p.View = v
	return p.resume()
}

// Do passes an act to the simulator, and returns when the simulator has carried it out.
func (p *Pilot) Do(a sim.Act) {
	p.Acts++
	if !p.yield(a) {
		panic(runEnded{})
	}
}

// MaxRanks is the number of pending events that an act can select. An act has one byte for the
// event's rank, which is its position by due time.
const MaxRanks = 256

// Ranks returns the number of pending events that an act can select now.
func (p *Pilot) Ranks() int { return min(p.View.Len(), MaxRanks) }

// Find returns the rank of the earliest wanted event.
func (p *Pilot) Find(wanted func(sim.Pending) bool) (rank int, found bool) {
	for rank := range p.Ranks() {
		if wanted(p.View.Pending(rank)) {
			return rank, true
		}
	}
	return 0, false
}

// Trigger makes the earliest wanted event happen, and reports whether there is one.
func (p *Pilot) Trigger(wanted func(sim.Pending) bool) bool {
	rank, found := p.Find(wanted)
	if found {
		p.Do(sim.Act{Kind: sim.Step, Which: uint8(rank)})
	}
	return found
}

// ActOn returns the act of kind k that selects the pending event of this rank. An act counts only
// the events that its kind can select: Drop, for example, counts the messages between nodes.
func (p *Pilot) ActOn(k sim.ActKind, rank int) sim.Act {
	a := sim.Act{Kind: k}
	for earlier := range rank {
		if p.View.Counts(k, earlier) {
			a.Which++
		}
	}
	return a
}

// Everyone is the set of all nodes.
const Everyone = ^paxos.Addresses(0)

// Nobody is the empty set of nodes.
const Nobody = paxos.Addresses(0)

// AllBut returns the set of all nodes except one.
func AllBut(a paxos.Address) paxos.Addresses { return ^paxos.AddressesOf(a) }

// CompareBallots orders ballots for the functions of package slices.
func CompareBallots(a, b paxos.Ballot) int {
	switch {
	case a.Less(b):
		return -1
	case b.Less(a):
		return 1
	}
	return 0
}

// LeaderRole returns the Leader of a node, or nil if the node is down or not yet a voter.
func (p *Pilot) LeaderRole(a paxos.Address) *paxos.Leader {
	if n := p.View.Node(a); n != nil {
		return n.Leader
	}
	return nil
}

// MembersAt returns the members as far as a node knows, or all nodes if it knows none.
func (p *Pilot) MembersAt(a paxos.Address) paxos.Addresses {
	if n := p.View.Node(a); n != nil && n.Replica != nil {
		return n.Replica.Voters.Members(n.Replica.Slot)
	}
	return paxos.AddressesOf(p.Nodes...)
}

// Lagging returns the nodes that are not yet voters, and those of leader's members that have not
// executed a slot that another node has.
func (p *Pilot) Lagging(leader paxos.Address) (lagging paxos.Addresses) {
	for _, a := range p.Nodes {
		n := p.View.Node(a)
		if n == nil {
			continue
		}
		if n.Acceptor == nil || int(n.Replica.Slot) <= p.View.Slots() && p.MembersAt(leader).Has(a) {
			lagging = lagging.With(a)
		}
	}
	return lagging
}

// HasLostDisk reports whether a node runs on another disk than its first. The first disks have the
// lowest IDs, one for each node.
func (p *Pilot) HasLostDisk() bool {
	for _, a := range p.Nodes {
		if n := p.View.Node(a); n != nil && int(n.Disk) > len(p.Nodes) {
			return true
		}
	}
	return false
}

// RestartAll starts the nodes that are down. Afterwards all nodes run, so the Which of sim.Kill is
// a node's address minus 1.
func (p *Pilot) RestartAll() {
	for p.Trigger(func(e sim.Pending) bool { return e.Kind == sim.Restarting }) {
	}
}

// Checkpoint fires the timer with which a node writes a checkpoint, and reports whether it was set.
func (p *Pilot) Checkpoint(node paxos.Address) bool {
	return p.Trigger(func(e sim.Pending) bool {
		return e.Kind == sim.Alarm && e.Node == node && e.Timer.Kind == paxos.CheckpointTimeout
	})
}

// EraseDisk restarts a node on an empty disk, if the cluster survives the loss of the node's disk.
// It reports whether that is so.
func (p *Pilot) EraseDisk(node paxos.Address) bool {
	if !p.View.Spared(node) {
		return false
	}
	wipe := sim.Act{Kind: sim.Wipe} // it counts only the nodes whose disks can be spared
	for _, earlier := range p.Nodes[:node-1] {
		if p.View.Spared(earlier) {
			wipe.Which++
		}
	}
	p.Do(wipe)
	p.RestartAll()
	return true
}
