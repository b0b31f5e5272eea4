package corrupt

import (
	"fmt"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file has the corruptions that concern a node's state: its writes, its responses, the disk
// from which it restarts, and its roles. Each changes one event of a valid trace, and returns a
// Case that names that event, which a trace validator must reject.

// pickWrite returns the indices of an event and of one of its writes. Of several checkpoints, only
// the last one counts.
func (t *Trace) pickWrite() (i, j int) {
	i = t.pick(func(i int) bool { return len(t.Events[i].Writes) > 0 })
	writes := slices.Clone(t.Events[i].Writes)
	t.Events[i].Writes = writes
	j = t.Random.IntN(len(writes))
	for k := j + 1; k < len(writes); k++ {
		_, before := writes[j].(paxos.Checkpointed)
		if _, after := writes[k].(paxos.Checkpointed); before && after {
			j = k
		}
	}
	return i, j
}

func (t *Trace) dropWrite() *Case {
	i, j := t.pickWrite()
	e := &t.Events[i]
	dropped := e.Writes[j]
	e.Writes = slices.Delete(e.Writes, j, j+1)
	return t.wrongAt(i, fmt.Sprintf("%v not written", dropped))
}

func (t *Trace) changeWrite() *Case {
	i, j := t.pickWrite()
	e := &t.Events[i]
	before := e.Writes[j]
	switch w := before.(type) {
	case paxos.Promised:
		w.BallotNum = higher(w.BallotNum)
		e.Writes[j] = w
	case paxos.Voted:
		w.Vote.Proposal = otherProposal(w.Vote.Proposal)
		e.Writes[j] = w
	case paxos.Scouted:
		w.BallotNum = higher(w.BallotNum)
		e.Writes[j] = w
	case paxos.Checkpointed:
		switch t.Random.IntN(3) {
		case 0:
			w.Slot++
		case 1:
			w.First++
		case 2:
			w.State.Voters = nil
		}
		e.Writes[j] = w
	}
	return t.wrongAt(i, fmt.Sprintf("%v written as %v", before, e.Writes[j]))
}

func (t *Trace) pickAnswer() (i, j int) {
	i = t.pick(func(i int) bool { return len(t.Events[i].Answers) > 0 })
	t.Events[i].Answers = slices.Clone(t.Events[i].Answers)
	return i, t.Random.IntN(len(t.Events[i].Answers))
}

func (t *Trace) changeAnswer() *Case {
	i, j := t.pickAnswer()
	t.Events[i].Answers[j].Slot++
	return t.wrongAt(i, fmt.Sprintf("answer %+v", t.Events[i].Answers[j]))
}

func (t *Trace) dropAnswer() *Case {
	i, j := t.pickAnswer()
	e := &t.Events[i]
	what := fmt.Sprintf("no answer %+v", e.Answers[j])
	e.Answers = slices.Delete(e.Answers, j, j+1)
	return t.wrongAt(i, what)
}

// restart returns a corruption that starts a node on a disk that forget has damaged. In half of the
// cases the node's Acceptor has the same damage, so that the event agrees with itself.
func restart(forget func(d *paxos.Durable) bool) func(*Trace) *Case {
	return func(t *Trace) *Case {
		i := t.pick(func(i int) bool {
			if t.Events[i].Durable == nil {
				return false
			}
			d := *t.Events[i].Durable
			return forget(&d)
		})
		e := &t.Events[i]
		d := *e.Durable
		forget(&d)
		e.Durable = &d
		if a := e.State.Acceptor; a != nil && t.Random.IntN(2) == 0 {
			e.State.Acceptor = &paxos.Acceptor{BallotNum: d.BallotNum, Accepted: d.Accepted, First: d.First}
		}
		return t.wrongAt(i, fmt.Sprintf("%v starts on a disk with promise %v, %d votes, ballot %v, checkpoint %d",
			e.Node, d.BallotNum, d.Accepted.Len(), d.Scouted, d.Slot))
	}
}

// forgetPromise and the following functions damage a disk, and report whether it had anything to
// damage.
func forgetPromise(d *paxos.Durable) bool {
	had := d.BallotNum != paxos.NullBallot
	d.BallotNum = paxos.NullBallot
	return had
}

func forgetVote(d *paxos.Durable) bool {
	_, had := d.Accepted.Take(d.Accepted.Last())
	return had
}

func forgetBallot(d *paxos.Durable) bool {
	had := d.Scouted != paxos.NullBallot
	d.Scouted = paxos.NullBallot
	return had
}

func forgetCheckpoint(d *paxos.Durable) bool {
	had := d.Slot > 1
	d.Slot = min(d.Slot, 1)
	return had
}

func corruptSnapshot(d *paxos.Durable) bool {
	had := d.Slot > 0
	d.State.Machine = "\x00"
	return had
}

// A role returns the address of one role's pointer in a node's state, so that an edit can replace
// the role by a changed copy. The pointer is nil if the role is not running.
type role[R any] func(s *trace.State) **R

var (
	acceptor  = role[paxos.Acceptor](func(s *trace.State) **paxos.Acceptor { return &s.Acceptor })
	replica   = role[paxos.Replica](func(s *trace.State) **paxos.Replica { return &s.Replica })
	leader    = role[paxos.Leader](func(s *trace.State) **paxos.Leader { return &s.Leader })
	scout     = role[paxos.Scout](func(s *trace.State) **paxos.Scout { return &s.Scout })
	bootstrap = role[paxos.Bootstrap](func(s *trace.State) **paxos.Bootstrap { return &s.Bootstrap })
	seed      = role[paxos.Seed](func(s *trace.State) **paxos.Seed { return &s.Seed })
)

// edit is a change of a state. change returns false if it does not apply.
type edit struct {
	name   string
	change func(s *trace.State) bool
}

// fieldEdits each change one field of a state.
var fieldEdits = []edit{
	{"acceptor.ballot_num", acceptor.with(func(a *paxos.Acceptor) { a.BallotNum = higher(a.BallotNum) })},
	{"acceptor.first", acceptor.with(func(a *paxos.Acceptor) { a.First++ })},
	{"replica.slot", replica.with(func(r *paxos.Replica) { r.Slot++ })},
	{"replica.next_slot", replica.with(func(r *paxos.Replica) { r.NextSlot++ })},
	{"replica.first", replica.with(func(r *paxos.Replica) { r.First++ })},
	{"replica.leader", replica.with(func(r *paxos.Replica) { r.Leader = r.Leader%3 + 1 })},
	{"leader.ballot_num", leader.with(func(l *paxos.Leader) { l.BallotNum = higher(l.BallotNum) })},
	{"leader.active", leader.with(func(l *paxos.Leader) { l.Active = !l.Active })},
	{"scout.ballot_num", scout.with(func(c *paxos.Scout) { c.BallotNum = higher(c.BallotNum) })},
	{"scout.promised", scout.with(func(c *paxos.Scout) { c.Promised ^= 2 })},
	{"bootstrap.peer", bootstrap.with(func(b *paxos.Bootstrap) { b.Peer = b.Peer%3 + 1 })},
	{"seed.disks", seed.with(func(d *paxos.Seed) { d.Disks = d.Disks[1:] })},
}

// tableEdits each change one entry of a table.
var tableEdits = []edit{
	{"acceptor.accepted", acceptor.ifPresent(func(a *paxos.Acceptor) bool {
		_, had := a.Accepted.Take(a.Accepted.Last())
		return had
	})},
	{"replica.decisions", replica.ifPresent(func(r *paxos.Replica) bool {
		slot := r.Decisions.Last()
		p, had := r.Decisions.Get(slot)
		if had {
			r.Decisions.Put(slot, otherProposal(p))
		}
		return had
	})},
	{"replica.proposals", replica.ifPresent(func(r *paxos.Replica) bool {
		last := r.Proposals.Last()
		p, had := r.Proposals.Take(last)
		if had {
			r.Proposals.Put(last+1, p)
		}
		return had
	})},
	{"leader.proposals", leader.ifPresent(func(l *paxos.Leader) bool {
		_, had := l.Proposals.Take(l.Proposals.Last())
		return had
	})},
	{"commanders", func(s *trace.State) bool {
		if s.Commanders.Len() == 0 {
			return false
		}
		slot := s.Commanders.Last()
		c, _ := s.Commanders.Get(slot)
		changed := *c
		changed.Accepted ^= 2
		s.Commanders.Put(slot, &changed)
		return true
	}},
	{"requesters", func(s *trace.State) bool {
		had := len(s.Requesters) > 0
		s.Requesters = nil
		return had
	}},
	{"replica.sessions", replica.ifPresent(func(r *paxos.Replica) bool {
		if len(r.Sessions) == 0 {
			return false
		}
		r.Sessions = slices.Clone(r.Sessions)
		r.Sessions[0].Slot++
		return true
	})},
	{"replica.voters", replica.ifPresent(func(r *paxos.Replica) bool {
		if len(r.Voters) == 0 {
			return false
		}
		r.Voters = r.Voters[:len(r.Voters)-1]
		return true
	})},
}

// ifPresent changes a copy of the role's state, if the role is there and the change applies.
func (role role[R]) ifPresent(change func(*R) bool) func(*trace.State) bool {
	return func(s *trace.State) bool {
		at := role(s)
		if *at == nil {
			return false
		}
		changed := **at
		*at = &changed
		return change(&changed)
	}
}

// with changes a copy of the role's state, if the role is there.
func (role role[R]) with(change func(*R)) func(*trace.State) bool {
	return role.ifPresent(func(r *R) bool { change(r); return true })
}

// stop removes the role, and reports whether it was there.
func (role role[R]) stop(s *trace.State) bool {
	had := *role(s) != nil
	*role(s) = nil
	return had
}

// changeState applies a random edit.
func changeState(edits []edit) func(*Trace) *Case {
	return func(t *Trace) *Case {
		for range 100 {
			chosen := edits[t.Random.IntN(len(edits))]
			i := t.find(func(i int) bool {
				e := t.Events[i]
				// A timer's step may or may not change the believed leader.
				mayChangeLeader := e.Action == "ReplicaFollowNext" || e.Action == "ReplicaCampaign"
				return e.IsStep() && (!mayChangeLeader || chosen.name != "replica.leader") && chosen.change(&e.State)
			})
			if i >= 0 {
				chosen.change(&t.Events[i].State)
				return t.wrongAt(i, chosen.name)
			}
		}
		return nil
	}
}

// stopRole removes a role.
func (t *Trace) stopRole() *Case {
	stops := []func(*trace.State) bool{acceptor.stop, replica.stop, leader.stop, scout.stop, bootstrap.stop}
	stop := stops[t.Random.IntN(len(stops))]
	i := t.pick(func(i int) bool { s := t.Events[i].State; return t.Events[i].IsStep() && stop(&s) })
	stop(&t.Events[i].State)
	return t.wrongAt(i, fmt.Sprintf("a role of %v is gone", t.Events[i].Node))
}
