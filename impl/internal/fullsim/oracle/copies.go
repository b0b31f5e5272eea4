package oracle

import (
	"fmt"
	"regexp"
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
// No delay that the server causes itself is an excuse: neither a late request, nor an answer that
// is large or waits behind other data.
//
// A run is excused only once it breaks a property that a lost write can break, and only if an exposed
// record matters: a vote for a chosen proposal, or a promise that the copy has broken. Until then,
// the run keeps all its checks.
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

	asker   *env.Server                     // the last process that has asked for votes
	askedAt map[paxos.Address]time.Duration // when that process first asked each member

	// These fields describe the wait of the copy's latest process.
	server   *env.Server
	beganAt  time.Duration
	known    paxos.Addresses // the members, as far as the copy knew then
	peers    map[paxos.Address]peerProcess
	answered paxos.Addresses
	failed   paxos.Addresses // the members that have broken a condition
}

// A peerProcess is the first process of a member that has run during a copy's wait.
type peerProcess struct {
	*env.Server
	since time.Duration
}

// A forgotten is a vote, a decision or, with slot 0, a promise.
type forgotten struct {
	slot      paxos.Slot
	ballot    paxos.Ballot
	proposal  proposalID
	witnesses []*env.Disk
	owner     paxos.DiskID
	isBroken  bool // the copy has acted against this promise
}

// conflictingDecisions matches the only panic that a lost write can cause.
var conflictingDecisions = regexp.MustCompile(`broken invariant: N\d+: slot \d+ decided `)

// longestTransfer is for how long a copy waits for votes that keep arriving.
const longestTransfer = time.Minute

// harmedByLoss lists the properties that a lost write or a stale read can break first.
var harmedByLoss = []string{propertyChosen, propertyLinearizable, propertyStaleness, propertyBackups, propertySalvage,
	propertySameState, propertyStores, propertyPanic}

func newCopies(c checker, ledger *ledger, health *Health) *copies {
	o := &copies{checker: c, ledger: ledger, health: health}
	c.world.On.NewCluster.Do(func() { o.recovering, o.exposed = nil, nil })
	c.world.On.Started.Do(o.listForgotten)
	c.world.On.Sent.Do(o.observeRequest, o.observeAnswer)
	c.onMessage(o.markBroken)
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
		records[i].owner = d.ID
		for _, peer := range o.world.Nodes {
			if peer != s.Node && records[i].isOn(&peer.Disk.Synced) {
				records[i].witnesses = append(records[i].witnesses, peer.Disk)
			}
		}
	}
	o.recovering = append(o.recovering, &oldCopy{disk: d, records: records})
}

// shortestWait is for how long every copy waits for its peers.
func (o *copies) shortestWait() time.Duration { return 2 * o.world.ShortestTimeout() }

func hasMessage[M peermsg.Message](f env.Frame) bool {
	return slices.ContainsFunc(f.Parts, func(part peermsg.Part) bool {
		_, ok := part.Message.(M)
		return ok
	})
}

func (o *copies) observeRequest(f env.Frame) {
	for _, c := range o.recovering {
		if f.From.Node.Disk != c.disk || !hasMessage[peermsg.VotesRequest](f) {
			continue
		}
		if c.asker != f.From {
			c.asker, c.askedAt = f.From, map[paxos.Address]time.Duration{}
		}
		if _, ok := c.askedAt[f.To]; !ok {
			c.askedAt[f.To] = o.world.Now
		}
	}
}

// wasAskedInTime reports whether a copy has asked a member within half a wait of when both ran.
func (o *copies) wasAskedInTime(c *oldCopy, peer paxos.Address) bool {
	askedAt, ok := c.askedAt[peer]
	return ok && c.asker == c.server && askedAt <= max(c.beganAt, c.peers[peer].since)+o.shortestWait()/2
}

// observeAnswer notes whether a member answers during the wait, and whether its votes can follow in
// time. A late answer to a late request breaks no condition.
func (o *copies) observeAnswer(f env.Frame) {
	for _, c := range o.recovering {
		if c.server == nil || f.To != c.disk.Node.ID {
			continue
		}
		from, hasVotes := f.From.Node.ID, hasMessage[peermsg.VotesReport](f)
		if hasVotes && f.Arrival() > c.beganAt+longestTransfer {
			c.failed = c.failed.With(from)
		}
		if c.answered.Has(from) || !hasVotes && !hasMessage[peermsg.VotesSummary](f) {
			continue
		}

		c.answered = c.answered.With(from)
		arrival := f.Arrival()
		if f.Bulk { // a short answer could have gone ahead
			arrival = o.world.Now + f.Delay()
		}
		if arrival+f.Delay()/4 > c.beganAt+o.shortestWait() && o.wasAskedInTime(c, from) {
			c.failed = c.failed.With(from)
		}
	}
}

// markBroken notes when a copy votes below a forgotten promise, or leads in a ballot up to it. Only
// then can that promise do harm.
func (o *copies) markBroken(n *env.Node, message paxos.Message) {
	mark := func(records []forgotten) {
		for i := range records {
			f := &records[i]
			if f.slot != 0 || f.owner != n.Disk.ID {
				continue
			}
			switch m := message.(type) {
			case paxos.Accepted:
				f.isBroken = f.isBroken || m.BallotNum.Less(f.ballot)
			case paxos.Accept:
				f.isBroken = f.isBroken || !f.ballot.Less(m.BallotNum)
			}
		}
	}
	mark(o.exposed)
	for _, c := range o.recovering {
		mark(c.records)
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
			*c = oldCopy{disk: c.disk, records: c.records, asker: c.asker, askedAt: c.askedAt, server: n.Server,
				beganAt: o.world.Now, known: r.Voters.MembersFrom(r.Slot), peers: map[paxos.Address]peerProcess{}}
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
	if c.peers[peer.ID].Server == nil {
		if !peer.Up() {
			return waited < o.shortestWait()/2
		}
		c.peers[peer.ID] = peerProcess{peer.Server, o.world.Now}
	}

	isIntact := c.peers[peer.ID].Server == peer.Server && peer.Up() && !peer.Server.Status.Quarantined
	isReachable := n.IsLinkedTo(peer) && !peer.HasHostFault() && !n.HasHostFault()
	// A restarted member reports that it has joined only after it has replayed its log.
	mayBeSlow := o.health.slowSince(c.beganAt) && o.wasAskedInTime(c, peer.ID) || !c.peers[peer.ID].Status.Joined
	isLate := !c.answered.Has(peer.ID) && waited > o.shortestWait() && mayBeSlow
	return c.known.Has(peer.ID) && isIntact && isReachable && !isLate
}

// excuses reports whether a violation lies outside the guarantee, and if so ends the run.
func (o *copies) excuses(property, detail string) bool {
	isOtherPanic := property == propertyPanic && !conflictingDecisions.MatchString(detail)
	if o == nil || !slices.Contains(harmedByLoss, property) || isOtherPanic {
		return false
	}
	o.update()
	matters := func(f forgotten) bool {
		return f.isBroken || f.slot != 0 && f.slot < o.ledger.firstOpen() && o.ledger.chosen[f.slot-1].id == f.proposal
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
