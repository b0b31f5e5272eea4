package admission

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/call"
	"multipaxos/internal/member/membertest"
)

var input = strings.Repeat("x", 200)

// fill lets out as many commands as the window allows now.
func fill(w *Window) (calls []*call.Call) {
	for w.Adjust(); w.IsOpen(); {
		c := &call.Call{Command: batch.Command{Input: input}, AdmittedAt: w.env.Now}
		w.Take(c)
		calls = append(calls, c)
	}
	return calls
}

// The members have a surplus, begin one after another, and see nothing of the bottleneck but its delay.
func TestWindowsShareABottleneck(t *testing.T) {
	const members, measured = 3, 30 * time.Second
	type flight struct {
		member int
		call   *call.Call
		doneAt time.Time
	}

	for _, cost := range []time.Duration{ms, 5 * ms, 20 * ms} {
		env, path := membertest.Env(), Path{Members: members, Commit: 400 * ms}
		start, idleAt := env.Now, env.Now
		var windows []*Window
		var flights []flight
		served := make([]int, members)
		for ; env.Since(start) < 4*measured; env.Now = env.Now.Add(10 * ms) {
			if len(windows) < min(members, 1+int(env.Since(start)/measured)) {
				windows = append(windows, NewWindow(env))
			}
			for ; len(flights) > 0 && flights[0].doneAt.Before(env.Now); flights = flights[1:] {
				f := flights[0]
				windows[f.member].Release(f.call)
				windows[f.member].ObserveResponse(f.call, 0)
				for _, w := range windows {
					w.ObserveApplied(1, 0)
				}
				if env.Since(start) > 3*measured {
					served[f.member]++
					require.Less(t, env.Since(f.call.AdmittedAt), path.Commit+3*queueDelay/2, cost)
				}
			}
			for i, w := range windows {
				w.SetPath(path)
				for _, c := range fill(w) {
					idleAt = base.Latest(idleAt, env.Now).Add(cost)
					flights = append(flights, flight{i, c, idleAt.Add(path.Commit)})
				}
			}
		}
		require.Greater(t, slices.Min(served), int(measured/cost/members)*4/5, "%v: %v", cost, served)
	}
}

func TestBurstLeavesAtOnceUnlessApplyIsSlow(t *testing.T) {
	burst := func(cost time.Duration) int {
		w := NewWindow(membertest.Env())
		w.SetPath(Path{Members: 3})
		w.ObserveApplied(1, cost)
		return len(fill(w))
	}
	require.Greater(t, burst(time.Microsecond), 1000)
	require.Equal(t, 10, burst(queueDelay/3/10))
	require.Equal(t, minCommands, burst(time.Hour))
}

func TestSilenceClosesTheWindow(t *testing.T) {
	w := NewWindow(membertest.Env())
	for range minCommands {
		w.Take(&call.Call{})
	}
	require.True(t, w.IsOpen())
	w.env.Now = w.env.Now.Add(2 * paxos.LeaderTimeout)
	require.False(t, w.IsOpen())
}

func TestPauseLetsSingleCommandsThrough(t *testing.T) {
	w := NewWindow(membertest.Env())
	w.Take(&call.Call{})
	w.pausedUntil = w.env.Now.Add(time.Hour)
	require.Empty(t, fill(w))
	w.env.Now = w.env.Now.Add(longestPause)
	require.Len(t, fill(w), 1)
}
