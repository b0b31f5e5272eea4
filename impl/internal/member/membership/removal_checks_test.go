package membership

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/leadership"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// conditions are what the running members report.
type conditions map[paxos.NodeID]peermsg.Condition

// run runs turns for a while. The running peers respond to the probes, except in the first turn.
func (a *removalTest) run(d time.Duration, running conditions) {
	const step = paxos.LeaderTimeout / 4
	a.own = running[1]
	for i := range d / step {
		a.after(step)
		a.peers.Tick(membertest.ThreeMembers, false)
		probed := len(a.network.Drain(a.t, a.outbox)) > 0
		for from, c := range running {
			if probed && i > 0 && from != 1 {
				a.hear(from, c)
			}
		}
	}
}

// remove starts a removal.
func (a *removalTest) remove(member paxos.NodeID) *Removal {
	r := &Removal{Member: member, Done: a.done}
	a.remover.Add(r)
	return r
}

// decide puts the removal of a member into the log. N1 is in slot 70.
func (a *removalTest) decide(member paxos.NodeID, from paxos.Slot) {
	r := a.node.Replica
	r.Voters, r.Slot = slices.Insert(r.Voters, int(member), paxos.Voter{Address: member, From: from}), 70
}

func TestRemovalIsProposedOnlyIfAHealthyQuorumRemains(t *testing.T) {
	bad := peermsg.Condition{Quarantined: true}
	none, behind := func(*removalTest) {}, func(a *removalTest) { a.isBehind = true }
	inSlot100 := func(a *removalTest) { a.node.Replica.Slot = 100 }
	fit := peermsg.Condition{CanLead: true}
	// lagOf retains 128 decisions from slot 1 on, which cost the given bytes together.
	lagOf := func(bytes int) func(*removalTest) {
		return func(a *removalTest) {
			p := paxos.Proposal{Input: strings.Repeat("x", bytes/128-base.CostOf(paxos.Proposal{}))}
			for r := a.node.Replica; r.Slot <= 128; r.Slot++ {
				r.Decisions.Put(r.Slot, p)
			}
		}
	}
	// ownLagOf leaves N1 in slot 1, with votes for so many of the 128 slots that it knows of.
	ownLagOf := func(bytes int, votes paxos.Slot) func(*removalTest) {
		return func(a *removalTest) {
			p := paxos.Proposal{Input: strings.Repeat("x", bytes/128-base.CostOf(paxos.Proposal{}))}
			for slot := range votes {
				a.node.Acceptor.Accepted.Put(slot+1, paxos.Vote{Proposal: p})
			}
			a.node.Replica.NextSlot = 129
		}
	}
	withoutAcceptor := func(a *removalTest) { a.node.Acceptor, a.node.Leader, a.node.Replica.NextSlot = nil, nil, 129 }
	lagsItself := conditions{1: {Recoverable: 1}, 2: fit, 3: fit}
	inSlot1 := conditions{1: fit, 2: {Recoverable: 1}, 3: fit}
	for name, test := range map[string]struct {
		running  conditions
		setup    func(*removalTest)
		proposes bool
		refusal  string
	}{
		"N3 is down":       {conditions{2: {}}, none, true, ""},
		"N3 never joined":  {conditions{2: {}}, func(a *removalTest) { a.node.Replica.Voters.Put(3, 0) }, true, ""},
		"N2 is down":       {conditions{3: {}}, none, false, "respond and have a vote"},
		"N2 lags too far":  {conditions{2: {Backlogged: true}, 3: {}}, none, false, "[N2] cannot vote until"},
		"N3 lags too far":  {conditions{2: {}, 3: {Backlogged: true}}, none, true, ""},
		"both lag":         {conditions{2: {Backlogged: true}, 3: {Backlogged: true}}, none, false, "cannot vote"},
		"N2 lags, N3 down": {conditions{2: {Backlogged: true}}, none, true, ""},
		"N2 lags, N3 new":  {conditions{2: {Backlogged: true}, 3: {Disk: peermsg.NoVote}}, none, true, ""},
		"one quarantined":  {conditions{2: bad, 3: {}}, none, true, ""},
		"two quarantined":  {conditions{1: bad, 2: bad, 3: {}}, none, false, "are quarantined"},
		"all quarantined":  {conditions{1: bad, 2: bad, 3: bad}, none, true, ""},
		"decided already":  {conditions{2: {}}, func(a *removalTest) { a.decide(3, 99) }, false, ""},
		"behind":           {conditions{2: {}}, behind, false, ""},
		"behind and alone": {nil, behind, false, "respond and have a vote"},
		"perhaps done":     {nil, func(a *removalTest) { behind(a); a.decide(3, 70) }, false, ""},

		"N2 is 65 slots behind":  {conditions{1: fit, 2: {Recoverable: 35}, 3: fit}, inSlot100, false, "[N2] cannot"},
		"N2 is 64 slots behind":  {conditions{1: fit, 2: {Recoverable: 36}, 3: fit}, inSlot100, true, ""},
		"N2 behind, N3 down":     {conditions{1: fit, 2: {}}, inSlot100, true, ""},
		"N2 behind, quarantined": {conditions{1: fit, 2: bad, 3: fit}, inSlot100, true, ""},
		"N2 is 1 MiB behind":     {inSlot1, lagOf(1 << 20), true, ""},
		"N2 is further behind":   {inSlot1, lagOf(1<<20 + 128), false, "[N2] cannot"},

		"N1 is 1 MiB behind":   {lagsItself, ownLagOf(1<<20, 128), true, ""},
		"N1 is further behind": {lagsItself, ownLagOf(1<<20+128, 128), false, "[N1] cannot"},
		"N1 lacks commands":    {lagsItself, ownLagOf(1<<20, 127), false, "[N1] cannot"},
		"N1 has no Acceptor":   {lagsItself, withoutAcceptor, false, "[N1] cannot"},
		"slots are in flight":  {inSlot1, ownLagOf(2<<20, 128), true, ""},
	} {
		a := newRemovalTest(t, 1)
		test.setup(a)
		r := a.remove(3)
		a.run(3*base.ContactTimeout, test.running)
		require.Equal(t, test.proposes, a.removals > 0, name)
		if test.refusal == "" {
			require.Empty(t, a.results, name)
			a.remover.Cancel(r)
		} else {
			require.Len(t, a.results, 1, name)
			require.ErrorIs(t, a.results[0], base.ErrFewVotes, name)
			require.ErrorContains(t, a.results[0], test.refusal, name)
		}
		require.Zero(t, a.remover.Pending(), name)
	}
}

func TestRemovalAcceptsAQuorumThatItSeesLate(t *testing.T) {
	a := newRemovalTest(t, 1)
	a.remove(3)
	a.after(0)
	a.hear(2, peermsg.Condition{})
	a.after(base.ContactTimeout + 1)
	require.Empty(t, a.results)
	require.Positive(t, a.removals)
}

func TestRemovalDoesNotTakeALateResponseForAFailure(t *testing.T) {
	a := newRemovalTest(t, 1)
	a.remove(3)
	a.run(base.ContactTimeout, conditions{2: {Backlogged: true}})
	require.Zero(t, a.removals)
	require.Empty(t, a.results)
}

// A removed node cannot catch up, so another member may have joined again without its knowledge.
func TestRemovedNodeConfirmsOnlyWhatItKnows(t *testing.T) {
	for _, test := range []struct {
		member   paxos.NodeID
		isBehind bool
		want     error
	}{{1, true, nil}, {3, true, base.ErrRemoved}, {3, false, nil}} {
		a := newRemovalTest(t, 2)
		a.isBehind = test.isBehind
		a.remove(test.member)
		a.after(0)
		a.decide(3, 69)
		a.decide(1, 70)
		a.hear(2, peermsg.Condition{Recoverable: 70})
		a.remover.Tick(a.node, true)
		require.Equal(t, []error{test.want}, a.results, test)
	}
}

// newLeaderRemoval returns a test in which the removal of the leader has just found a quorum.
func newLeaderRemoval(t *testing.T, leaderID paxos.NodeID) *removalTest {
	a := newRemovalTest(t, leaderID)
	a.remove(leaderID)
	a.hear(2, peermsg.Condition{CanLead: true})
	a.hear(3, peermsg.Condition{CanLead: true})
	a.after(0)
	require.Zero(t, a.removals)
	return a
}

// Without a transfer, the cluster would have no leader for a timeout.
func TestLeaderIsRemovedOnceItsSuccessorLeadsOrHasHadItsTime(t *testing.T) {
	require.Equal(t, 1, newLeaderRemoval(t, 1).transfers.Pending(), "N1 steps down")

	a := newLeaderRemoval(t, 2)
	a.leader = 1
	require.Empty(t, a.after(leadership.SuccessorTimeout), "the successor must stay")
	require.Positive(t, a.removals)

	a, running := newLeaderRemoval(t, 2), conditions{3: {CanLead: true}}
	a.run(leadership.UnattendedTimeout+leadership.SuccessorTimeout/2, running)
	require.Zero(t, a.removals, "the second choice gets its own time")
	a.run(2*leadership.UnattendedTimeout, running)
	require.Positive(t, a.removals)
}

func TestFollowerRelaysOnlyACurrentRemovalToAKnownLeader(t *testing.T) {
	removal := func(a paxos.NodeID, turn uint64) paxos.Message {
		return paxos.Propose{Proposal: paxos.Proposal{Caller: a, Seq: turn}}
	}
	for name, test := range map[string]struct {
		leader, route paxos.NodeID
		fromN3        paxos.Message
		want          int
	}{
		"current":       {2, 2, removal(2, 1), 1},
		"late":          {2, 2, removal(2, 0), 0},
		"of the sender": {2, 2, removal(3, 1), 0},
		"of no member":  {2, 2, removal(4, 0), 0},
		"to a guess":    {3, 2, removal(2, 1), 0},
		"to itself":     {1, 1, removal(2, 1), 0},
		"to the sender": {3, 3, removal(2, 1), 0},
	} {
		a := newRemovalTest(t, test.leader)
		a.node.Replica.Leader = test.route
		a.remover.Relay(nil, 3, test.fromN3)
		a.remover.Relay(a.node.Replica, 3, test.fromN3)
		require.Equal(t, test.want, a.removals, name)
	}
}
