package admission

import (
	"sort"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/call"
)

const unlimited = 100_000

// lookahead returns how many commands may be in flight, if they are no burst.
func (l *leaderModel) lookahead(hasBacklog bool) int {
	l.scheduler.HasRoom([call.NumTracks]int{}, hasBacklog, 0)
	return sort.Search(unlimited, func(n int) bool {
		return !l.scheduler.HasRoom([call.NumTracks]int{call.InOrder: n}, hasBacklog, 0)
	})
}

// Rule 6. Each later call waits for the proposed work, but a needless limit costs capacity.
func TestProposedWorkIsLimitedOnlyWhileACallIsAtRisk(t *testing.T) {
	const timeout = 150 * ms
	behind := func(waited, timeout time.Duration) func(*leaderModel) {
		return func(l *leaderModel) {
			l.add(1, 0)
			l.pass(waited)
			l.add(2, timeout)
			l.reorder()
		}
	}
	for name, test := range map[string]struct {
		event  func(*leaderModel)
		limits bool
	}{
		"a caller gives up": {func(l *leaderModel) { l.giveUp(timeout) }, true},
		"a query waits":     {func(l *leaderModel) { l.scheduler.ObserveQueryTimeout(timeout) }, true},
		"it does so at a new leader": {func(l *leaderModel) {
			l.scheduler = NewScheduler(l.env, l.window)
			l.scheduler.ObserveQueryTimeout(timeout)
		}, true},
		"a query is late anyway":    {func(l *leaderModel) { l.scheduler.ObserveQueryTimeout(ms / 2) }, false},
		"a command must overtake":   {behind(time.Second, timeout), true},
		"it would succeed in order": {behind(ms, timeout), false},
		"its deadline is unknown":   {behind(time.Second, 0), false},
		"no control":                {func(l *leaderModel) { l.giveUp(timeout); l.env.NoLoadControl = true }, false},
	} {
		l := newLeaderModel(ms)
		l.window.SetPath(3, ms, 0, 0)
		l.work(1, ms/1000)
		test.event(l)
		if test.limits {
			require.Less(t, l.lookahead(false), int(timeout/ms), name)
			require.Greater(t, l.lookahead(false), 4, name)
			l.pass(time.Minute)
		}
		require.Equal(t, unlimited, l.lookahead(false), name)
	}
}

func TestLimitedLeaderKeepsApplyBusy(t *testing.T) {
	l := newLeaderModel(ms)
	usual := l.lookahead(true)
	require.InDelta(t, 255, usual, 245, "milliseconds of work")
	l.giveUp(time.Hour)
	require.Equal(t, usual, l.lookahead(false))

	l.work(1, ms/10)
	l.work(1, 100*ms)
	require.Greater(t, l.lookahead(true), 5*usual, "the next commands may all be cheap")

	l = newLeaderModel(time.Second)
	l.giveUp(100 * ms)
	require.Greater(t, l.lookahead(true), 1, "one command travels while another is applied")
}

// If the leader went by the cheap commands while costs keep rising, each batch would take longer
// than the last, until all responses are late.
func TestCheapCommandsAreForgottenOnlyWhenCostsKeepRising(t *testing.T) {
	l := newLeaderModel(ms / 100)
	before := l.lookahead(true)
	l.work(1, 50*ms)
	l.work(1, ms)
	require.GreaterOrEqual(t, l.lookahead(true), before/2)
	l.work(1, 100*ms)
	l.work(1, 300*ms)
	require.Less(t, l.lookahead(true), before/10)
}

// The responses of a batch leave only at its end.
func TestBatchesFollowAChangeOfCost(t *testing.T) {
	for _, test := range []struct {
		before, after time.Duration
		commands      int
	}{{ms / 1000, ms / 10, 3000}, {time.Second, ms, 250}} {
		l := newLeaderModel(test.before)
		for range 30_000 {
			l.window.ObserveApplied(1, test.before)
		}
		l.work(test.commands, test.after)
		want, got := newLeaderModel(test.after).window.batchCommands(), l.window.batchCommands()
		require.True(t, want/5 <= got && got <= want*5, "%d commands, want about %d", got, want)
	}
}

// Rule 6. In equal rounds, a burst of cheap commands would need hundreds of round trips.
func TestBurstGoesInGrowingRounds(t *testing.T) {
	l := newLeaderModel(time.Second)
	c := l.add(1, 0) // stands for all commands of the burst
	round := func() (n int) {
		for ; n < unlimited && l.scheduler.HasRoom([call.NumTracks]int{call.InOrder: n}, false, 0); n++ {
			l.scheduler.ObserveProposal(c)
		}
		return n
	}
	first := round()
	require.Equal(t, first, round(), "those are no longer in flight")
	for range 10 * first {
		l.window.ObserveApplied(1, time.Microsecond)
	}
	require.Greater(t, round(), 5*first)
}
