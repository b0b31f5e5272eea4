package refine

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

func TestUnchangedCodeKeepsTheArgument(t *testing.T) {
	var all Coverage
	for seed := range uint64(6) { // the first and the last change the membership
		_, events := recordTrace(t, seed, 30)
		c := NewArgumentChecker(nil)
		for i := range events {
			require.Empty(t, c.Step(&events[i]), "seed %d, event %d", seed, events[i].Seq)
		}
		all.Add(c.Coverage)
	}
	assert.Empty(t, all.Gaps(nil))
}

// A scriptedRun records steps that no code has taken, in a cluster of four. Each node votes with
// the disk of its own number, and has executed nothing.
type scriptedRun struct {
	*ArgumentChecker
	voters paxos.Voters
	slot   paxos.Slot // the last slot that decide has used
	broken []string
}

func newScriptedRun(dropped ...string) *scriptedRun {
	return &scriptedRun{ArgumentChecker: NewArgumentChecker(dropped),
		voters: paxos.Voters{{Address: 1, Disk: 1}, {Address: 2, Disk: 2}, {Address: 3, Disk: 3},
			{Address: 4, Disk: 4}}}
}

// step records a step of N1, which receives m unless that is nil, and ends in the state that change
// gives it.
func (r *scriptedRun) step(from paxos.Address, m paxos.Message, change func(*trace.Event)) {
	e := &trace.Event{Node: 1, Timer: &trace.Timer{}}
	e.State.Replica = &paxos.Replica{Slot: 1, Voters: r.voters}
	if m != nil {
		e.Timer, e.Message = nil, &trace.Message{Envelope: paxos.Envelope{From: from, To: 1, Message: m}}
	}
	change(e)
	for _, b := range r.Step(e) {
		r.broken = append(r.broken, b.Rule+": "+b.Text)
	}
}

func sending(m paxos.Message) []trace.Message {
	return []trace.Message{{Envelope: paxos.Envelope{From: 1, To: 2, Message: m}}}
}

func ballotN(n uint64) paxos.Ballot { return paxos.Ballot{N: n, Leader: 1} }

func TestRestartWithoutThePromiseToItself(t *testing.T) {
	r := newScriptedRun()
	r.step(1, paxos.Prepare{BallotNum: ballotN(2), Slot: 1}, func(e *trace.Event) {
		e.State.Acceptor = &paxos.Acceptor{BallotNum: ballotN(2)}
		e.Sent = []trace.Message{{From: 1, To: 1, Message: paxos.Promise{BallotNum: ballotN(2)}}}
	})
	require.Empty(t, r.broken)
	r.step(0, nil, func(e *trace.Event) {
		e.Durable, e.State.Acceptor = &paxos.Durable{}, &paxos.Acceptor{BallotNum: ballotN(1)}
	})
	assert.Equal(t, []string{"PromisesNeverFall: N1 breaks its promise: it promised (2,N1), and is back at (1,N1)"},
		r.broken)
}

// lead has N1 lead in a ballot with the promises of some nodes. It then takes the step of last,
// unless that is nil, and steps down.
func (r *scriptedRun) lead(n uint64, votes map[paxos.Address]paxos.Vote, last func(*trace.Event),
	promisers ...paxos.Address) {
	scouting := func(e *trace.Event) {
		e.State.Leader, e.State.Scout = &paxos.Leader{BallotNum: ballotN(n)}, &paxos.Scout{}
	}
	r.step(0, nil, scouting)
	for _, a := range promisers {
		promise := paxos.Promise{BallotNum: ballotN(n), Disk: paxos.DiskID(a)}
		if vote, ok := votes[a]; ok {
			promise.AcceptedProposals.Put(9, vote)
		}
		r.step(a, promise, scouting)
	}
	r.step(0, nil, func(e *trace.Event) {
		if e.State.Leader = (&paxos.Leader{BallotNum: ballotN(n), Active: true}); last != nil {
			last(e)
		}
	})
	r.step(0, nil, func(*trace.Event) {})
}

// decide has N1 decide a new slot after the votes of some nodes in each ballot.
func (r *scriptedRun) decide(votes map[uint64][]paxos.Address) {
	r.slot++
	waiting := func(e *trace.Event) { e.State.Commanders.Put(r.slot, &paxos.Commander{}) }
	r.step(0, nil, waiting)
	for n := range uint64(10) {
		for _, a := range votes[n] {
			r.step(a, paxos.Accepted{Slot: r.slot, BallotNum: ballotN(n), Disk: paxos.DiskID(a)}, waiting)
		}
	}
	r.step(0, nil, func(e *trace.Event) { e.Sent = sending(paxos.Decision{Slot: r.slot}) })
}

// overhear has N1 vote in ballot 1 of N2, and tell N3. It then hears the votes of some nodes in each
// ballot of N2, and stores the decision. It has no Commander.
func (r *scriptedRun) overhear(votes map[uint64][]paxos.Address) {
	r.slot++
	first := paxos.Ballot{N: 1, Leader: 2}
	voted := &paxos.Acceptor{BallotNum: first}
	voted.Accepted.Put(r.slot, paxos.Vote{BallotNum: first})
	r.step(2, paxos.Accept{Slot: r.slot, BallotNum: first}, func(e *trace.Event) {
		e.Durable, e.State.Acceptor = &paxos.Durable{Disk: 1}, voted
		e.Sent = sending(paxos.Accepted{Slot: r.slot, BallotNum: first, Disk: 1})
		e.Sent[0].To = 3
	})
	for n := range uint64(10) {
		for _, a := range votes[n] {
			vote := paxos.Accepted{Slot: r.slot, BallotNum: paxos.Ballot{N: n, Leader: 2}, Disk: paxos.DiskID(a)}
			r.step(a, vote, func(e *trace.Event) { e.State.Acceptor = voted })
		}
	}
	r.step(0, nil, func(e *trace.Event) { e.State.Replica.Decisions.Put(r.slot, paxos.NoopProposal) })
}

func (r *scriptedRun) read(from ...paxos.Address) {
	reading := func(e *trace.Event) { e.State.Replica.Reading = 7 }
	r.step(0, nil, reading)
	for _, a := range from {
		r.step(a, paxos.Told{Number: 7, Slot: 1, Disk: paxos.DiskID(a)}, reading)
	}
	r.step(0, nil, func(e *trace.Event) { e.Answers = []paxos.Answer{{Seq: 7, Slot: 1}} })
}

func TestSetsOfTheCodeMustIntersect(t *testing.T) {
	type ballots = map[uint64][]paxos.Address
	command := paxos.Proposal{Caller: 1, ClientID: 1, Seq: 1}
	oneVote := map[paxos.Address]paxos.Vote{2: {BallotNum: ballotN(1), Proposal: command}}
	proposeNoop := func(e *trace.Event) { e.Sent = sending(paxos.Accept{Slot: 9, BallotNum: ballotN(5)}) }
	announce := func(e *trace.Event) { e.Sent = sending(paxos.Decision{Slot: 9, Proposal: command}) }
	removal := paxos.Voter{Address: 4, From: 9}

	for name, c := range map[string]struct {
		run  func(*scriptedRun)
		drop string
		want string // a pattern for the only breach, or ""
	}{
		"half of the members decide": {run: func(r *scriptedRun) {
			r.decide(ballots{1: {1, 2}})
			r.decide(ballots{1: {3, 4}})
			r.lead(2, nil, nil, 2, 3, 4)
			r.read(1, 2, 3)
		}},
		"one heavy member is a quorum": {run: func(r *scriptedRun) {
			r.lead(3, nil, nil, 4)
			r.decide(ballots{1: {1, 2, 3}, 2: {4}})
		}},
		"the lowest ballot skips phase 1": {run: func(r *scriptedRun) {
			r.lead(1, nil, nil)
			r.decide(ballots{1: {1, 2, 3}})
		}},
		"a higher ballot skips phase 1": {func(r *scriptedRun) {
			r.lead(2, nil, nil)
			r.decide(ballots{1: {1, 2, 3}})
		}, "", `LeadersPromised: N1 leads slot 1 in ballot \(2,N1\) on the promises of \[\]`},
		"two halves decide and elect": {func(r *scriptedRun) {
			r.lead(1, nil, nil, 3, 4)
			r.decide(ballots{1: {1, 2}})
			r.lead(2, nil, nil, 3, 4)
		}, "", `QuorumsIntersect: N1 decides slot 1 .* \[N1 N2\] .* \[N3 N4\]; .* are disjoint`},
		"a lower ballot decides later": {func(r *scriptedRun) {
			r.lead(2, nil, nil, 3, 4)
			r.decide(ballots{2: {1, 2}})
			r.decide(ballots{1: {1, 2}})
		}, "", `QuorumsIntersect: N1 decides slot 2`},
		"two halves decide and read": {func(r *scriptedRun) {
			r.read(3, 4)
			r.decide(ballots{1: {1, 2}})
		}, "", `QuorumsIntersect: .* N1 reads at slot 1`},
		"other members have other quorums": {run: func(r *scriptedRun) {
			r.voters = append(r.voters, paxos.Voter{Address: 4, From: 2})
			r.read(1, 3, 4)
			r.slot = 1
			r.decide(ballots{1: {2}})
		}},
		"votes of two ballots add up": {func(r *scriptedRun) {
			r.read(1, 3, 4)
			r.read(1, 2, 4)
			r.decide(ballots{1: {2}, 2: {3}})
		}, "", `ChosenInOneBallot: .* \[N2\] .*those of \[N3\] do not count`},
		"reported votes of two ballots add up": {func(r *scriptedRun) {
			r.read(1, 3, 4)
			r.lead(5, map[paxos.Address]paxos.Vote{2: oneVote[2], 3: {BallotNum: ballotN(2), Proposal: command}},
				announce, 2, 3)
			r.read(1, 2, 4)
		}, "", `ChosenInOneBallot: N1 decides slot 9`},
		"a follower counts the votes": {run: func(r *scriptedRun) {
			r.read(1, 4)
			r.read(3, 4)
			r.overhear(ballots{1: {2, 3}})
		}},
		"a follower adds up votes of two ballots": {func(r *scriptedRun) {
			r.read(3, 4)
			r.read(1, 2)
			r.overhear(ballots{1: {2}, 2: {3}})
		}, "", `ChosenInOneBallot: .* \[N1 N2\] .*those of \[N3\] do not count`},
		"a decision without votes": {func(r *scriptedRun) { r.decide(nil) }, "", `ChosenInOneBallot: `},
		"a stored decision without votes": {func(r *scriptedRun) {
			r.step(0, nil, func(e *trace.Event) { e.State.Replica.Decisions.Put(3, command) })
		}, "", `ChosenInOneBallot: .* of slot 3`},
		"a leader ignores a vote": {func(r *scriptedRun) {
			r.decide(ballots{1: {1, 2}})
			r.lead(5, oneVote, proposeNoop, 2, 3, 4)
		}, "", `ProposalsSafe: N1 leads slot 9 .*those of \[N2\] do not count`},
		"a read without responses": {func(r *scriptedRun) { r.read() }, "", `ReadsConfirmed: `},
		"a read under a lease": {func(r *scriptedRun) {
			r.read(1)
			r.decide(ballots{1: {2, 3, 4}})
		}, "", `ReadsConfirmed: N1 reads`},
		"a dropped rule's sets are no quorums": {drop: "ReadsConfirmed", run: func(r *scriptedRun) {
			r.read(3, 4)
			r.decide(ballots{1: {1, 2}})
		}},
		"a change affects a proposed slot": {func(r *scriptedRun) {
			r.lead(5, nil, proposeNoop, 1, 2, 3)
			r.voters = append(r.voters, removal)
			r.step(0, nil, func(*trace.Event) {})
		}, "", `ProposalsSafe: N1 changes the members from slot 9 on`},
		"a leader has missed a change": {func(r *scriptedRun) {
			r.Step(&trace.Event{Node: 2, Timer: &trace.Timer{},
				State: trace.State{Replica: &paxos.Replica{Slot: 2, Voters: append(slices.Clip(r.voters), removal)}}})
			r.lead(5, nil, proposeNoop, 1, 2, 3)
		}, "", `ProposalsSafe: N1 proposes in slot 9, but knows the members only below slot 9`},
		"a session falls": {func(r *scriptedRun) {
			sessions := paxos.Sessions{{ClientID: 1, Seq: 2, Slot: 1}}
			r.step(0, nil, func(e *trace.Event) { e.State.Replica.Sessions = sessions })
			r.step(0, nil, func(*trace.Event) {})
		}, "", `SessionsNeverFall: `},
	} {
		r := newScriptedRun(c.drop)
		if c.run(r); c.want == "" {
			assert.Empty(t, r.broken, name)
		} else if assert.Len(t, r.broken, 1, name) {
			assert.Regexp(t, "^"+c.want, r.broken[0], name)
		}
	}
}

func TestRulesThatCannotBeEvaluatedAreNamed(t *testing.T) {
	r := newScriptedRun()
	assert.Len(t, r.Coverage.Gaps([]string{"ReadsConfirmed"}), len(argument)-1, "no step was checked")

	r.step(0, nil, func(e *trace.Event) { e.Sent = sending(paxos.Accepted{Slot: 1}) })
	r.step(0, nil, func(e *trace.Event) { e.State.Replica.Slot = 2 })
	assert.Empty(t, r.broken)
	var all Coverage
	all.Add(r.Coverage)
	assert.Subset(t, all.Gaps(nil), []string{
		"AcceptorsTellTruth: the code sends Accepted in a step that does not handle its request",
		"ChosenInOneBallot: the code executes a slot whose decision it has neither sent nor kept",
		"ReadsConfirmed: no run had a step to which it applies",
	})

	r.voters = paxos.Voters{{Address: 1, Disk: 5}}
	r.decide(nil)
	require.Len(t, r.broken, 1)
	assert.Contains(t, r.broken[0], "AdmittedOnce: N1's table of voters contradicts another")
	assert.Contains(t, r.Coverage.Gaps(nil), "QuorumsIntersect: the nodes disagree on the members")
}

// The sets of one rule are only ever compared with those of others, so a dropped rule can leave
// another with nothing to fail on.
func TestRulesThatNeedADroppedRuleAreNamed(t *testing.T) {
	_, events := recordTrace(t, 0, 30)
	gaps := func(dropped ...string) string {
		c := NewArgumentChecker(dropped)
		for i := range events {
			c.Step(&events[i])
		}
		return strings.Join(c.Coverage.Gaps(dropped), "\n")
	}
	for _, rule := range []string{"LeadersPromised", "ProposalsSafe", "QuorumsIntersect", "ReadsConfirmed"} {
		assert.Contains(t, gaps("ChosenInOneBallot"), rule+": it needs the sets of a dropped rule")
	}
	for _, rule := range []string{"ChosenInOneBallot", "QuorumsIntersect"} {
		assert.Contains(t, gaps("LeadersPromised", "ProposalsSafe", "ReadsConfirmed"), rule+": it needs the sets")
	}
	assert.NotContains(t, gaps("ReadsConfirmed"), "dropped")
}

func TestOnlyATotalOrderOfBallotsMayDiffer(t *testing.T) {
	assert.False(t, hasOwnBallotOrder)
	lowIDsWin := func(a, b paxos.Ballot) bool { return a.N < b.N || a.N == b.N && a.Leader > b.Leader }
	assert.True(t, isOtherTotalOrder(lowIDsWin))
	assert.False(t, isOtherTotalOrder(func(a, b paxos.Ballot) bool { return a.N < b.N }))
	assert.False(t, isOtherTotalOrder(func(a, b paxos.Ballot) bool { return !b.Less(a) }))
}
