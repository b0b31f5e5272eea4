package refine

// This file checks the argument of argument.go on code that may differ from the specification.
//
// The invariants read nodes in the form of the Go specification. A Validator has such nodes,
// because it runs the specification. An ArgumentChecker runs nothing: it copies the few fields that
// the invariants read from each event of the trace. It ignores all other fields and messages, so an
// edit may add its own.

import (
	"fmt"
	"maps"
	"slices"

	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/impl/trace/ballots"
)

// An ArgumentChecker checks the argument for why Paxos is safe on the recorded states and messages
// of a run. It needs no specification, and takes any set for a quorum, as long as the sets on which
// the nodes lead, decide and read intersect. It goes on after a breach.
type ArgumentChecker struct {
	Coverage Coverage

	nodes    map[paxos.Address]*recordedNode
	current  step
	past     past
	noted    notedQuorums
	words    ballots.Words
	received model.Message
	sent     []paxos.Envelope // scratch space for checkWords
	breaches []Breach         // those of the current step

	applied        []bool // by index in argument
	lastProposed   int    // the highest slot for which any node has sent an Accept
	firstUnseen    int    // no node has executed this slot
	membersUnknown bool   // the nodes' tables of voters contradict each other
	hasLearners    bool   // some Accepted has gone to another node than the owner of its ballot
}

// A Breach says how a step has broken one of the [Rules].
type Breach struct{ Rule, Text string }

// NewArgumentChecker returns the checker for one run. It still reports the breaches of a dropped
// rule, but does not hold the other rules to the sets that a dropped one has counted.
func NewArgumentChecker(dropped []string) *ArgumentChecker {
	c := &ArgumentChecker{nodes: map[paxos.Address]*recordedNode{}, past: past{firstUnexecuted: 1},
		noted: notedQuorums{dropped: dropped}, applied: make([]bool, len(argument)), firstUnseen: 1}
	c.current = step{config: &model.Config{}, past: &c.past, noted: &c.noted, received: &c.received}
	if hasOwnBallotOrder {
		c.Coverage.skip("the code orders ballots in its own way", "AcceptorsTellTruth", "ProposalsSafe")
		c.noted.dropped = append(slices.Clip(dropped), "ProposalsSafe")
	}

	// A set is too small only if it misses one of the other kind, so each kind needs the other.
	const reason = "it needs the sets of a dropped rule"
	inquiries := []string{"LeadersPromised", "ProposalsSafe", "ReadsConfirmed"}
	if slices.Contains(dropped, "ChosenInOneBallot") {
		c.Coverage.skip(reason, append(inquiries, "QuorumsIntersect")...)
	} else if !slices.ContainsFunc(inquiries, func(rule string) bool { return !slices.Contains(dropped, rule) }) {
		c.Coverage.skip(reason, "ChosenInOneBallot", "QuorumsIntersect")
	}
	return c
}

// hasOwnBallotOrder says that the code orders ballots differently from the specification, but also
// totally, which is all that Paxos needs. If its order is not total, the rules apply as they are.
var hasOwnBallotOrder = isOtherTotalOrder(paxos.Ballot.Less)

// isOtherTotalOrder tests an order on a few small ballots.
func isOtherTotalOrder(less func(a, b paxos.Ballot) bool) (differs bool) {
	var ballots []paxos.Ballot
	for i := range 9 {
		ballots = append(ballots, paxos.Ballot{N: uint64(1 + i/3), Leader: paxos.Address(1 + i%3)})
	}
	ranks := map[int]bool{} // in a total order, each ballot has another number of lower ones
	for i, a := range ballots {
		rank := 0
		for j, b := range ballots {
			if less(a, b) && less(b, a) {
				return false
			}
			if differs = differs || less(b, a) != (j < i); less(b, a) {
				rank++
			}
		}
		ranks[rank] = true
	}
	return differs && len(ranks) == len(ballots)
}

// Step checks the next event, and returns the rules that it breaks. The result is valid until the
// next call.
func (c *ArgumentChecker) Step(e *trace.Event) []Breach {
	if !e.IsStep() {
		return nil
	}
	n := c.nodes[e.Node]
	if n == nil {
		n = &recordedNode{model: model.Node{Self: int(e.Node)}}
		c.nodes[e.Node] = n
	}
	c.breaches, c.noted.conflicts = c.breaches[:0], c.noted.conflicts[:0]

	c.received.Type, n.heard.isLearner = 0, c.hasLearners
	if e.Message != nil && isArgued(e.Message.Message) {
		toModelMessage(&c.received, &e.Message.Envelope)
		n.heard.hear(&n.model, &c.received)
	}
	s := &c.current
	s.heard, s.before, s.after = &n.heard, n.model, &n.model
	n.copyState(e)
	c.copyEffects(&n.model, e)
	n.heard.isLearner = c.hasLearners // this step may be the first that shows it
	c.noteVoters(s)
	c.noteDecisions(n, e)

	s.check(e, func(i int, err error) { c.report(argument[i].name, err.Error()) })
	c.checkWords(n, e)
	for _, b := range c.noted.conflicts {
		c.report(b.Rule, b.Text)
	}
	for i := range argument {
		if !c.applied[i] && argument[i].applies(s) {
			c.applied[i], c.Coverage.applied = true, append(c.Coverage.applied, argument[i].name)
		}
	}
	return c.breaches
}

// checkWords checks that the node still has the promises and votes that its disk has given. The
// invariants of argument.go read only the node's memory, so they miss a write that is left out. A
// Validator needs no such check, because it compares the disk with the specification's.
func (c *ArgumentChecker) checkWords(n *recordedNode, e *trace.Event) {
	c.sent = c.sent[:0]
	for i := range e.Sent {
		c.sent = append(c.sent, e.Sent[i].Envelope)
	}
	step := ballots.Step{Node: e.Node, Disk: paxos.DiskID(n.model.Disk.Disk), Acceptor: e.State.Acceptor,
		Leader: e.State.Leader, IsStart: e.Durable != nil, Sent: c.sent}
	for _, b := range c.words.Add(step) {
		c.report(b.Rule, b.Text)
	}
}

// quorumRules are the rules that depend on the members of a slot.
var quorumRules = []string{
	"LeadersPromised", "ProposalsSafe", "ChosenInOneBallot", "QuorumsIntersect", "ReadsConfirmed",
}

// report adds a breach to those of the step, unless its rule has no meaning in this run.
func (c *ArgumentChecker) report(rule, text string) {
	needsOrder := rule == "AcceptorsTellTruth" || rule == "ProposalsSafe"
	if needsOrder && hasOwnBallotOrder || c.membersUnknown && slices.Contains(quorumRules, rule) {
		return
	}
	c.breaches = append(c.breaches, Breach{rule, text})
}

// isArgued reports whether the invariants look at messages of m's type.
func isArgued(m paxos.Message) bool {
	switch m.(type) {
	case paxos.Prepare, paxos.Promise, paxos.Accept, paxos.Accepted, paxos.Decision, paxos.Ask, paxos.Told:
		return true
	}
	return false
}

// copyEffects gives x the messages and the answers of the event.
func (c *ArgumentChecker) copyEffects(x *model.Node, e *trace.Event) {
	x.Out, x.Answers = x.Out[:0], x.Answers[:0]
	for i := range e.Sent {
		if !isArgued(e.Sent[i].Message) {
			continue
		}
		x.Out = append(x.Out, model.Message{})
		m := &x.Out[len(x.Out)-1]
		toModelMessage(m, &e.Sent[i].Envelope)
		c.hasLearners = c.hasLearners || m.Type == model.Accepted && m.To != m.BallotNum.Leader

		// Only its request says which slots a Promise covers, and which value an Accepted confirms.
		isUnasked := m.Type == model.Promise && c.received.Type != model.Prepare ||
			m.Type == model.Accepted && (c.received.Type != model.Accept || c.received.Slot != m.Slot)
		if isUnasked {
			c.Coverage.skip(fmt.Sprintf("the code sends %v in a step that does not handle its request", m.Type),
				"AcceptorsTellTruth")
			x.Out = x.Out[:len(x.Out)-1]
		}
	}
	for _, a := range e.Answers {
		x.Answers = append(x.Answers, model.Answer{ClientID: int(a.ClientID), Seq: int(a.Seq), Slot: int(a.Slot)})
	}
}

// noteVoters adds the node's table of voters to the past. A change that no node has known before
// must not affect a slot for which a leader has already proposed.
func (c *ArgumentChecker) noteVoters(s *step) {
	if r := &s.after.Replica; !unchanged(s.before.Replica.Voters, r.Voters) && r.Running && !c.membersUnknown {
		known := c.past.voters
		if failed := c.past.admit(r.Slot, r.Voters); failed != nil {
			c.report(failed.Conjunct, fmt.Sprintf("%v's table of voters contradicts another: %s is %s, and was %s",
				s.node(), failed.Field, failed.Found, failed.Expected))
			c.Coverage.skip("the nodes disagree on the members", quorumRules...)
			c.membersUnknown = true
		} else if turn := firstNewTurn(r.Voters, known); turn <= c.lastProposed {
			c.report("ProposalsSafe", fmt.Sprintf(
				"%v changes the members from slot %d on, but a leader has already proposed in slot %d",
				s.node(), turn, c.lastProposed))
		}
	}
	for i := range s.after.Out {
		if m := &s.after.Out[i]; m.Type == model.Accept {
			c.lastProposed = max(c.lastProposed, m.Slot)
		}
	}
}

// noteDecisions adds the decisions that the node announces or stores to the past. It leaves a
// second value for a slot to the simulator, which sees whether that does harm.
func (c *ArgumentChecker) noteDecisions(n *recordedNode, e *trace.Event) {
	for i := range n.model.Out {
		if m := &n.model.Out[i]; m.Type == model.Decision {
			_, _ = c.past.decide(m.Slot, m.Proposal)
		}
	}
	r := e.State.Replica
	if r == nil {
		return
	}
	if !r.Decisions.Is(&n.decisions) {
		for slot, p := range r.Decisions.After(r.Decisions.Shared(&n.decisions)) {
			_, _ = c.past.decide(int(slot), projection.Proposal(*p))
		}
		n.decisions = r.Decisions
	}
	for ; c.firstUnseen < int(r.Slot); c.firstUnseen++ {
		if record := c.past.at(c.firstUnseen); record == nil || !record.decided {
			c.Coverage.skip("the code executes a slot whose decision it has neither sent nor kept", "ChosenInOneBallot")
			c.firstUnseen = int(r.Slot) - 1
		}
	}
}

// A recordedNode is the part of a node's recorded state that the invariants read.
type recordedNode struct {
	model model.Node
	heard heard

	// These are the code's tables that model was last copied from. A table of model keeps its
	// memory while the code's is the same, which is how the invariants see that it is unchanged.
	accepted   paxos.Slots[paxos.Vote]
	decisions  paxos.Slots[paxos.Proposal]
	commanders paxos.Slots[*paxos.Commander]
	sessions   paxos.Sessions
	voters     paxos.Voters
}

// copyState sets n.model to the state after the event.
func (n *recordedNode) copyState(e *trace.Event) {
	x, s := &n.model, &e.State
	if e.Durable != nil {
		x.Disk.Disk = int(e.Durable.Disk)
	}

	if a := s.Acceptor; a == nil {
		x.Acceptor, n.accepted = model.Acceptor{}, paxos.Slots[paxos.Vote]{}
	} else {
		x.Acceptor.Running, x.Acceptor.BallotNum = true, projection.Ballot(a.BallotNum)
		x.Acceptor.First, x.Acceptor.Decided = int(a.First), int(a.Decided)
		if !a.Accepted.Is(&n.accepted) {
			x.Acceptor.Accepted, n.accepted = projection.Table(&a.Accepted, inputsOnly.Vote), a.Accepted
		}
	}

	if r := s.Replica; r == nil {
		x.Replica, n.sessions, n.voters = model.Replica{}, nil, nil
	} else {
		x.Replica.Running, x.Replica.Slot, x.Replica.Reading = true, int(r.Slot), int(r.Reading)
		if !sameBits(r.Sessions, n.sessions) {
			x.Replica.Sessions, n.sessions = projection.Sessions(r.Sessions), append(n.sessions[:0], r.Sessions...)
		}
		if !slices.Equal(r.Voters, n.voters) {
			x.Replica.Voters, n.voters = projection.Voters(r.Voters), append(n.voters[:0], r.Voters...)
		}
	}

	x.Leader, x.Scout.Running = model.Leader{}, s.Scout != nil
	if l := s.Leader; l != nil {
		x.Leader = model.Leader{Running: true, Active: l.Active, BallotNum: projection.Ballot(l.BallotNum)}
	}
	if !s.Commanders.Is(&n.commanders) {
		n.commanders = s.Commanders
		x.Commanders = projection.Table(&n.commanders, func(*paxos.Commander) (onlyItsSlot model.Commander) { return })
	}
}

// Coverage says which rules of the argument some runs have evaluated.
type Coverage struct {
	applied []string          // the rules to which some step gave anything to check
	skipped map[string]string // why a rule could not be evaluated for some step
}

func (c *Coverage) skip(reason string, rules ...string) {
	if c.skipped == nil {
		c.skipped = map[string]string{}
	}
	for _, rule := range rules {
		c.skipped[rule] = reason
	}
}

// Add adds the runs of other.
func (c *Coverage) Add(other Coverage) {
	for _, rule := range other.applied {
		if !slices.Contains(c.applied, rule) {
			c.applied = append(c.applied, rule)
		}
	}
	if c.skipped == nil && other.skipped != nil {
		c.skipped = map[string]string{}
	}
	maps.Copy(c.skipped, other.skipped)
}

// Gaps returns a line for each rule that was not evaluated, or not for all steps, with the reason.
// It leaves out the dropped rules.
func (c *Coverage) Gaps(dropped []string) (lines []string) {
	for _, invariant := range argument {
		switch name := invariant.name; {
		case slices.Contains(dropped, name):
		case c.skipped[name] != "":
			lines = append(lines, name+": "+c.skipped[name])
		case !slices.Contains(c.applied, name):
			lines = append(lines, name+": no run had a step to which it applies")
		}
	}
	return lines
}
