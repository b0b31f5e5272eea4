package admission

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

// A leaderModel has the leader's queue, and a state machine that applies one command at a time.
type leaderModel struct {
	env       *base.Env
	window    *Window
	scheduler *Scheduler
	queue     []*call.Call
	lastID    uint64
}

// newLeaderModel returns a leader that has applied commands of some cost for a while.
func newLeaderModel(cost time.Duration) *leaderModel {
	l := &leaderModel{env: membertest.Env()}
	l.window = NewWindow(l.env)
	l.scheduler = NewScheduler(l.env, l.window)
	l.work(100, cost)
	return l
}

func (l *leaderModel) pass(d time.Duration) { l.env.Now = l.env.Now.Add(d) }

// add queues a command. A timeout of 0 states no deadline.
func (l *leaderModel) add(from paxos.NodeID, timeout time.Duration) *call.Call {
	l.lastID++
	c := &call.Call{ID: l.lastID, From: from, Stage: call.Queued}
	if timeout > 0 {
		c.DueAt = l.env.Now.Add(timeout)
	}
	l.scheduler.ObserveArrival(c)
	l.queue = append(l.queue, c)
	return c
}

func (l *leaderModel) addMany(n int, from paxos.NodeID, timeout time.Duration) {
	for range n {
		l.add(from, timeout)
	}
}

func (l *leaderModel) reorder() []*call.Call {
	l.scheduler.Reorder(l.queue)
	return l.queue
}

func (l *leaderModel) applyNext(cost time.Duration) *call.Call {
	c := l.queue[0]
	l.queue, c.Stage, c.ForwardedAt = l.queue[1:], call.Sent, l.env.Now
	l.scheduler.ObserveProposal(c)
	l.pass(cost)
	l.scheduler.ObserveResponse(c)
	c.Stage = call.Ended
	l.scheduler.EndBatch(cost)
	l.window.ObserveApplied(1, cost)
	return c
}

func (l *leaderModel) work(commands int, cost time.Duration) {
	for range commands {
		l.add(1, 0)
		l.applyNext(cost)
	}
}

func (l *leaderModel) giveUp(timeout time.Duration) {
	l.scheduler.ObserveCancel(&call.Call{AdmittedAt: l.env.Now, DueAt: l.env.Now.Add(timeout)})
}

// shares returns each member's part of the next seconds. Its commands have a fixed cost,
// and each is followed by one with the same timeout.
func (l *leaderModel) shares(t *testing.T, costs map[paxos.NodeID]time.Duration) map[paxos.NodeID]float64 {
	const total = 3 * time.Second
	shares := map[paxos.NodeID]float64{}
	for start := l.env.Now; l.env.Since(start) < total; {
		l.reorder()
		require.True(t, l.queue[1].Track != call.Express || l.queue[0].From == l.queue[1].From,
			"a member would pay for the commands of another")
		for review := l.env.Now; l.env.Since(review) < ReviewInterval; {
			require.True(t, l.queue[0].IsPending(), "a command is proposed twice")
			c := l.applyNext(costs[l.queue[0].From])
			shares[c.From] += costs[c.From].Seconds() / total.Seconds()
			l.add(c.From, c.DueAt.Sub(c.AdmittedAt))
		}
	}
	return shares
}

// Rule 5. An import at one member would otherwise stop all other callers, or be stopped by them.
func TestLightMembersOvertakeForASmallShareOfTheTime(t *testing.T) {
	for _, costs := range []map[paxos.NodeID]time.Duration{
		{2: 20 * ms}, {2: ms / 5}, {2: 5 * ms, 3: 20 * ms, 4: 5 * ms, 5: 5 * ms, 6: 5 * ms, 7: 5 * ms},
	} {
		l, light := newLeaderModel(20*ms), paxos.NodeID(len(costs))
		l.addMany(1000, 1, 0)
		l.pass(5 * time.Second)
		for i := range 50 * int(light) {
			l.add(2+paxos.NodeID(i%int(light)), 0)
		}
		costs[1] = 20 * ms
		shares := l.shares(t, costs)
		require.InDelta(t, 0.89, shares[1], 0.09, shares)
		require.Len(t, shares, len(costs))
	}
}

func TestOnlyALongQueueThatCanWaitIsOvertaken(t *testing.T) {
	for name, test := range map[string]struct {
		cost, waited, timeout time.Duration
		light                 int
		overtakes             bool
	}{
		"long":                 {100 * ms, 5 * time.Second, 0, 5, true},
		"cheap":                {ms / 10, 5 * time.Second, 0, 5, false},
		"new":                  {100 * ms, ms, 0, 5, false},
		"near its deadlines":   {100 * ms, 5 * time.Second, 5 * time.Second, 5, false},
		"of two equal members": {100 * ms, 5 * time.Second, 0, 100, false},
	} {
		l := newLeaderModel(test.cost)
		l.addMany(100, 1, test.timeout)
		l.pass(test.waited)
		l.addMany(test.light, 2, 0)
		want := slices.Clone(l.queue)
		if test.overtakes {
			want = slices.Concat(want[100:101], want[:100], want[101:])
		}
		require.True(t, slices.Equal(want, l.reorder()), name)
		require.True(t, slices.Equal(want, l.reorder()), "%s: one group overtakes at a time", name)
		require.Equal(t, test.overtakes, l.lookahead(false) < unlimited, "%s: it cannot pass proposed work", name)
		l.giveUp(time.Hour)
		require.True(t, test.timeout > 0 || slices.Equal(want, l.reorder()), name)
	}
}

// Rule 4. Turns by count would limit cheap commands to the rate of costly ones.
func TestNearDeadlinesShareTheTimeWithOlderCommands(t *testing.T) {
	for _, costs := range []map[paxos.NodeID]time.Duration{{1: 40 * ms, 2: ms / 2}, {1: 2 * ms, 2: 40 * ms}} {
		l := newLeaderModel(costs[1])
		l.addMany(int(2*time.Second/costs[1]), 1, 0)
		l.addMany(int(80*ms/costs[2]), 2, 100*ms)
		require.InDelta(t, 0.5, l.shares(t, costs)[2], 0.3, costs)
	}
}

// Large commands may cost little in Apply, but the others wait for them on a slow link.
func TestTurnOfLargeCommandsIsShorterWhileLinksQueue(t *testing.T) {
	large := strings.Repeat("x", 100_000)
	longestTurn := func(ping, age time.Duration) int {
		l := newLeaderModel(ms / 100)
		l.window.ObserveLinks(l.env.Now.Add(-age), ping)
		l.addMany(1000, 1, 0)
		for range 100 {
			l.add(2, ms).Command.Input = large
		}
		first := slices.IndexFunc(l.reorder(), func(c *call.Call) bool { return c.From == 2 })
		return slices.IndexFunc(l.queue[first:], func(c *call.Call) bool { return c.From == 1 })
	}
	require.Less(t, longestTurn(time.Second, time.Second), longestTurn(ms, ms))
	require.Equal(t, longestTurn(ms, ms), longestTurn(time.Second, time.Hour), "that ping is outdated")
}

// Rule 4. The member with the surplus is to have the failures.
func TestMembersTakeTurnsWhileCallersGiveUp(t *testing.T) {
	l := newLeaderModel(ms)
	l.addMany(20, 1, 200*ms)
	l.addMany(3, 2, 200*ms)
	l.giveUp(time.Second)
	var last paxos.NodeID
	for range 6 {
		require.NotEqual(t, last, l.reorder()[0].From)
		last = l.applyNext(ms).From
	}
}

// Rule 1. Commands that were passed over would otherwise stay behind for good.
func TestOrderOfArrivalReturns(t *testing.T) {
	l := newLeaderModel(ms)
	l.addMany(3, 1, 50*ms)
	l.addMany(3, 1, 0)
	want := slices.Clone(l.queue)
	slices.Reverse(l.queue)
	require.Equal(t, want, l.reorder())
}

// Rule 2. With mixed costs, many commands beat the mean.
func TestLeaderPassesOverByTheLeastRecentLatency(t *testing.T) {
	l := newLeaderModel(100 * ms)
	isPassedOver := func() bool {
		defer func() { l.queue = nil }()
		l.giveUp(time.Second)
		l.add(1, 50*ms)
		return l.add(1, 0) == l.reorder()[0]
	}
	for range 3 {
		require.True(t, isPassedOver())
		l.work(1, ms)
		for range 3 {
			l.work(1, 100*ms)
			require.False(t, isPassedOver())
		}
		l.work(100, 100*ms)
	}
}

// Rule 2. A command that lacks only the margin may well succeed, and those that can wait lose
// nothing if it goes first.
func TestCommandThatLacksOnlyTheMarginPrecedesThoseThatCanWait(t *testing.T) {
	l := newLeaderModel(ms)
	l.giveUp(time.Second)
	l.reorder()
	tight := l.add(1, 220*ms)
	l.pass(200 * ms)
	safe := l.add(1, 150*ms)
	l.addMany(100, 1, 0)
	require.Equal(t, []*call.Call{safe, tight}, l.reorder()[:2])
}

func TestDeadlineIsNearSoonerWhileCallersGiveUp(t *testing.T) {
	countUrgent := func(givingUp bool) int {
		l := newLeaderModel(ms)
		for i := range time.Duration(100) {
			l.add(1, (1+i)*20*ms)
		}
		if givingUp {
			l.giveUp(time.Second)
		}
		return len(slices.DeleteFunc(l.reorder(), func(c *call.Call) bool { return c.Track != call.Urgent }))
	}
	require.Greater(t, countUrgent(true), countUrgent(false))
}

// An urgent command overtakes anyway, by rule 4.
func TestUrgentCommandDoesNotUseUpTheShareOfALightMember(t *testing.T) {
	l := newLeaderModel(100 * ms)
	l.addMany(100, 1, 0)
	l.pass(5 * time.Second)
	urgent, patient := l.add(2, 150*ms), l.add(2, 0)
	require.Subset(t, l.reorder()[:10], []*call.Call{urgent, patient})
}
