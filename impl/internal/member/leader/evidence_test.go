package leader

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

// newIsolated returns N1 and its Tracker. Nobody responds to its probes.
func newIsolated() (*base.Env, *base.Node, *Tracker) {
	env := membertest.Env()
	return env, membertest.Node(), NewTracker(env, func(*base.Node) time.Time { return time.Time{} })
}

func TestLeaderReportsThatItLeadsOnlyWithARecentMajority(t *testing.T) {
	env, node, tracker := newIsolated()
	tracker.CheckQuorum(node, true)
	env.Now = env.Now.Add(time.Minute)
	membertest.Elect(t, node)
	for i, step := range []struct {
		wait                 time.Duration
		mayLead, leads, lost bool
	}{{0, false, false, false}, {0, true, true, false}, {time.Minute, true, false, true}} {
		env.Now = env.Now.Add(step.wait)
		tracker.CheckQuorum(node, step.mayLead)
		require.Equal(t, step.leads, tracker.Leads(), i)
		require.Equal(t, step.leads, tracker.Confirmed() == 1, i)
		require.Equal(t, step.lost, tracker.HasLostQuorum(), i)
	}
}

// A wrong result replaces a healthy leader, or keeps one that is stuck.
func TestFollowerComparesItsProgressWithRecentHeartbeats(t *testing.T) {
	for _, test := range []struct {
		slot         paxos.Slot
		route        paxos.NodeID
		age          time.Duration
		waits, ahead bool
	}{
		{4, 2, 0, false, false},
		{5, 2, 0, true, false}, // the last heartbeat may have overtaken decisions
		{7, 2, 0, true, false},
		{8, 2, 0, true, true},
		{7, 3, 0, false, false},
		{8, 2, time.Minute, false, false},
	} {
		env, node, tracker := newIsolated()
		for _, slot := range []paxos.Slot{5, 7} {
			tracker.ObserveMessage(node, 2, paxos.Active{BallotNum: paxos.Ballot{N: 1, Leader: 2}, Slot: slot})
		}
		env.Now, node.Replica.Slot, node.Replica.Leader = env.Now.Add(test.age), test.slot, test.route
		require.Equal(t, test.waits, tracker.WaitsWithLeader(node.Replica), test)
		require.Equal(t, test.ahead, tracker.IsAhead(node.Replica), test)
	}
}

func TestHeartbeatCountsOnceTheNodeHasJoinedUnlessItsSenderIsDeposed(t *testing.T) {
	_, node, tracker := newIsolated()
	heartbeat := paxos.Active{BallotNum: paxos.Ballot{N: 1, Leader: 2}, Slot: 1}
	membertest.Deliver(t, node, 3, paxos.Prepare{BallotNum: paxos.Ballot{N: 2, Leader: 3}, Slot: 1})
	tracker.ObserveMessage(node, 2, heartbeat)
	tracker.ObserveMessage(new(base.Node), 2, heartbeat)
	require.Zero(t, tracker.Confirmed())

	learner := &base.Node{Replica: node.Replica}
	tracker.ObserveMessage(learner, 2, heartbeat)
	tracker.Update(learner)
	tracker.CheckQuorum(learner, true)
	require.EqualValues(t, 2, tracker.Confirmed())
	require.EqualValues(t, 2, tracker.Presumed())
}

func TestOnlyItsOwnAcceptsKeepASilentLeaderInOffice(t *testing.T) {
	env, node, tracker := newIsolated()
	hearHeartbeat(t, tracker, node, paxos.Ballot{N: 1, Leader: 2})
	tracker.Update(node)
	env.Now = env.Now.Add(time.Minute)
	tracker.ObserveMessage(node, 2, paxos.Stalled{})
	require.False(t, tracker.IsInOffice())

	tracker.ObserveMessage(node, 2, paxos.Accept{})
	tracker.Update(node)
	require.True(t, tracker.IsInOffice())

	membertest.Deliver(t, node, 3, paxos.Prepare{BallotNum: paxos.Ballot{N: 2, Leader: 3}, Slot: 1})
	tracker.Update(node)
	require.False(t, tracker.IsInOffice())
}

// A candidate must collect the commands, and a leader that gets nothing decided must pass them on.
func TestCommandsFollowTheReplicaToAndFromItsOwnNode(t *testing.T) {
	_, node, tracker := newIsolated()
	node.Replica.Leader = 1
	tracker.Update(node)
	require.True(t, tracker.IsSelf())

	membertest.Elect(t, node)
	node.Replica.Leader = 2
	tracker.Update(node)
	require.EqualValues(t, 2, tracker.Presumed())
}

func TestHealthyStartLogsOnlyTheLeader(t *testing.T) {
	env, node, tracker := newIsolated()
	var log strings.Builder
	env.Log = slog.New(slog.NewTextHandler(&log, nil))
	tracker.CheckQuorum(node, true)
	require.Empty(t, log.String())
	hearHeartbeat(t, tracker, node, paxos.Ballot{N: 1, Leader: 2})
	require.Contains(t, log.String(), "leader=N2")
}

func TestLateHeartbeatDoesNotMakeAFollowerLag(t *testing.T) {
	env, node, tracker := newIsolated()
	hearHeartbeat(t, tracker, node, paxos.Ballot{N: 1, Leader: 2})
	env.Now = env.Now.Add(base.ContactTimeout - 1)
	tracker.CheckQuorum(node, true)
	require.True(t, tracker.IsCaughtUp())
}
