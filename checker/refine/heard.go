package refine

// This file keeps the evidence for the invariants of argument.go. Those say that a node leads,
// proposes, decides and reads only on the word of a quorum. The roles count responses too, but
// their count may be the mistake. So the validator records for itself which responses each node has
// received (the type heard), and counts those (the methods of step).
//
// Here x is a node in the form of the Go specification, and before is that node before the step. A
// member votes with one disk at a time, so each response names its disk.

import (
	"fmt"
	"slices"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// A response is a Promise, an Accepted or a Told. A Told responds to a read, with the first slot
// from which an Acceptor has no votes.
type response struct {
	from   model.Address
	disk   int
	ballot model.Ballot            // of a Promise or an Accepted
	slot   int                     // of a vote, or the first slot that a Promise or a Told covers
	votes  model.Table[model.Vote] // those that a Promise reports
}

// heard holds the responses that a node may still act on: those to its ballot, its undecided
// proposals and its read. So it does not grow with the run.
type heard struct {
	prepared                 int // the first slot that the last Prepare asked about; a Promise omits it
	promises, accepted, told []response

	// isLearner says that the node may count the votes of any ballot without a Commander, as the
	// learners of Paxos Made Simple, §2.3, do. It then needs them until it has executed their slot.
	isLearner bool
}

// hear records the message m, which x is about to handle.
func (h *heard) hear(x *model.Node, m *model.Message) {
	r := response{from: m.From, disk: m.Disk, ballot: m.BallotNum, slot: m.Slot}
	switch {
	case m.Type == model.Promise && usesBallot(x, m.BallotNum):
		r.slot, r.votes = h.prepared, m.AcceptedProposals
		h.promises = withLowestSlot(h.promises, r)
	case m.Type == model.Told && m.Number == x.Replica.Reading:
		h.told = withLowestSlot(h.told, r)
	case m.Type == model.Accepted && h.needsVotes(x, m.Slot):
		isRepeated := slices.ContainsFunc(h.accepted, func(old response) bool {
			return old.slot == r.slot && old.from == r.from && old.disk == r.disk && old.ballot == r.ballot
		})
		if !isRepeated {
			h.accepted = append(h.accepted, r)
		}
	}
}

// needsVotes reports whether x may still decide a slot on the votes that it hears of.
func (h *heard) needsVotes(x *model.Node, slot int) bool {
	return x.Commanders.Has(slot) || h.isLearner && slot >= x.Replica.Slot
}

// usesBallot reports whether x leads in ballot b, or tries to.
func usesBallot(x *model.Node, b model.Ballot) bool {
	return (x.Scout.Running || x.Leader.Active) && x.Leader.BallotNum == b
}

// withLowestSlot adds r to list. Of two responses of one disk, the one that covers more slots
// stays.
func withLowestSlot(list []response, r response) []response {
	i := slices.IndexFunc(list, func(old response) bool { return old.from == r.from && old.disk == r.disk })
	if i < 0 {
		return append(list, r)
	}
	if r.slot < list[i].slot {
		list[i] = r
	}
	return list
}

// hearOwnAcceptor records what the node's own Acceptor does without a message. Today's roles always
// send one, but a variant that consults its Acceptor directly is just as safe.
func (h *heard) hearOwnAcceptor(before, x *model.Node, e *trace.Event) {
	old, acceptor := &before.Acceptor, &x.Acceptor
	if !acceptor.Running {
		return
	}
	own := func(b model.Ballot, slot int) response {
		return response{from: x.Self, disk: x.Disk.Disk, ballot: b, slot: slot}
	}
	sendsItself := func(kind model.MessageType) bool {
		return slices.ContainsFunc(x.Out, func(m model.Message) bool { return m.Type == kind && m.To == x.Self })
	}

	if acceptor.BallotNum != old.BallotNum && usesBallot(x, acceptor.BallotNum) && !sendsItself(model.Promise) {
		promise := own(acceptor.BallotNum, firstVote(old))
		promise.votes = old.Accepted
		h.promises = append(h.promises, promise)
	}
	if (x.Leader.Active || h.isLearner) && !unchanged(old.Accepted, acceptor.Accepted) && !sendsItself(model.Accepted) {
		for _, e := range acceptor.Accepted.From(before.Replica.Slot) {
			counts := usesBallot(x, e.Value.BallotNum) || h.isLearner && e.Value.BallotNum != model.NullBallot
			if earlier, _ := old.Accepted.Get(e.Slot); earlier != e.Value && counts {
				h.accepted = append(h.accepted, own(e.Value.BallotNum, e.Slot))
			}
		}
	}
	beginsRead := before.Replica.Reading == 0 && (x.Replica.Reading != 0 || slices.ContainsFunc(x.Answers, isRead))
	askedItself := e.Action == "ReceiveAsk" && e.Message.From == e.Node
	skipsAsk := beginsRead && !sendsItself(model.Ask)
	skipsTold := askedItself && !sendsItself(model.Told)
	if skipsAsk || skipsTold {
		h.told = withLowestSlot(h.told, own(model.NullBallot, firstUnused(acceptor)))
	}
}

func isRead(a model.Answer) bool { return a.ClientID == 0 }

// endStep notes the Prepares that x sends, and forgets the responses that x no longer needs.
func (h *heard) endStep(before, x *model.Node) {
	for i := range x.Out {
		if x.Out[i].Type == model.Prepare {
			h.prepared = x.Out[i].Slot
		}
	}
	if !usesBallot(x, before.Leader.BallotNum) {
		h.promises = slices.DeleteFunc(h.promises, func(r response) bool { return !usesBallot(x, r.ballot) })
	}
	if !unchanged(before.Commanders, x.Commanders) || len(x.Commanders) == 0 || h.isLearner {
		h.accepted = slices.DeleteFunc(h.accepted, func(r response) bool { return !h.needsVotes(x, r.slot) })
	}
	if x.Replica.Reading == 0 {
		h.told = h.told[:0]
	}
}

// A step is what the invariants of the argument see of one step of a node.
type step struct {
	*heard
	before    model.Node // a copy, because a pointer would cost an allocation for each event
	after     *model.Node
	received  *model.Message // the last message that the validator has seen arrive
	isRestart bool
	decided   []int // the slots that the node decides itself, as opposed to learning their decisions

	config *model.Config
	past   *past // the run's decisions, and the most recent voters that any node knows

	noted *notedQuorums // nil if the specification says which sets are quorums
	rule  string        // the name of the invariant that is being checked

	votes   []response // scratch space for votesByBallot
	ballots []tally    // the same
}

// checkArgument checks the invariants of argument.go. It reports all that are violated, except
// those that the user has turned off with Validator.Dropped.
func (v *Validator) checkArgument(n *node, before *model.Node, e *trace.Event) (failed *Verdict) {
	s := &v.current
	s.heard, s.before, s.after, s.received = &n.heard, *before, &n.model, &v.received
	s.config, s.past = v.config, &v.past
	s.check(e, func(i int, err error) {
		failed = failed.and(v.unlessDropped(violates(argument[i].name, "", argument[i].rule, err)))
	})
	return failed
}

// check checks the step of the event, and passes each violation to report, with the invariant's
// index in argument. The step's decisions must be in s.past by now.
func (s *step) check(e *trace.Event, report func(i int, err error)) {
	s.hearOwnAcceptor(&s.before, s.after, e)
	s.isRestart, s.decided = e.Durable != nil, s.decidedSlots(e)
	for i := range argument {
		s.rule = argument[i].name
		if err := argument[i].check(s); err != nil {
			report(i, err)
		}
	}
	s.endStep(&s.before, s.after)
	s.past.newlyDecided = s.decided[:0] // empty the list, and keep its memory for the next step
}

// decidedSlots returns the slots that get their first decision in this step, and the slot that the
// node decides again because of an Accepted.
func (s *step) decidedSlots(e *trace.Event) []int {
	slots, slot := s.past.newlyDecided, s.received.Slot
	if e.Message == nil || s.received.Type != model.Accepted || slices.Contains(slots, slot) {
		return slots
	}
	announces := func(m model.Message) bool { return m.Type == model.Decision && m.Slot == slot }
	if slices.ContainsFunc(s.after.Out, announces) {
		return append(slots, slot)
	}
	return slots
}

func (s *step) sends(types ...model.MessageType) bool {
	for i := range s.after.Out {
		if slices.Contains(types, s.after.Out[i].Type) {
			return true
		}
	}
	return false
}

func (s *step) responds() bool    { return s.sends(model.Promise, model.Accepted, model.Told) }
func (s *step) leads() bool       { return s.after.Leader.Active }
func (s *step) proposes() bool    { return s.sends(model.Accept) }
func (s *step) decides() bool     { return len(s.decided) > 0 }
func (s *step) answersRead() bool { return slices.ContainsFunc(s.after.Answers, isRead) }

func (s *step) changesSessions() bool {
	return !s.isRestart && !unchanged(s.before.Replica.Sessions, s.after.Replica.Sessions)
}

func (s *step) node() paxos.Address { return paxos.Address(s.after.Self) }

// A tally is the result of a count: of the members of a slot, these nodes have responded.
type tally struct {
	slot           int
	nodes, members model.Nodes
	rejected       model.Nodes  // the other members that have responded, but not in a way that counts
	ballot         model.Ballot // of the votes or promises, where that matters
}

func (t tally) String() string {
	return fmt.Sprintf("%v, which is no quorum of the members %v of slot %d",
		paxos.Addresses(t.nodes), paxos.Addresses(t.members), t.slot)
}

// count returns the members of a slot that have sent a response for which counts is true. The
// response must come from the disk that holds the member's vote in that slot, because another disk
// knows nothing of its promises.
func (s *step) count(slot int, responses []response, counts func(*response) bool) tally {
	t := tally{slot: slot, members: model.Seats(s.past.voters, slot)}
	for i := range responses {
		r := &responses[i]
		if !t.members.Has(r.from) {
			continue
		}
		if t.rejected = t.rejected.With(r.from); !counts(r) {
			continue
		}
		disks := model.DisksOf(s.past.voters, r.from)
		if s.config.HasFixedVoters() || disks[model.InForce(disks, slot)-1].Disk == r.disk {
			t.nodes = t.nodes.With(r.from)
		}
	}
	t.rejected &^= t.nodes
	return t
}

// votesByBallot returns the members whose votes in a slot are known to the node, with a tally for
// each ballot. If it knows of no vote, there is one empty tally. The result is valid until the next
// call.
//
// The votes of a tally all come from Accepteds, or all from Promises. A Commander that wrongly
// counts an Accepted of an earlier ballot would otherwise pass whenever a Promise happens to report
// the rest of that ballot.
func (s *step) votesByBallot(slot int) []tally {
	s.ballots, s.votes = s.ballots[:0], s.votes[:0]
	for _, vote := range s.accepted {
		if vote.slot == slot {
			s.votes = append(s.votes, vote)
		}
	}
	s.countBallots(slot, s.votes)
	s.countBallots(slot, s.reportedVotes(slot))
	if len(s.ballots) == 0 {
		s.ballots = append(s.ballots, s.count(slot, nil, nil))
	}
	return s.ballots
}

// countBallots adds a tally to s.ballots for each ballot of the votes, which are all in one slot.
func (s *step) countBallots(slot int, votes []response) {
	for i, vote := range votes {
		if slices.ContainsFunc(votes[:i], func(r response) bool { return r.ballot == vote.ballot }) {
			continue
		}
		t := s.count(slot, votes, func(r *response) bool { return r.ballot == vote.ballot })
		t.ballot = vote.ballot
		s.ballots = append(s.ballots, t)
	}
}

// deciding returns the first of the ballots in which a quorum of the specification has voted, or
// else the one with the most votes.
func deciding(ballots []tally) (most tally) {
	for i, t := range ballots {
		if model.IsPhase2Quorum(t.nodes, t.members) {
			return t
		}
		if i == 0 || t.nodes.Len() > most.nodes.Len() {
			most = t
		}
	}
	return most
}

// reportedVotes returns the votes for the decision of a slot that Promises have reported. A vote
// of the node's own Acceptor counts too if it equals one of them, because a candidate can compare
// the two without a message.
func (s *step) reportedVotes(slot int) (votes []response) {
	decision := s.past.at(slot)
	if decision == nil {
		return nil // The slot violates TypeOK.
	}
	own, _ := s.after.Acceptor.Accepted.Get(slot)
	for _, promise := range s.promises {
		vote, _ := promise.votes.Get(slot)
		if vote.BallotNum == model.NullBallot || vote.Proposal != decision.proposal {
			continue
		}
		votes = append(votes, response{from: promise.from, disk: promise.disk, ballot: vote.BallotNum, slot: slot})
		if vote == own {
			votes = append(votes, response{from: s.after.Self, disk: s.after.Disk.Disk, ballot: own.BallotNum,
				slot: slot})
		}
	}
	return votes
}

// highestVotes looks at the votes that some promises report for the slot of an Accept. It returns
// the highest of them, and the highest ballot of a vote for the Accept's value.
func (s *step) highestVotes(accept *model.Message, counts func(*response) bool) (highest model.Vote,
	support model.Ballot) {
	for i := range s.promises {
		if !counts(&s.promises[i]) {
			continue
		}
		vote, _ := s.promises[i].votes.Get(accept.Slot)
		if model.Less(highest.BallotNum, vote.BallotNum) {
			highest = vote
		}
		if vote.Proposal == accept.Proposal && model.Less(support, vote.BallotNum) {
			support = vote.BallotNum
		}
	}
	return highest, support
}

// differingParts returns two tables without the entries that they share at their start and end.
func differingParts[V comparable](a, b model.Table[V]) (restOfA, restOfB model.Table[V]) {
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return a, b
}
