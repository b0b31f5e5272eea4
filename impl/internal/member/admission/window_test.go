package admission

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
)

var input = strings.Repeat("x", 1000-commandOverhead)

// newWindow returns the window of one of three members, whose Apply has a known cost.
func newWindow(env *base.Env, roundTrips, cost time.Duration) *Window {
	env.Limits.MinWindow = 1 << 20
	w := NewWindow(env)
	w.SetPath(3, roundTrips, 0, 0)
	w.applied, w.applyTime = 1, cost
	return w
}

// fill lets out as many commands as the window allows now.
func fill(w *Window) (calls []*call.Call) {
	for w.ObserveBacklog(true); w.IsOpen(); {
		c := &call.Call{Command: batch.Command{Input: input}, AdmittedAt: w.env.Now}
		w.Take(c)
		calls = append(calls, c)
	}
	return calls
}

// respond completes some commands after a time.
func respond(w *Window, calls []*call.Call, after time.Duration) {
	w.env.Now = w.env.Now.Add(after)
	for _, c := range calls {
		w.Release(c)
		w.ObserveResponse(c, 0)
	}
}

func TestBusyDisksDoNotLengthenThePath(t *testing.T) {
	const roundTrips, fsync, writing = 80 * ms, 10 * ms, 50 * ms
	w := NewWindow(membertest.Env())
	w.SetPath(3, roundTrips, fsync, fsync)
	idle := w.path

	w.SetPath(3, roundTrips+fsyncsOnPath*writing, fsync, fsync+writing)
	require.Equal(t, idle, w.path)

	w.SetPath(3, roundTrips, fsync+writing, fsync+writing)
	require.Greater(t, w.path, idle, "a disk that is slower without load does")
}

// The members have a surplus, begin one after another, and see nothing of a link but its delay.
func TestWindowsKeepALinkBusyAndItsQueueShort(t *testing.T) {
	const members, measured, roundTrip = 3, 20 * time.Second, 10 * ms
	type flight struct {
		member int
		call   *call.Call
		doneAt time.Time
	}

	for _, test := range []struct{ rate, output int }{{slowestLink, 0}, {5 * slowestLink, 0}, {slowestLink, 9000}} {
		env, cost := membertest.Env(), time.Duration(1000+test.output)*time.Second/time.Duration(test.rate)
		start, idleAt := env.Now, env.Now
		var windows []*Window
		var flights []flight
		var longest time.Duration
		served := make([]int, members)
		for ; env.Since(start) < 4*measured; env.Now = env.Now.Add(5 * ms) {
			if len(windows) < min(members, 1+int(env.Since(start)/measured)) {
				windows = append(windows, newWindow(env, roundTrip, 0))
			}
			for ; len(flights) > 0 && flights[0].doneAt.Before(env.Now); flights = flights[1:] {
				f := flights[0]
				windows[f.member].Release(f.call)
				windows[f.member].ObserveResponse(f.call, test.output)
				if env.Since(start) > 3*measured {
					served[f.member]++
					longest = max(longest, env.Since(f.call.AdmittedAt))
				}
			}
			for i, w := range windows {
				for _, c := range fill(w) {
					idleAt = base.Latest(idleAt, env.Now).Add(cost)
					flights = append(flights, flight{i, c, idleAt.Add(roundTrip)})
				}
			}
		}
		require.Less(t, longest, 5*targetDelay, test)
		require.Greater(t, served[0]+served[1]+served[2], int(measured/cost)*95/100, test)
		require.Greater(t, slices.Min(served), int(measured/cost)/10, "%v: %v", test, served)
	}
}

func TestCostOfCommandsDoesNotLimitTheirNumber(t *testing.T) {
	require.Greater(t, len(fill(newWindow(membertest.Env(), 0, time.Hour))), 1000)
}

func TestPauseDoesNotShrinkTheWindow(t *testing.T) {
	w := newWindow(membertest.Env(), ms, 0)
	size := len(fill(w))
	w.out = base.Usage{}
	for _, latency := range []time.Duration{ms, time.Minute, ms, targetDelay, ms, time.Second, ms, targetDelay} {
		calls := fill(w)
		require.GreaterOrEqual(t, len(calls), size)
		respond(w, calls, latency)
	}
}

func TestWindowShrinksWhileAllAreLateAndOpensAfterwards(t *testing.T) {
	w := newWindow(membertest.Env(), ms, 0)
	for range 6 {
		respond(w, fill(w), time.Second)
	}
	calls := fill(w)
	require.Less(t, len(calls), 100)

	respond(w, calls, time.Second)
	w.env.Now = w.env.Now.Add(2 * targetDelay)
	w.ObserveBacklog(false)
	require.Greater(t, len(fill(w)), 1000)
}

func TestNarrowWindowOpensWhenTheLinksAreClear(t *testing.T) {
	w := newWindow(membertest.Env(), ms, 0)
	w.bytes = 50_000
	for range 20 {
		w.ObserveLinks(w.env.Now.Add(time.Second-ms), ms)
		respond(w, fill(w), time.Second)
	}
	require.Greater(t, len(fill(w)), 1000)
}

func TestMemoryIsBoundedWithoutLoadControl(t *testing.T) {
	w := newWindow(membertest.Env(), ms, 0)
	w.env.NoLoadControl, w.env.Limits.Queue = true, base.Usage{Calls: 3000, Bytes: 32 << 20}
	for range 3000 {
		require.True(t, w.IsOpen())
		w.Take(&call.Call{Command: batch.Command{Input: input}})
	}
	require.False(t, w.IsOpen())
}
