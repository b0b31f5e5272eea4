package oracle

import (
	"fmt"
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// copies states the guarantee for the fault OldCopy:
//
//	A write that was acknowledged before a node started on an old copy survives, if an intact member
//	that the copy knows has voted for it, answers during the wait, and stays reachable until the
//	copy has caught up.
//
// The other oracles find the harm, as in any run. This one only decides whether to excuse it. It
// lists what a copy has forgotten, and the witnesses: the members that had the same on their disks.
// A record is exposed if no witness meets the conditions before the copy has regained the record.
//
// A run is excused only once it breaks a property that a lost write can break, and only if a promise
// or the vote for a chosen proposal is exposed. Until then, it keeps all its checks.
type copies struct {
	checker
	ledger *ledger
	health *Health

	recovering []*oldCopy
	exposed    []forgotten
}

// An oldCopy is a data directory that has not regained all that it has forgotten.
type oldCopy struct {
	disk    *env.Disk
	records []forgotten

	// These fields describe the wait of the copy's latest process.
	server   *env.Server
	beganAt  time.Duration
	known    paxos.Addresses               // the members, as far as the copy knew then
	peers    map[paxos.Address]*env.Server // the first process of each that has run since
	answered paxos.Addresses
	failed   paxos.Addresses // the members that have broken a condition
}

// A forgotten is a vote, a decision or, with slot 0, a promise.
type forgotten struct {
	slot      paxos.Slot
	ballot    paxos.Ballot
	proposal  proposalID
	witnesses []*env.Disk
}

// harmedByLoss lists the properties that a lost write or a stale read can break first.
var harmedByLoss = []string{propertyChosen, propertyLinearizable, propertyStaleness, propertyBackups, propertySalvage,
	propertySameState, propertyStores, propertyPanic}

func newCopies(c checker, ledger *ledger, health *Health) *copies {
	o := &copies{checker: c, ledger: ledger, health: health}
	c.world.On.NewCluster.Do(func() { o.recovering, o.exposed = nil, nil })
	c.world.On.Started.Do(o.listForgotten)
	c.world.On.Sent.Do(o.observeReport)
	c.world.On.TurnEnded.Do(func(*env.Server) { o.update() })
	return o
}

// isOn reports whether a disk has a record, or something that supersedes it.
func (f forgotten) isOn(d *paxos.Durable) bool {
	if f.slot == 0 {
		return !d.BallotNum.Less(f.ballot)
	}
	vote, _ := d.Accepted.Get(f.slot)
	hasVote := f.ballot != paxos.NullBallot && !vote.BallotNum.Less(f.ballot)
	return hasVote || f.slot < max(d.Slot, d.Decided)
}

func (o *copies) listForgotten(s *env.Server) {
	d := s.Node.Disk
	if d.Original == nil {
		return
	}

	o.ledger.advance()
	original, found := &d.Original.Synced, s.Probe.Durable()
	records := []forgotten{{ballot: original.BallotNum}, {ballot: original.Scouted}}
	for slot := max(found.Slot, 1); slot <= max(original.Accepted.Last(), original.First); slot++ {
		vote, ok := original.Accepted.Get(slot)
		if ok && !isDecision(vote) {
			records = append(records, forgotten{slot: slot, ballot: vote.BallotNum, proposal: idOf(vote.Proposal)})
		} else if slot < min(storedBelow(d.Original), o.ledger.firstOpen()) { // its vote may be discarded
			records = append(records, forgotten{slot: slot, proposal: o.ledger.chosen[slot-1].id})
		}
	}
	records = slices.DeleteFunc(records, func(f forgotten) bool { return f.isOn(&found) })
	for i := range records {
		for _, peer := range o.world.Nodes {
			if peer != s.Node && records[i].isOn(&peer.Disk.Synced) {
				records[i].witnesses = append(records[i].witnesses, peer.Disk)
			}
		}
	}
	o.recovering = append(o.recovering, &oldCopy{disk: d, records: records})
}

// shortestWait is for how long every copy waits for its peers.
func (o *copies) shortestWait() time.Duration { return min(2*o.world.ShortestTimeout(), time.Second) }

// observeReport notes whether a member answers during the wait. One that is never asked has not
// broken that condition.
func (o *copies) observeReport(f env.Frame) {
	isReport := func(part peermsg.Part) bool {
		_, ok := part.Message.(peermsg.VotesReport)
		return ok
	}
	for _, c := range o.recovering {
		from := f.From.Node.ID
		isAwaited := c.server != nil && f.To == c.disk.Node.ID && !c.answered.Has(from)
		if !isAwaited || !slices.ContainsFunc(f.Parts, isReport) {
			continue
		}
		c.answered = c.answered.With(from)
		if f.Arrival()+f.Delay()/4 > c.beganAt+o.shortestWait() {
			c.failed = c.failed.With(from)
		}
	}
}

// update drops the records that a copy has regained, and exposes those without a witness.
func (o *copies) update() {
	o.recovering = slices.DeleteFunc(o.recovering, func(c *oldCopy) bool {
		n := c.disk.Node
		if n.Disk != c.disk || !n.Joined() || n.Server.Probe.Node().Acceptor == nil {
			return false // it joins no quorum
		}
		if c.server != n.Server {
			r := n.Replica()
			*c = oldCopy{disk: c.disk, records: c.records, server: n.Server, beganAt: o.world.Now,
				known: r.Voters.MembersFrom(r.Slot), peers: map[paxos.Address]*env.Server{}}
		}
		for _, peer := range o.world.Nodes {
			if peer != n && !o.meetsConditions(c, peer) {
				c.failed = c.failed.With(peer.ID)
			}
		}

		helps := func(d *env.Disk) bool { return d.Node.Disk == d && !c.failed.Has(d.Node.ID) }
		c.records = slices.DeleteFunc(c.records, func(f forgotten) bool {
			if f.isOn(&c.disk.Synced) {
				return true
			}
			isExposed := !slices.ContainsFunc(f.witnesses, helps)
			if isExposed {
				o.exposed = append(o.exposed, f)
			}
			return isExposed
		})
		return len(c.records) == 0
	})
}

// meetsConditions reports whether a member is known to a copy, intact and reachable now. It may start
// during the first half of the wait.
func (o *copies) meetsConditions(c *oldCopy, peer *env.Node) bool {
	n, waited := c.disk.Node, o.world.Now-c.beganAt
	if c.peers[peer.ID] == nil {
		if !peer.Up() {
			return waited < o.shortestWait()/2
		}
		c.peers[peer.ID] = peer.Server
	}

	isIntact := c.peers[peer.ID] == peer.Server && peer.Up() && !peer.Server.Status.Quarantined
	isReachable := n.IsLinkedTo(peer) && !peer.HasHostFault() && !n.HasHostFault()
	// A restarted member reports that it has joined only after it has replayed its log.
	mayBeSlow := o.health.slowSince(c.beganAt) || !c.peers[peer.ID].Status.Joined
	isLate := !c.answered.Has(peer.ID) && waited > o.shortestWait() && mayBeSlow
	return c.known.Has(peer.ID) && isIntact && isReachable && !isLate
}

// excuses reports whether a violation lies outside the guarantee, and if so ends the run.
func (o *copies) excuses(property, detail string) bool {
	if o == nil || !slices.Contains(harmedByLoss, property) {
		return false
	}
	o.update()
	matters := func(f forgotten) bool {
		return f.slot == 0 || f.slot < o.ledger.firstOpen() && o.ledger.chosen[f.slot-1].id == f.proposal
	}
	i := slices.IndexFunc(o.exposed, matters)
	if i < 0 {
		return false
	}

	record := fmt.Sprint("the vote in slot ", o.exposed[i].slot)
	if o.exposed[i].slot == 0 {
		record = fmt.Sprint("the promise of ballot ", o.exposed[i].ballot)
	}
	o.world.Logf("no member could give an old copy %s, which excuses this: %.300s", record, detail)
	o.world.Stats.CopyExcused = true
	o.verdict.Abandoned, o.verdict.endsAt = true, o.world.Now
	return true
}
