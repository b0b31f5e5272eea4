package explore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/internal/projection"
	"multipaxos/checker/space"
	"multipaxos/impl/paxos"
)

// This file has the invariants that the explorer checks on the protocol's code. Package space never
// builds a whole state of the cluster. It sees each node through a view, which is a summary of the
// node and of the messages that it has sent. So each invariant takes one of four forms:
//
//   - View checks one node alone.
//   - CheckPair checks two views against each other.
//   - Obligations are claims of one node that a majority must support, such as a decision. Supports
//     says which of them another node supports.
//   - CheckStep checks a node before and after a step.
//
// The file also records which interesting events have occurred, so that a model can show that it is
// not too small to reach them.

// Events that Model.Sometimes may require.
const (
	valueDecided      = "a value is decided"
	leaderPreempted   = "a leader is preempted"
	adoptedReproposed = "an adopted value is proposed again"
	gapFilled         = "a gap is filled with a no-op"
	duplicateSkipped  = "a command that was decided twice is executed once"
	clientAnswered    = "a client is answered"
	promiseSurvives   = "a promise survives a crash"
	voteSurvives      = "a vote survives a crash"
	slotsForgotten    = "an Acceptor forgets what is in a checkpoint"
	nodeWelcomed      = "a node is brought up to date with a state"
	slotLost          = "a Replica proposes again what lost its slot"
)

var events = []string{valueDecided, leaderPreempted, adoptedReproposed, gapFilled, duplicateSkipped, clientAnswered,
	promiseSurvives, voteSurvives, slotsForgotten, nodeWelcomed, slotLost}

// A view holds what the invariants need of a node's state. Its lists are short, so searching one
// is faster than a map.
type view struct {
	decided  []decided      // the decisions that the node knows or has sent
	proposed []proposed     // the proposals that it has voted for, or has asked votes for
	answers  []paxos.Answer // the responses that the node has sent to clients
	acceptor *paxos.Acceptor
	shelved  []paxos.Durable // its disks that are out of use
	leader   *paxos.Leader
	slot     paxos.Slot // the first slot that the node has not executed
	executed string     // the inputs that the node has executed, in order
	waiting  bool       // a client is waiting, or a leader has undecided proposals
}

type decided struct {
	slot     paxos.Slot
	proposal paxos.Proposal
}

type proposed struct {
	ballot   paxos.Ballot
	slot     paxos.Slot
	proposal paxos.Proposal
}

// promisedBit is the bit for a leader's obligation: a majority must have promised its ballot. Each
// lower bit i stands for view.decided[i].
const promisedBit = 63

// Obligations has a bit for each decision, and one for an active leader.
func (v *view) Obligations() uint64 {
	bits := uint64(1)<<len(v.decided) - 1
	if v.leader.Active {
		bits |= 1 << promisedBit
	}
	return bits
}

// Name describes the violation if no majority supports an obligation.
func (v *view) Name(bit int) string {
	if bit == promisedBit {
		return fmt.Sprintf("OneLeaderPerBallot: %v leads, but was not promised by a majority", v.leader.BallotNum)
	}
	return fmt.Sprintf("DecidedChosen: slot %d decided %v", v.decided[bit].slot, v.decided[bit].proposal)
}

func (v *view) Waiting() bool { return v.waiting }

// Supports returns the obligations of x that y supports: the decisions that y voted for or has
// discarded, and x's ballot if y promised it.
func (p *protocol) Supports(x, y space.View) (bits uint64) {
	own, other := x.(*view), y.(*view)
	for i, d := range own.decided {
		if voted(d, other.acceptor.First, &other.acceptor.Accepted) ||
			slices.ContainsFunc(other.shelved, func(s paxos.Durable) bool { return voted(d, s.First, &s.Accepted) }) {
			bits |= 1 << i
		}
	}
	if own.leader.Active && (!other.acceptor.BallotNum.Less(own.leader.BallotNum) ||
		slices.ContainsFunc(other.shelved,
			func(s paxos.Durable) bool { return !s.BallotNum.Less(own.leader.BallotNum) })) {
		bits |= 1 << promisedBit
	}
	return bits
}

// voted reports whether a disk has a vote for a decision, or has discarded the votes of its slot.
// Its log of votes begins at the slot first.
func voted(d decided, first paxos.Slot, votes *paxos.Slots[paxos.Vote]) bool {
	vote, ok := votes.Get(d.slot)
	hasVote := ok && vote.Proposal == d.proposal
	return hasVote || d.slot < first
}

// View computes a node's view, and checks the invariants of one node alone.
func (p *protocol) View(n int, local space.Local, sent []*space.Message) (space.View, error) {
	l := local.(*localState)
	v := &view{acceptor: l.node.Acceptor, shelved: l.shelved, leader: l.node.Leader, slot: l.node.Replica.Slot}
	v.executed = l.node.Replica.Machine.Snapshot()
	var failed error
	keepFirstError := func(err error) { failed = cmp.Or(failed, err) }
	for slot, d := range l.node.Replica.Decisions.All() {
		keepFirstError(v.decide(slot, d))
	}
	for slot, vote := range v.acceptor.Accepted.All() {
		keepFirstError(v.propose(vote.BallotNum, slot, vote.Proposal))
	}
	for _, r := range l.node.Roles() {
		switch r := r.(type) {
		case *paxos.Commander:
			keepFirstError(v.propose(r.BallotNum, r.Slot, r.Proposal))
		case *paxos.Requester:
			v.waiting = true
		}
	}
	if v.leader.Active && v.leader.Proposals.Len() > 0 && p.model.enables("ReceiveDecision") {
		v.waiting = true
	}
	for _, m := range sent {
		keepFirstError(v.send(paxos.Address(n+1), m.Body))
	}
	for _, check := range []func(*localState, *view) error{durableAgrees, exactlyOnce, executedAtOnce, ballotOnDisk} {
		keepFirstError(check(l, v))
	}
	p.recordEvents(l, v)
	return v, failed
}

// send records a message that the node has sent.
func (v *view) send(self paxos.Address, body any) error {
	switch m := body.(type) {
	case paxos.Decision:
		return v.decide(m.Slot, m.Proposal)
	case paxos.Prepare:
		return ownBallot(self, m.BallotNum)
	case paxos.Accept:
		if err := ownBallot(self, m.BallotNum); err != nil {
			return err
		}
		return v.propose(m.BallotNum, m.Slot, m.Proposal)
	case paxos.Answer:
		if m.ClientID == 0 {
			return nil // a read's response is checked in the history
		}
		for _, a := range v.answers {
			if err := sameAnswer(a, m); err != nil {
				return err
			}
		}
		v.answers = append(v.answers, m)
	}
	return nil
}

func ownBallot(self paxos.Address, b paxos.Ballot) error {
	if b.Leader != self {
		return fmt.Errorf("OneLeaderPerBallot: %v uses %v", self, b)
	}
	return nil
}

// decide records a decision, and checks it against those in the view.
func (v *view) decide(slot paxos.Slot, p paxos.Proposal) error {
	for _, d := range v.decided {
		if d.slot == slot {
			return checkAgreement(d, decided{slot, p})
		}
	}
	v.decided = append(v.decided, decided{slot, p})
	return nil
}

// checkAgreement checks Agreement: all nodes know the same decision for a slot.
func checkAgreement(a, b decided) error {
	if a.slot == b.slot && a.proposal != b.proposal {
		return fmt.Errorf("%s: slot %d decided %v and %v", "Agreement", a.slot, a.proposal, b.proposal)
	}
	return nil
}

// propose records a ballot's proposal for a slot, and checks it against those in the view.
func (v *view) propose(b paxos.Ballot, slot paxos.Slot, p paxos.Proposal) error {
	for _, q := range v.proposed {
		if q.ballot == b && q.slot == slot {
			return checkOneValue(q, proposed{b, slot, p})
		}
	}
	v.proposed = append(v.proposed, proposed{b, slot, p})
	return nil
}

// checkOneValue checks OneValuePerBallot: a ballot proposes one value for a slot.
func checkOneValue(a, b proposed) error {
	if a.ballot == b.ballot && a.slot == b.slot && a.proposal != b.proposal {
		return fmt.Errorf("OneValuePerBallot: %v proposed %v and %v for slot %d", a.ballot,
			a.proposal, b.proposal, a.slot)
	}
	return nil
}

func sameAnswer(a, b paxos.Answer) error {
	if a.ClientID == b.ClientID && a.Seq == b.Seq && a != b {
		return fmt.Errorf("AnswersAgree: c%d#%d was answered %+v and %+v", a.ClientID, a.Seq, a, b)
	}
	return nil
}

// CheckPair checks the invariants that relate two nodes.
func (p *protocol) CheckPair(x, y space.View) error {
	a, b := x.(*view), y.(*view)
	for _, d := range a.decided {
		for _, e := range b.decided {
			if err := checkAgreement(d, e); err != nil {
				return err
			}
		}
	}
	for _, q := range a.proposed {
		for _, r := range b.proposed {
			if err := checkOneValue(q, r); err != nil {
				return err
			}
		}
	}
	if a.slot <= b.slot && !strings.HasPrefix(b.executed, a.executed) {
		return fmt.Errorf("ExecutedPrefixesAgree: %q was executed up to slot %d, and %q up to %d", a.executed,
			a.slot, b.executed, b.slot)
	}
	return answersAgree(a, b)
}

// answersAgree checks AnswersAgree: a command has one response, which names the slot that decided
// it.
func answersAgree(a, b *view) error {
	for _, m := range a.answers {
		for _, o := range b.answers {
			if err := sameAnswer(m, o); err != nil {
				return err
			}
		}
		for _, d := range b.decided {
			if d.slot == m.Slot && (d.proposal.ClientID != m.ClientID || d.proposal.Seq != m.Seq) {
				return fmt.Errorf("AnswersAgree: the answer %+v names slot %d, which decided %v", m, d.slot, d.proposal)
			}
		}
	}
	return nil
}

// durableAgrees checks that an Acceptor's state is on its disk.
func durableAgrees(l *localState, _ *view) error { return projection.DurableAgrees(l.node, &l.disk) }

// exactlyOnce checks that no command is executed twice.
func exactlyOnce(_ *localState, v *view) error {
	commands := strings.Fields(v.executed)
	slices.Sort(commands)
	if len(slices.Compact(commands)) < len(strings.Fields(v.executed)) {
		return fmt.Errorf("ExactlyOnce: executed %q", v.executed)
	}
	return nil
}

// executedAtOnce checks that a command is executed in the step that makes this possible.
func executedAtOnce(l *localState, _ *view) error {
	if r := l.node.Replica; r.Decisions.Has(r.Slot) {
		return fmt.Errorf("ExecutedAtOnce: slot %d is decided and not executed", r.Slot)
	}
	return nil
}

// ballotOnDisk checks that a ballot is used only once it is on disk. disk.Scouted is the last
// ballot for which the node has scouted, that is, begun phase 1.
func ballotOnDisk(l *localState, _ *view) error {
	r := l.node.Leader
	if (r.Active || r.Scout != nil) && r.BallotNum != l.disk.Scouted {
		return fmt.Errorf("OneLeaderPerBallot: %v uses ballot %v, but its disk has %v", l.node.Self,
			r.BallotNum, l.disk.Scouted)
	}
	return nil
}

// CheckStep checks the step invariants.
func (p *protocol) CheckStep(n int, x, y space.Local, crash bool) error {
	before, after := x.(*localState), y.(*localState)
	if before.disk.Disk != after.disk.Disk {
		return nil // they hold only while a node keeps its disk
	}
	p.recordStepEvents(before, after, crash)
	if after.node.Acceptor.BallotNum.Less(before.node.Acceptor.BallotNum) {
		return fmt.Errorf("PromisesNeverFall: %v, then %v", before.node.Acceptor.BallotNum,
			after.node.Acceptor.BallotNum)
	}
	if err := ballotsNeverFall(before, after, crash); err != nil {
		return err
	}
	for slot, d := range before.node.Replica.Decisions.All() {
		if e, ok := after.node.Replica.Decisions.Get(slot); ok && d != e {
			return fmt.Errorf("DecidedNeverChanges: slot %d decided %v, then %v", slot, d, e)
		}
	}
	return executedOnlyGrows(before, after, crash)
}

// ballotsNeverFall checks that no ballot is scouted twice, even across a crash, and that between
// crashes the Leader's ballot only increases.
func ballotsNeverFall(before, after *localState, crash bool) error {
	was, is := before.node.Leader, after.node.Leader
	switch {
	case after.disk.Scouted.Less(before.disk.Scouted):
		return fmt.Errorf("BallotsNeverFall: %v was scouted, then %v", before.disk.Scouted, after.disk.Scouted)
	case was.Scout == nil && is.Scout != nil && !before.disk.Scouted.Less(is.Scout.BallotNum):
		return fmt.Errorf("BallotsNeverFall: %v was scouted before %v", before.disk.Scouted, is.Scout.BallotNum)
	case !crash && is.BallotNum.Less(was.BallotNum):
		return fmt.Errorf("BallotsNeverFall: %v, then %v", was.BallotNum, is.BallotNum)
	}
	return nil
}

// executedOnlyGrows checks that commands stay executed. Only a crash takes a node back, to its last
// checkpoint.
func executedOnlyGrows(before, after *localState, crash bool) error {
	was, is := before.disk.State.Machine, after.disk.State.Machine
	if !strings.HasPrefix(is, was) || after.disk.Slot < before.disk.Slot {
		return fmt.Errorf("ExecutedOnlyGrows: the checkpoint was %q, then %q", was, is)
	}
	was, is = before.node.Replica.Machine.Snapshot(), after.node.Replica.Machine.Snapshot()
	if !crash && !strings.HasPrefix(is, was) {
		return fmt.Errorf("ExecutedOnlyGrows: %q was executed, then %q", was, is)
	}
	return nil
}

// recordEvents records the events that a node's state shows.
func (p *protocol) recordEvents(l *localState, v *view) {
	for _, d := range v.decided {
		p.recordEvent(valueDecided, d.proposal != paxos.NoopProposal)
		p.recordEvent(gapFilled, d.proposal == paxos.NoopProposal)
		s := l.node.Replica.Sessions.Of(d.proposal.ClientID)
		p.recordEvent(duplicateSkipped, d.slot < v.slot && s.Seq == d.proposal.Seq && s.Seq != 0 && s.Slot != d.slot)
	}
	p.recordEvent(slotsForgotten, v.acceptor.First > 1)
}

// recordStepEvents records the events that a step shows.
func (p *protocol) recordStepEvents(before, after *localState, crash bool) {
	was, is := before.node.Leader, after.node.Leader
	p.recordEvent(promiseSurvives, crash && after.node.Acceptor.BallotNum != paxos.NullBallot)
	p.recordEvent(voteSurvives, crash && after.node.Acceptor.Accepted.Len() > 0)
	p.recordEvent(leaderPreempted, !crash && was.BallotNum.Less(is.BallotNum) && before.disk.Scouted == was.BallotNum)
	if !was.Active && is.Active {
		for slot := range is.Commanders.All() {
			p.recordEvent(adoptedReproposed, was.Scout != nil && was.Scout.AcceptedProposals.Has(slot))
		}
	}
	r, s := before.node.Replica, after.node.Replica
	p.recordEvent(nodeWelcomed, !crash && s.First > r.Slot)
	for slot, mine := range r.Proposals.All() {
		p.recordEvent(slotLost, !s.Proposals.Has(slot) && proposes(s, mine))
	}
}

func proposes(r *paxos.Replica, p paxos.Proposal) bool {
	for _, q := range r.Proposals.All() {
		if q == p {
			return true
		}
	}
	return false
}

func (p *protocol) recordEvent(what string, is bool) {
	if is && !p.occurred[what] {
		p.occurred[what] = true
	}
}
