// Package core checks that a run of the implementation is a behavior of the transition system that
// z3 proves safe. It is an implementation detail.
//
// A [Checker] maps each event of a trace to a sequence of actions of spec/proof/MultiPaxos.proof,
// and evaluates their guards and updates from the text of that file. Every Prepare, Promise,
// Accept, Accepted, Decision, Welcome and Told that the code sends must have been sent there too.
// The mapping only chooses actions and parameters, so a wrong choice rejects a correct run.
//
// The package uses neither MultiPaxos.tla nor the Go model. It therefore detects an unsafe rule
// that they share with the code, in the step that applies the rule.
package core

import (
	"cmp"
	"fmt"
	"strings"
	"sync"

	"multipaxos/checker/proof"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	text "multipaxos/spec/proof"
)

// lastSharedBallots is the last trace version in which the disks of a member may use the same
// ballot.
const lastSharedBallots = 6

var embedded = sync.OnceValue(func() *program {
	s, err := proof.Parse("spec/proof/MultiPaxos.proof", text.Text)
	if err != nil {
		panic(err)
	}
	return compile(s, "before", "NodeID", "Ballot", "Client", "Slot")
})

// A Violation describes a step that the proved system cannot take.
type Violation struct {
	Subject   string // a guard with its location, or a part of the state
	Want, Got string
}

func (v *Violation) Error() string {
	return fmt.Sprintf("%s: got %s, want %s", v.Subject, v.Got, v.Want)
}

// A Checker follows one run. It is not safe for concurrent use.
type Checker struct {
	machine      *machine
	vars         variables
	alpha        paxos.Slot
	maxSessions  int
	shareBallots bool

	violation *Violation
	skipFrom  uint64              // see Skipped
	onAction  func(action string) // for tests

	// The elements of the sorts.
	numSlots        int32
	nodes           index[disk]
	quorum          []int32
	configIndex     index[string]
	configs         [][]int32
	membershipIndex index[string]
	memberships     []membership
	ballotIndex     index[paxos.Ballot]
	ballots         []ballot
	sorted          []int32 // the ballots in ascending order
	values          index[paxos.Proposal]
	commands        []command // indexed by Value
	clients         index[paxos.ClientID]
	seqs            index[uint64]
	promises        index[uint64] // indexed by message ID
	reads           index[read]
	states          []state
	sessions        paxos.Sessions    // those of the last state
	sessionChanges  [][]sessionChange // indexed by Client

	firstDisks     [paxos.MaxAddress + 1]paxos.DiskID
	members        [paxos.MaxAddress + 1]member
	lastVoters     paxos.Voters // a cache for checkState
	lastMembership int32
}

// variables are the tables that the mapping reads or fills in.
type variables struct {
	promised, first, ballot, scouting, counted, active, proposed, slot *table
	prepare, accept, accepted, decision, snapshot, told                *table
	from, of, asked, reports, reportsValue                             *table
}

// A member is what the Checker remembers of the running process of a member.
type member struct {
	disk     paxos.DiskID
	node     int32 // valid if joined
	joined   bool
	promised paxos.Addresses // whom its Scout had counted before this step
}

type read struct {
	member paxos.Address
	number uint64
}

// New returns a Checker for a run with the given header.
func New(h trace.Header) *Checker {
	c := &Checker{
		alpha:        cmp.Or(h.Alpha, paxos.DefaultWindow),
		maxSessions:  cmp.Or(h.Sessions, paxos.DefaultSessions),
		shareBallots: cmp.Or(h.Version, trace.Version) <= lastSharedBallots,
	}
	m := newMachine(embedded(), c.constants(), c.sizes())
	c.machine, c.vars = m, variables{
		promised: m.table("promised"), first: m.table("first"), ballot: m.table("ballot"),
		scouting: m.table("scouting"), counted: m.table("counted"), active: m.table("active"),
		proposed: m.table("proposed"), slot: m.table("slot"),
		prepare: m.table("prepare"), accept: m.table("accept"), accepted: m.table("accepted"),
		decision: m.table("decision"), snapshot: m.table("snapshot"), told: m.table("told"),
		from: m.table("from"), of: m.table("of"), asked: m.table("asked"),
		reports: m.table("reports"), reportsValue: m.table("reportsValue"),
	}
	// The initial state is 0 everywhere, except for its snapshot.
	c.ballot(paxos.NullBallot)
	c.value(paxos.NoopProposal)
	c.vars.snapshot.set(args{0, 0}, 1)
	return c
}

// Step checks the next event. After a violation it keeps returning that violation.
func (c *Checker) Step(e *trace.Event) *Violation {
	if !c.stopped() {
		c.step(e)
	}
	return c.violation
}

// Skipped returns the number of the first event that was not checked, or 0. Up to trace version 6,
// two disks of a member could use the same ballot. The proof does not cover the rest of such a run.
func (c *Checker) Skipped() uint64 { return c.skipFrom }

func (c *Checker) stopped() bool { return c.violation != nil || c.skipFrom != 0 }

func (c *Checker) fail(subject string, want, got any) {
	if !c.stopped() {
		c.violation = &Violation{Subject: subject, Want: fmt.Sprint(want), Got: fmt.Sprint(got)}
	}
}

// take takes an action of the proved system.
func (c *Checker) take(name string, params args) {
	if c.stopped() {
		return
	}
	a := c.machine.actions[name]
	if guard := c.machine.take(a, params); guard != nil {
		described := make([]string, len(a.Params))
		for i, p := range a.Params {
			described[i] = c.describe(p.Result, params[i])
		}
		c.fail(fmt.Sprintf("guard %s of %s(%s) at %s:%d", guard.Name, name, strings.Join(described, ", "),
			c.machine.source.File, guard.Line), true, false)
	} else if c.onAction != nil {
		c.onAction(name)
	}
}

// requireSent fails unless the proved system has sent a message.
func (c *Checker) requireSent(messages *table, a args, m paxos.Message) {
	if messages.get(a) == 0 {
		c.fail("message", "one that the core has sent", m)
	}
}

func (c *Checker) step(e *trace.Event) {
	self, r := &c.members[e.Node], e.State.Replica
	if e.Durable != nil {
		*self = member{disk: e.Durable.Disk}
	}
	if r == nil || !e.IsStep() {
		return // a node takes part from its first snapshot on
	}
	if c.states == nil {
		c.states = []state{{voters: c.membership(r.Voters, 1)}}
	}
	starts := !self.joined
	if starts {
		c.noteFirstDisks(r.Voters)
		self.node, self.joined = c.node(e.Node, self.disk), true
	}
	n := self.node
	var received paxos.Message
	if e.Message != nil {
		received = e.Message.Message
	}
	if d := e.Durable; d != nil && d.Slot != 0 {
		s := c.checkState(d.Slot, d.State.Voters, d.State.Sessions)
		c.take("CrashRestart", args{n, s, s})
	}
	c.resign(n, &e.State)
	if starts || c.vars.slot.get(args{n}) != c.slot(r.Slot) {
		c.execute(n, r, received)
	}
	if e.State.Leader != nil {
		c.lead(self, e, received)
	}
	if e.Read != 0 {
		c.take("ReplicaRead", args{c.reads.number(read{e.Node, e.Read})})
	}
	for i := range e.Sent {
		c.send(n, e, received, &e.Sent[i])
	}
	for _, a := range e.Answers {
		if a.ClientID == 0 {
			c.answerRead(n, c.reads.number(read{e.Node, a.Seq}))
		}
	}
	if a, want := e.State.Acceptor, c.ballots[c.vars.promised.get(args{n})].Ballot; a != nil && a.BallotNum != want {
		c.fail("promised ballot", want, a.BallotNum)
	}
}

// resign takes LeaderResign if the node has abandoned its ballot.
func (c *Checker) resign(n int32, s *trace.State) {
	if c.vars.active.get(args{n}) == 0 && c.vars.scouting.get(args{n}) == 0 {
		return
	}
	l := s.Leader
	if l == nil || !l.Active && s.Scout == nil || l.BallotNum != c.ballots[c.vars.ballot.get(args{n})].Ballot {
		c.take("LeaderResign", args{n})
	}
}

// execute takes the actions that bring the Replica to its slot.
func (c *Checker) execute(n int32, r *paxos.Replica, received paxos.Message) {
	if w, ok := received.(paxos.Welcome); ok && c.vars.slot.get(args{n}) < c.slot(w.Slot) {
		s := c.checkState(w.Slot, w.State.Voters, w.State.Sessions)
		c.take("ReplicaHandleWelcome", args{n, s, s})
	}
	for s, end := c.vars.slot.get(args{n}), c.slot(r.Slot); s < end && !c.stopped(); s++ {
		p, ok := r.Decisions.Get(paxos.Slot(s + 1))
		v := c.vars.decision.extent(args{s}).lo
		if ok && p != c.values.list[v] { // a checkpoint in the same step may have discarded the decision
			v = c.value(p)
		}
		if int(s+1) == len(c.states) {
			c.appendState(c.values.list[v], r.Voters)
		}
		c.take("ReplicaExecute", args{n, v, s + 1, s + 1})
	}
	if got, want := c.checkState(r.Slot, r.Voters, r.Sessions), c.vars.slot.get(args{n}); got != want {
		c.fail("slot of the Replica", want+1, got+1)
	}
}

// lead takes the actions of phase 1, and LeaderHandlePropose.
func (c *Checker) lead(self *member, e *trace.Event, received paxos.Message) {
	n, l, scout := self.node, e.State.Leader, e.State.Scout
	if scout != nil && c.vars.scouting.get(args{n}) == 0 {
		c.scout(n, scout.BallotNum, e.State.Replica.Voters, e.Seq)
		self.promised = 0
	}
	adopted := l.Active && c.vars.active.get(args{n}) == 0
	if _, ok := received.(paxos.Promise); ok && (adopted || scout != nil && scout.Promised != self.promised) {
		c.take("ScoutHandlePromise", args{n, c.promises.number(e.Message.ID)})
	}
	if scout != nil {
		self.promised = scout.Promised
	}
	if adopted {
		c.chooseQuorum(func(a int32) bool { return c.vars.counted.get(args{n, a}) != 0 })
		c.take("LeaderHandleAdopted", args{n})
		for s, p := range l.Proposals.All() {
			c.propose(n, s, p)
		}
	} else if m, ok := received.(paxos.Propose); ok && l.Active {
		// The proposal gets the requested slot or the next free one. Its Accept may follow later.
		for _, s := range [...]paxos.Slot{m.Slot, l.Proposals.Last()} {
			if p, ok := l.Proposals.Get(s); ok {
				c.propose(n, s, p)
			}
		}
	}
}

// scout takes LeaderScout. A ballot belongs to the first node that uses it and may do so.
func (c *Checker) scout(n int32, ballotNum paxos.Ballot, voters paxos.Voters, event uint64) {
	b := c.ballot(ballotNum)
	switch owner := &c.ballots[b].owner; {
	case *owner == noOwner:
		if c.shareBallots || c.isNumberedFor(n, ballotNum, voters) {
			*owner = n
		}
	case *owner != n && c.shareBallots && c.nodes.list[*owner].member == c.nodes.list[n].member:
		c.skipFrom = event
	}
	c.take("LeaderScout", args{n, b})
}

// propose takes LeaderHandlePropose, unless the slot has a proposal.
func (c *Checker) propose(n int32, slot paxos.Slot, p paxos.Proposal) {
	if s := c.slot(slot); c.vars.proposed.get(args{n, s}) == 0 {
		c.take("LeaderHandlePropose", args{n, s, c.value(p)})
	}
}

// send takes the action that sends a message.
func (c *Checker) send(n int32, e *trace.Event, received paxos.Message, sent *trace.Message) {
	switch m := sent.Message.(type) {
	case paxos.Prepare:
		if a := (args{c.ballot(m.BallotNum), c.slot(m.Slot)}); c.vars.prepare.get(a) == 0 {
			c.take("ScoutSendPrepare", args{n})
			c.requireSent(c.vars.prepare, a, sent.Message)
		}
	case paxos.Promise:
		prepare, _ := received.(paxos.Prepare)
		c.forget(n, e.State.Acceptor)
		c.sendPromise(n, sent, m, prepare.Slot)
	case paxos.Accept:
		if a := (args{c.ballot(m.BallotNum), c.slot(m.Slot), c.value(m.Proposal)}); c.vars.accept.get(a) == 0 {
			c.propose(n, m.Slot, m.Proposal)
			c.take("CommanderSendAccept", args{n, a[1]})
			c.requireSent(c.vars.accept, a, sent.Message)
		}
	case paxos.Accepted:
		accept, _ := received.(paxos.Accept)
		c.take("AcceptorHandleAccept", args{n, c.ballot(m.BallotNum), c.slot(m.Slot), c.value(accept.Proposal)})
	case paxos.Decision:
		a := args{c.slot(m.Slot), c.value(m.Proposal)}
		if _, ok := received.(paxos.Accepted); ok && c.vars.decision.get(a) == 0 {
			b := c.vars.ballot.get(args{n})
			c.chooseQuorum(func(acceptor int32) bool { return c.vars.accepted.get(args{acceptor, b, a[0]}) != 0 })
			c.take("CommanderHandleAccepted", args{n, a[0]})
		}
		c.requireSent(c.vars.decision, a, sent.Message)
	case paxos.Welcome:
		c.checkState(m.Slot, m.State.Voters, m.State.Sessions)
		for s, p := range m.Decisions.All() {
			c.requireSent(c.vars.decision, args{c.slot(s), c.value(p)}, sent.Message)
		}
	case paxos.Told:
		c.forget(n, e.State.Acceptor)
		c.take("AcceptorHandleAsk", args{n, c.reads.number(read{sent.To, m.Number}), c.slot(m.Slot)})
	}
}

func (c *Checker) sendPromise(n int32, sent *trace.Message, m paxos.Promise, asked paxos.Slot) {
	id := c.promises.number(sent.ID)
	c.vars.from.set(args{id}, c.node(sent.From, m.Disk))
	c.vars.of.set(args{id}, c.ballot(m.BallotNum))
	c.vars.asked.set(args{id}, c.slot(asked))
	for s, vote := range m.AcceptedProposals.All() {
		c.vars.reports.set(args{id, c.slot(s)}, c.ballot(vote.BallotNum))
		c.vars.reportsValue.set(args{id, c.slot(s)}, c.value(vote.Proposal))
	}
	c.take("AcceptorHandlePrepare", args{n, id})
}

// forget takes AcceptorForget up to the slot from which on the Acceptor stores votes. Below
// Decided it may store decisions in their place.
func (c *Checker) forget(n int32, a *paxos.Acceptor) {
	if a == nil {
		return
	}
	if s := c.slot(max(1, a.First, min(a.Decided, a.Accepted.Last()+1))); s > c.vars.first.get(args{n}) {
		c.take("AcceptorForget", args{n, s})
	}
}

func (c *Checker) answerRead(n, r int32) {
	slot := c.vars.slot.get(args{n})
	c.chooseQuorum(func(a int32) bool {
		told := c.vars.told.extent(args{r, a})
		return told.lo < told.hi && told.lo <= slot
	})
	c.take("ReplicaAnswerRead", args{n, r})
}

// chooseQuorum makes the nodes that satisfy include the Quorum of the next action.
func (c *Checker) chooseQuorum(include func(node int32) bool) {
	c.quorum = c.quorum[:0]
	for n := range int32(len(c.nodes.list)) {
		if include(n) {
			c.quorum = append(c.quorum, n)
		}
	}
}
