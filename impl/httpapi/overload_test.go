package httpapi

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
	"multipaxos/impl/batch"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// A busyMember answers each call after a delay. Meanwhile describe adjusts its status.
type busyMember struct {
	*fakeMember
	delay    time.Duration
	describe func(s *member.Status, elapsed time.Duration)

	start                  time.Time
	calls, pending, probes atomic.Int32
}

func newBusy(delay time.Duration, describe func(*member.Status, time.Duration)) *busyMember {
	m := &busyMember{fakeMember: newFake(&echo{}), delay: delay, describe: describe, start: time.Now()}
	m.status.LeaderTimeout = 190 * time.Millisecond
	return m
}

func serving(s *member.Status, _ time.Duration)       { s.Stalled = time.Millisecond }
func stalled(s *member.Status, elapsed time.Duration) { s.Stalled = elapsed }

func (m *busyMember) Status() member.Status {
	m.probes.Add(1)
	s := m.fakeMember.Status()
	m.describe(&s, time.Since(m.start))
	return s
}

func (m *busyMember) wait(ctx context.Context) error {
	m.calls.Add(1)
	m.pending.Add(1)
	defer m.pending.Add(-1)
	return sleepUntilDone(ctx, m.delay)
}

func (m *busyMember) ReadWithin(ctx context.Context, query string, _ time.Duration) (string, error) {
	if query == "quick" {
		return "", nil
	}
	return "", m.wait(ctx)
}

func (m *busyMember) Execute(ctx context.Context, _ batch.Command) (string, error) {
	return "1", m.wait(ctx)
}
func (m *busyMember) Invoke(ctx context.Context, _ string) (string, error) { return "", m.wait(ctx) }
func (m *busyMember) Snapshot(ctx context.Context) (string, error)         { return "", m.wait(ctx) }
func (m *busyMember) Remove(ctx context.Context, _ paxos.NodeID) error     { return m.wait(ctx) }
func (m *busyMember) TransferLeadership(ctx context.Context, _ paxos.NodeID) error {
	return m.wait(ctx)
}
func (m *busyMember) Promote(ctx context.Context) error                      { return m.wait(ctx) }
func (m *busyMember) Bootstrap(ctx context.Context, _ ...paxos.NodeID) error { return m.wait(ctx) }
func (m *busyMember) Upgrade(ctx context.Context) (uint64, error)            { return 0, m.wait(ctx) }

func TestPromotionThatTimesOutNamesTheObstacle(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		learner := newBusy(5*time.Second, func(s *member.Status, _ time.Duration) {
			s.Self, s.VoteObstacle = 4, "it lags"
		})
		c := e.client(e.serve(learner))
		err := c.Promote(e.within(2*time.Second), 4)
		require.ErrorContains(t, err, "N4 requests no vote: it lags; no response in time")
		require.ErrorIs(t, err, member.ErrUnknown)
		require.ErrorIs(t, err, context.DeadlineExceeded)

		require.NotContains(t, c.Promote(e.within(probeInterval), 4).Error(), "it lags", "the status is old")
		require.Zero(t, c.state().evidence.statusSince(5, time.Time{}), "the status is another node's")
		require.NoError(t, c.Promote(t.Context(), 4))
	})
}

func TestClientStaysOnlyWithANodeThatWorks(t *testing.T) {
	const delay, never = 8 * time.Second, 0
	for name, test := range map[string]struct {
		first, second func(*member.Status, time.Duration)
		leavesAfter   time.Duration
	}{
		"overloaded":  {serving, serving, never},
		"all stalled": {stalled, stalled, never},
		"slow query":  {func(s *member.Status, d time.Duration) { s.Stalled, s.Applying = d, d }, serving, never},
		"one stalled": {stalled, serving, 1500 * time.Millisecond},
		"stuck before": {func(s *member.Status, _ time.Duration) { s.Stalled, s.Applying = time.Hour, time.Hour },
			serving, time.Second},
		"cut off":      {func(s *member.Status, d time.Duration) { s.Stalled, s.Leader = d, 0 }, stalled, time.Second},
		"lost request": {func(*member.Status, time.Duration) {}, serving, time.Second},
		"falls silent": {func(s *member.Status, d time.Duration) {
			if serving(s, d); d > 3*time.Second {
				time.Sleep(delay)
			}
		}, serving, 4 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withEnv(t, func(t *testing.T, e *env) {
				first, second := newBusy(delay, test.first), newBusy(0, test.second)
				_, err := e.client(e.serve(first), e.serve(second)).Read(t.Context(), "")
				require.NoError(t, err)

				assert.EqualValues(t, 1, first.calls.Load())
				assert.Zero(t, first.pending.Load())
				if test.leavesAfter == never {
					assert.Zero(t, second.calls.Load())
				} else {
					assert.Equal(t, test.leavesAfter+retryDelay, time.Since(first.start))
				}
			})
		})
	}
}

func TestWaitingCallsShareTheirProbes(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newBusy(5*time.Second, serving)
		c := e.client(e.serve(m))
		var wg sync.WaitGroup
		for range 50 {
			wg.Go(func() { assert.NoError(t, c.Remove(t.Context(), 2)) })
			time.Sleep(7 * time.Millisecond)
		}
		m.probes.Store(0) // No probe is due yet, but the handler has read its names from the status.
		wg.Wait()
		assert.EqualValues(t, 50, m.calls.Load())
		probing := time.Since(m.start) - initialAttemptTimeout/2
		assert.LessOrEqual(t, int(m.probes.Load()), 1+int(probing/probeInterval))
	})
}

func TestResponsesToLikeRequestsShowThatANodeWorks(t *testing.T) {
	for staleness, stays := range map[time.Duration]bool{0: true, time.Minute: false} {
		withEnv(t, func(t *testing.T, e *env) {
			first, second := newBusy(3*time.Second, stalled), newBusy(0, serving)
			c := e.client(e.serve(first), e.serve(second))
			go c.Read(t.Context(), "patient")
			go c.Read(e.within(2*time.Second), "impatient")
			for range 40 {
				time.Sleep(90 * time.Millisecond)
				_, err := c.ReadWithin(t.Context(), "quick", staleness)
				require.NoError(t, err)
			}
			assert.Equal(t, stays, second.calls.Load() == 0)
			assert.Equal(t, stays, c.state().current.Load() == 0)
		})
	}
}

func TestDownloadWithOneConnectionIsNotRepeated(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		e.http.Transport.(*http.Transport).MaxConnsPerHost = 1
		m := newBusy(5*time.Second, serving)
		_, err := e.client(e.silentURL(), e.serve(m)).Snapshot(t.Context())
		require.NoError(t, err)
		assert.EqualValues(t, 1, m.calls.Load())
		assert.Equal(t, downloadIdleTimeout+retryDelay+m.delay, time.Since(m.start))
	})
}

func TestHangUpCancelsTheCallOfEveryRoute(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newBusy(time.Hour, serving)
		server := e.open(Options{Machine: "bank"}, m)
		bodies := map[string]map[string]any{
			"/transfers": {"from": "a", "to": "b", "amount": 1},
			"/deposits":  {"account": "a", "amount": 1, "signature": strings.Fields(bank.Deposit(teller, "a", 1))[3]},
		}
		for _, route := range server.handler.routes() {
			if route.access == publicAccess || route.pattern == "GET /status" {
				continue
			}
			pattern := strings.NewReplacer("{member}", "N1", "{account}", "a").Replace(route.pattern)
			method, path, _ := strings.Cut(pattern, " ")
			body := bodies[path]
			if body == nil {
				body = map[string]any{}
			}

			err := e.client().Send(e.within(time.Second), "http://"+server.Addr().String(), method, path, "", body, nil)
			require.ErrorIs(t, err, context.DeadlineExceeded, path)
			synctest.Wait()
			require.Zero(t, m.pending.Load(), path)
		}
	})
}

func TestClientBacksOffFromOverloadedServers(t *testing.T) {
	for _, refusal := range []error{errOverloaded, member.ErrBusy} {
		withEnv(t, func(t *testing.T, e *env) {
			var requests atomic.Int32
			url := e.serveFunc(func(w http.ResponseWriter, _ *http.Request) {
				requests.Add(1)
				new(handler).writeError(w, refusal)
			})
			_, err := e.client(url).Read(e.within(10*time.Second), "")
			assert.ErrorContains(t, err, refusal.Error())
			assert.InDelta(t, 18, requests.Load(), 7)
		})
	}
}

func TestEndpointWithoutASchemeIsRefusedAtOnce(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		for _, endpoint := range []string{"127.0.0.1:1", "localhost:1", "localhost", ""} {
			start := time.Now()
			_, err := e.client(endpoint).Execute(e.within(time.Minute), "a")
			assert.ErrorContains(t, err, "http:// or https://")
			assert.NotErrorIs(t, err, member.ErrUnknown)
			err = e.client().Send(t.Context(), endpoint, "GET", "/status", "", nil, nil)
			assert.ErrorContains(t, err, "has no scheme")
			assert.Zero(t, time.Since(start))
		}
	})
}

func TestClientPassesOverAnEndpointWithoutAScheme(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		_, err := e.client("localhost:1", e.serve(newBusy(0, serving))).Execute(e.within(time.Minute), "a")
		assert.NoError(t, err)
	})
}

// Callers offer twice what the client's sessions can carry, and every twentieth has no deadline.
func TestOverloadedClientKeepsItsGoodput(t *testing.T) {
	t.Run("deadlines", func(t *testing.T) { checkGoodput(t, (*env).within) })
	t.Run("hang-ups", func(t *testing.T) {
		checkGoodput(t, func(e *env, d time.Duration) context.Context {
			ctx, cancel := context.WithCancel(e.t.Context())
			time.AfterFunc(d, cancel)
			return ctx
		})
	})
}

func checkGoodput(t *testing.T, endAfter func(*env, time.Duration) context.Context) {
	withEnv(t, func(t *testing.T, e *env) {
		const sessions, delay, calls = 2, 100 * time.Millisecond, 400
		c := e.client(e.serve(newBusy(delay, serving)))
		c.state().commands.free = sessions
		var served atomic.Int32
		var wg sync.WaitGroup
		for i := range calls {
			ctx, patient := t.Context(), i%20 == 0
			if !patient {
				ctx = endAfter(e, time.Second)
			}
			wg.Go(func() {
				start := time.Now()
				if _, err := c.Execute(ctx, ""); err == nil {
					served.Add(1)
				}
				assert.Less(t, time.Since(start), 3*time.Second)
			})
			time.Sleep(delay / sessions / 2)
		}
		wg.Wait()
		assert.Greater(t, int(served.Load()), calls/2*9/10)
	})
}
