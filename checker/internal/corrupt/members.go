package corrupt

import (
	"cmp"
	"fmt"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file has the corruptions that concern membership changes. Each changes a valid trace so that
// it shows a typical mistake, such as a change that takes effect too early. It returns a Case that
// names the event at which a trace validator must reject the result.
//
// A voter is a member's disk, which votes From a certain slot on. A change takes effect Alpha slots
// after the slot that decides it. t.pick returns the index of a random event that meets a
// condition.

// earlyChange changes the voters one slot early.
func (t *Trace) earlyChange() *Case {
	joinedLater := func(v paxos.Voter) bool { return v.From > 1 }
	i := t.pick(func(i int) bool {
		e := &t.Events[i]
		return e.IsStep() && e.State.Replica != nil && slices.ContainsFunc(e.State.Replica.Voters, joinedLater)
	})
	e := &t.Events[i]
	r := *e.State.Replica
	r.Voters = slices.Clone(r.Voters)
	v := &r.Voters[slices.IndexFunc(r.Voters, joinedLater)]
	v.From--
	e.State.Replica = &r
	return t.wrongAt(i, fmt.Sprintf("disk %d of %v votes from slot %d on", v.Disk, v.Address, v.From))
}

// leadOn keeps a leader active after a change of the voters, where it should begin a new ballot.
func (t *Trace) leadOn() *Case {
	var whileLeading trace.State
	i := t.pick(func(i int) bool {
		e := &t.Events[i]
		if e.Action != "ReceiveDecision" || e.State.Leader == nil || e.State.Leader.Active {
			return false
		}
		before, _ := t.stateBefore(e.Node, i)
		return before.Leader != nil && before.Leader.Active
	})
	e := &t.Events[i]
	whileLeading, _ = t.stateBefore(e.Node, i)
	slot := e.Message.Message.(paxos.Decision).Slot
	l := *e.State.Leader
	l.BallotNum, l.Active = whileLeading.Leader.BallotNum, true
	e.State.Leader, e.State.Scout, e.State.Commanders = &l, nil, whileLeading.Commanders.Clone()
	e.State.Commanders.Take(slot)
	e.Writes = slices.DeleteFunc(slices.Clone(e.Writes), func(w paxos.Write) bool {
		_, scouted := w.(paxos.Scouted)
		return scouted
	})
	e.Sent = slices.DeleteFunc(slices.Clone(e.Sent), func(m trace.Message) bool {
		_, prepare := m.Message.(paxos.Prepare)
		return prepare
	})
	e.Left = min(e.Left, len(e.Sent))
	return t.wrongAt(i, fmt.Sprintf("%v leads on with %v", e.Node, l.BallotNum))
}

// decideWithOldMembers has a leader decide a slot with a majority of the members before the last
// change.
func (t *Trace) decideWithOldMembers() *Case {
	i := t.pick(func(i int) bool {
		c, voters := t.waitingCommander(i)
		return c != nil && slices.ContainsFunc(voters, func(v paxos.Voter) bool {
			if v.From == 0 || v.From > c.Slot {
				return false
			}
			members := voters.Members(v.From - 1)
			return 2*(members&c.Accepted).Len() > members.Len()
		})
	})
	e := &t.Events[i]
	c, voters := t.waitingCommander(i)
	e.State.Commanders = e.State.Commanders.Clone()
	e.State.Commanders.Take(c.Slot)
	id := t.lastID(i)
	for _, a := range voters.MembersFrom(e.State.Replica.Slot).List() {
		id++
		decision := paxos.Envelope{Config: t.Header.Config, From: e.Node,
			To: a, Message: paxos.Decision{Slot: c.Slot, Proposal: c.Proposal}}
		e.Sent = append(slices.Clip(e.Sent), trace.Message{ID: id, Envelope: decision})
	}
	e.Left = len(e.Sent)
	return t.wrongAt(i, fmt.Sprintf("%v decides slot %d, which %v accepted, of %v", e.Node, c.Slot, c.Accepted,
		voters.Members(c.Slot)))
}

// waitingCommander returns the Commander that counted a vote in event i and still waits, and the
// voters.
func (t *Trace) waitingCommander(i int) (*paxos.Commander, paxos.Voters) {
	e := &t.Events[i]
	if e.Action != "ReceiveAccepted" || e.State.Replica == nil {
		return nil, nil
	}
	c, _ := e.State.Commanders.Get(e.Message.Message.(paxos.Accepted).Slot)
	return c, e.State.Replica.Voters
}

// otherMember changes the member that a Remove names.
func (t *Trace) otherMember() *Case {
	i := t.pick(func(i int) bool { return t.Events[i].Member != 0 && len(t.Events[i].Sent) > 0 })
	e := &t.Events[i]
	e.Member = t.otherNodeID(e.Member)
	return t.wrongAt(i, fmt.Sprintf("%v is to leave", e.Member))
}

// otherFounders changes the initial members in the header. A validator must notice that by the
// first state that has a Replica.
func (t *Trace) otherFounders() *Case {
	founders := slices.Clone(t.Header.Founding())
	last := len(founders) - 1
	for _, a := range t.Header.Nodes {
		if !slices.Contains(founders, a) {
			founders = append(founders, a)
			break
		}
	}
	founders = slices.Delete(founders, last, last+1)
	firstWithReplica := t.firstStepWith(func(s *trace.State) bool { return s.Replica != nil })
	if len(founders) == 0 || firstWithReplica == 0 {
		return nil
	}
	slices.Sort(founders)
	t.Header.Founders, t.Header.Quorum = founders, len(founders)/2+1
	return &Case{What: fmt.Sprintf("founded by %v", founders), Events: t.Events, At: 1, By: firstWithReplica}
}

// otherAlpha delays changes of the members by a slot. A validator must notice that by the first
// state that has such a change.
func (t *Trace) otherAlpha() *Case {
	changed := t.firstStepWith(func(s *trace.State) bool {
		return s.Replica != nil && slices.ContainsFunc(s.Replica.Voters, func(v paxos.Voter) bool { return v.From > 0 })
	})
	if changed == 0 {
		return nil
	}
	t.Header.Alpha = cmp.Or(t.Header.Alpha, paxos.DefaultWindow) + 1
	return &Case{What: fmt.Sprintf("alpha %d", t.Header.Alpha), Events: t.Events, At: 1, By: changed}
}

// firstStepWith returns the sequence number of the first step whose state matches, or 0.
func (t *Trace) firstStepWith(matches func(s *trace.State) bool) uint64 {
	for i := range t.Events {
		if t.Events[i].IsStep() && matches(&t.Events[i].State) {
			return t.Events[i].Seq
		}
	}
	return 0
}
