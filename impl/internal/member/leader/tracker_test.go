package leader

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peers"
	"multipaxos/impl/paxos"
)

// newTestTracker returns the Tracker of a node whose probes nobody has answered.
func newTestTracker() *Tracker {
	env := membertest.Env()
	return NewTracker(env, peers.NewMonitor(env, nil, 0).LastQuorum)
}

// A slow election ends long after its first promises, which therefore prove no recent contact.
func TestEvidenceOfAnElectionDatesFromItsStart(t *testing.T) {
	node, out := membertest.Node(), paxos.Out{}
	tracker := newTestTracker()
	receive := func(from paxos.NodeID, m paxos.Message) {
		membertest.Deliver(t, node, from, m)
		tracker.CheckQuorum(node, true)
	}

	election := paxos.Timer{Role: node.Replica.ID(), Kind: paxos.ElectionTimeout}
	require.True(t, membertest.Steps(node).Fire(election, &out))
	began, ballot := tracker.env.Now, node.Leader.BallotNum
	receive(1, paxos.Prepare{BallotNum: ballot, Slot: 1})
	receive(2, paxos.Promise{BallotNum: ballot, Disk: 2})
	tracker.env.Now = began.Add(paxos.LeaderTimeout)
	receive(1, paxos.Promise{BallotNum: ballot, Disk: 1})
	require.True(t, tracker.Leads())
	require.Equal(t, began.Add(base.ContactTimeout), tracker.leadsUntil)
}

// The node's own Acceptor ignores a Prepare for a slot that has been executed meanwhile. In an idle
// cluster no Accept follows, so its ballot stays below the leader's.
func TestLeaderThatWonWithoutItsOwnPromiseLeads(t *testing.T) {
	node, tracker := membertest.Node(), newTestTracker()
	election := paxos.Timer{Role: node.Replica.ID(), Kind: paxos.ElectionTimeout}
	require.True(t, membertest.Steps(node).Fire(election, &paxos.Out{}))
	ballot := node.Leader.BallotNum
	membertest.Deliver(t, node, 2, paxos.Promise{BallotNum: ballot, Disk: 2})
	membertest.Deliver(t, node, 3, paxos.Promise{BallotNum: ballot, Disk: 3})
	tracker.CheckQuorum(node, true)
	require.True(t, tracker.Leads())

	node.Acceptor.BallotNum = paxos.Ballot{N: ballot.N + 1, Leader: 2}
	tracker.CheckQuorum(node, true)
	require.False(t, tracker.Leads())
}

func TestSlowElectionNamesTheSettingToRaise(t *testing.T) {
	node, tracker := membertest.Node(), newTestTracker()
	var log strings.Builder
	tracker.env.Log = slog.New(slog.NewTextHandler(&log, nil))
	for failed := range 2 {
		membertest.Deliver(t, node, 2, paxos.Prepare{BallotNum: paxos.Ballot{N: uint64(failed + 1), Leader: 2}, Slot: 1})
		for range paxos.LeaderTimeout / paxos.FollowInterval {
			membertest.Steps(node).Fire(paxos.Timer{Role: node.Replica.ID(), Kind: paxos.FollowTimeout}, &paxos.Out{})
			tracker.CheckQuorum(node, true)
		}
		require.Equal(t, failed, strings.Count(log.String(), "raise leader_timeout"))
	}
}

func TestLossOfTheLeaderNamesItsCause(t *testing.T) {
	tracker := newTestTracker()
	tracker.confirmed = 1
	require.Equal(t, "no contact with a majority", tracker.describeLoss())
	tracker.confirmed = 2
	require.Equal(t, "no heartbeat from N2", tracker.describeLoss())
}

func hearHeartbeat(t *testing.T, tracker *Tracker, node *base.Node, b paxos.Ballot) {
	m := paxos.Active{BallotNum: b, Slot: node.Replica.Slot}
	membertest.Deliver(t, node, b.Leader, m)
	tracker.ObserveMessage(node, b.Leader, m)
	tracker.CheckQuorum(node, true)
}

func TestLeaderChangesAndLossesAreCountedAndLoggedOnce(t *testing.T) {
	var log strings.Builder
	node, tracker := membertest.Node(), newTestTracker()
	tracker.env.Log = slog.New(slog.NewTextHandler(&log, nil))
	for i, leader := range []paxos.NodeID{2, 2, 3} {
		for range 2 {
			hearHeartbeat(t, tracker, node, paxos.Ballot{N: uint64(1 + i), Leader: leader})
		}
		require.True(t, tracker.IsCaughtUp())
		for _, want := range []paxos.NodeID{leader, 0, 0} {
			tracker.env.Now = tracker.env.Now.Add(base.ContactTimeout / 2)
			tracker.CheckQuorum(node, true)
			require.Equal(t, want, tracker.Confirmed())
		}
	}
	require.EqualValues(t, 1, tracker.Stats().Changes)
	require.Equal(t, 3, strings.Count(log.String(), "leader changed"))
	require.Equal(t, 3, strings.Count(log.String(), "no leader"))
}

func TestCommandsAreResentWhenAPresumedLeaderBeginsToLead(t *testing.T) {
	node, tracker := membertest.Node(), newTestTracker()
	node.Replica.Leader = 2
	require.True(t, tracker.Update(node))
	require.False(t, tracker.Update(node))
	membertest.Deliver(t, node, 2, paxos.Prepare{BallotNum: paxos.Ballot{N: 1, Leader: 2}, Slot: 1})
	require.True(t, tracker.Update(node))
	require.False(t, tracker.Update(node))

	hearHeartbeat(t, tracker, node, paxos.Ballot{N: 2, Leader: 3})
	require.True(t, tracker.Update(node))
	hearHeartbeat(t, tracker, node, paxos.Ballot{N: 3, Leader: 3})
	require.False(t, tracker.Update(node), "a leader that it has heard from keeps its commands")
}

func TestRouteOfTheReplicaDoesNotSayWhoLeads(t *testing.T) {
	node, tracker := membertest.Node(), newTestTracker()
	hearHeartbeat(t, tracker, node, paxos.Ballot{N: 1, Leader: 2})
	require.True(t, tracker.Update(node))

	node.Replica.Leader = 3
	require.False(t, tracker.Update(node))
	require.EqualValues(t, 2, tracker.Presumed())
}

func TestSlowLeaderKeepsItsCommands(t *testing.T) {
	node, tracker := membertest.Node(), newTestTracker()
	membertest.Deliver(t, node, 2, paxos.Prepare{BallotNum: paxos.Ballot{N: 1, Leader: 2}, Slot: 1})
	for range paxos.LeaderTimeout / paxos.FollowInterval {
		membertest.Steps(node).Fire(paxos.Timer{Role: node.Replica.ID(), Kind: paxos.FollowTimeout}, &paxos.Out{})
	}
	membertest.Elect(t, node)
	require.Equal(t, 2, node.Replica.TimeoutFactor())
	require.True(t, tracker.Update(node))

	node.Replica.Leader = 2
	require.False(t, tracker.Update(node))
	require.True(t, tracker.IsSelf())

	membertest.Deliver(t, node, 3, paxos.Preempted{PreemptedBy: paxos.Ballot{N: 9, Leader: 3}})
	require.True(t, tracker.Update(node))
	require.EqualValues(t, 3, tracker.Presumed())
}

func TestMemberIsCaughtUpIfNobodyHasLedForAWhile(t *testing.T) {
	node, tracker := membertest.Node(), newTestTracker()
	require.False(t, tracker.IsCaughtUp())
	for _, want := range []bool{false, false, true} {
		tracker.CheckQuorum(node, true)
		require.Equal(t, want, tracker.IsCaughtUp())
		tracker.env.Now = tracker.env.Now.Add(base.ContactTimeout)
	}
}

func TestLagIsTheTimeToReachAHeartbeatsSlot(t *testing.T) {
	var l lagTracker
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	const limit = 5 * time.Second
	l.observeHeartbeat(at(0), 10)
	require.False(t, l.isSmall(at(0), limit), "nothing is measured yet")
	l.observeHeartbeat(at(4), 20)
	l.observeApplied(at(5), 10)
	require.False(t, l.isSmall(at(5), limit))
	l.observeHeartbeat(at(6), 30)
	l.observeApplied(at(7), 29)
	require.False(t, l.isSmall(at(7), limit))
	l.observeApplied(at(8), 30)
	require.True(t, l.isSmall(at(100), limit))
	l.observeHeartbeat(at(100), 40)
	require.True(t, l.isSmall(at(104), limit))
	require.False(t, l.isSmall(at(105), limit))
}

func TestLeaderWithoutHeartbeatsIsInOfficeWhileItProposes(t *testing.T) {
	node, tracker := membertest.Node(), newTestTracker()
	hearHeartbeat(t, tracker, node, paxos.Ballot{N: 1, Leader: 2})
	tracker.Update(node)
	for i, step := range []struct {
		acceptFrom paxos.NodeID
		want       bool
	}{{2, true}, {3, false}, {2, true}, {3, true}, {3, false}} {
		tracker.env.Now = tracker.env.Now.Add(base.ContactTimeout / 2)
		tracker.ObserveMessage(node, step.acceptFrom, paxos.Accept{})
		require.Equal(t, step.want, tracker.IsInOffice(), "step %d", i)
	}
}

func TestRequestIsNeedlessOnlyWhileTheLeadersLinkBringsTheSlot(t *testing.T) {
	var node *base.Node
	var tracker *Tracker
	receive := func(from paxos.NodeID, m paxos.Message) {
		membertest.Deliver(t, node, from, m)
		tracker.ObserveMessage(node, from, m)
		tracker.Update(node)
	}
	heartbeat := func(from paxos.NodeID) {
		receive(from, paxos.Active{BallotNum: paxos.Ballot{N: uint64(from), Leader: from}, Slot: 10})
	}
	wait := func(d time.Duration) { tracker.env.Now = tracker.env.Now.Add(d) }
	decide := func(from paxos.NodeID, slot paxos.Slot) { receive(from, paxos.Decision{Slot: slot}) }
	overtake := func(last paxos.Slot) {
		for slot := paxos.Slot(2); slot <= last; slot++ {
			decide(3, slot)
		}
		decide(2, 2)
	}
	nothing, request := func() {}, paxos.Propose{Slot: 2}

	// N2 leads. It has announced the slots below 10, and the decision of the first has arrived.
	for name, test := range map[string]struct {
		then       func()
		to         paxos.NodeID
		message    paxos.Message
		isNeedless bool
	}{
		"a missing slot":         {nothing, 3, request, true},
		"a vote":                 {nothing, 3, paxos.Propose{Slot: 9, Proposal: paxos.Proposal{Caller: 1, Disk: 7}}, true},
		"an undecided slot":      {nothing, 3, paxos.Propose{Slot: 10}, false},
		"another message":        {nothing, 3, paxos.Stalled{}, false},
		"to the leader":          {nothing, 2, request, false},
		"a gap":                  {func() { decide(2, 3) }, 3, request, false},
		"the gap is filled":      {func() { decide(2, 3); decide(2, 2) }, 3, request, true},
		"N3 fills the gap":       {func() { decide(2, 4); decide(3, 2) }, 3, request, false},
		"N3 is ahead of N2":      {func() { overtake(5) }, 3, request, true},
		"N3 is far ahead of N2":  {func() { overtake(6) }, 3, request, false},
		"N3 loses its advantage": {func() { overtake(6); decide(2, 3); decide(2, 4) }, 3, request, true},
		"decisions are slow":     {func() { wait(base.ContactTimeout - 1); heartbeat(2) }, 3, request, true},
		"decisions stop":         {func() { wait(base.ContactTimeout); heartbeat(2) }, 3, request, false},
		"heartbeats stop":        {func() { wait(paxos.LeaderTimeout); decide(2, 2) }, 3, request, false},
		"N3 has become a leader": {func() { heartbeat(3) }, 2, request, false},
	} {
		node, tracker = membertest.Node(), newTestTracker()
		heartbeat(2)
		decide(2, 1)
		test.then()
		require.Equal(t, test.isNeedless, tracker.WithholdsRequest(test.to, test.message), name)
	}
}
