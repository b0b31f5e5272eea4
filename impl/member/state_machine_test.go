package member

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// hookedLedger is a ledger that reports each call first.
type hookedLedger struct {
	paxos.StateMachine
	hook func(method, input string) error
}

// withHook gives each member a hookedLedger.
func withHook(hook func(self paxos.NodeID, method, input string) error) func(*Options) {
	return func(o *Options) {
		self := o.Self
		o.Machine = func() paxos.StateMachine {
			l := &hookedLedger{newLedger(), func(method, input string) error { return hook(self, method, input) }}
			_ = l.hook("New", "")
			return l
		}
	}
}

func (l *hookedLedger) Apply(input string) string {
	if err := l.hook("Apply", input); err != nil {
		Halt(err)
	}
	return l.StateMachine.Apply(input)
}

func (l *hookedLedger) Read(query string) string {
	_ = l.hook("Read", query)
	return l.StateMachine.(paxos.Reader).Read(query)
}

func (l *hookedLedger) Restore(snapshot string) error {
	return errors.Join(l.hook("Restore", snapshot), l.StateMachine.Restore(snapshot))
}

func (l *hookedLedger) Close() error { return l.hook("Close", "") }

func TestSlowStateMachineCausesNoElection(t *testing.T) {
	for _, test := range []struct {
		method  string
		takes   time.Duration
		clients int
	}{
		{"Apply", time.Millisecond, 256}, {"Apply", 300 * time.Millisecond, 1}, {"Apply", 3 * time.Second, 1},
		{"Read", time.Millisecond, 256}, {"Read", 300 * time.Millisecond, 3}, {"Read", 3 * time.Second, 3},
	} {
		t.Run(fmt.Sprint(test.method, test.takes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3, withHook(func(_ paxos.NodeID, method, input string) error {
					if method == test.method && input == "slow" {
						time.Sleep(test.takes)
					}
					return nil
				}))
				c.joined()
				time.Sleep(time.Second)
				before := c.nodes[c.leader()].Status()
				duration := min(time.Minute, 5000*test.takes)
				ctx, cancel := context.WithTimeout(t.Context(), duration)
				defer cancel()
				var clients sync.WaitGroup
				var responses atomic.Int64
				possible := float64(duration / test.takes)
				if test.method == "Read" {
					possible *= 3 // each member serves its own clients
				}
				for i := range test.clients {
					m := c.nodes[paxos.NodeID(1+(i+int(before.Self))%3)]
					request := m.Invoke
					if test.method == "Read" {
						request = m.Read
					}
					clients.Go(func() {
						for ctx.Err() == nil {
							if _, err := request(ctx, "slow"); err == nil {
								responses.Add(1)
							}
						}
					})
				}
				clients.Wait()
				t.Logf("%d of %.0f possible responses", responses.Load(), possible)
				assert.GreaterOrEqual(t, float64(responses.Load()), 0.9*possible)
				for _, m := range c.nodes {
					s := m.Status()
					assert.Equal(t, before.Ballot, s.Ballot)
					if test.takes > DefaultLeaderTimeout {
						assert.NotZero(t, s.SlowCalls)
					}
				}
			})
		})
	}
}

// With N3 down, each decision needs the vote of a member whose state machine is blocked.
func TestMemberVotesWhileItsStateMachineIsBlocked(t *testing.T) {
	for _, blocked := range []string{"Apply", "Read", "Restore"} {
		t.Run(blocked, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var armed atomic.Bool
				entered, release := make(chan struct{}), make(chan struct{})
				c := newCluster(t, 3, func(o *Options) {
					small(o)
					withHook(func(self paxos.NodeID, method, _ string) error {
						if self == 2 && method == blocked && armed.Swap(false) {
							close(entered)
							<-release
						}
						return nil
					})(o)
				})
				c.joined()
				m := c.nodes[1]
				require.NoError(t, m.TransferLeadership(await.Context(t), 1))
				invoke := func(times int) {
					for range times {
						_, err := m.Invoke(await.Context(t), "anne "+strings.Repeat("x", 100))
						require.NoError(t, err)
						time.Sleep(50 * time.Millisecond)
					}
				}
				if blocked == "Restore" {
					c.kill(2)
					invoke(100)
					c.start(2)
				}
				armed.Store(true)
				go func() { _, _ = c.nodes[2].Read(t.Context(), "anne") }()
				invoke(1)
				select {
				case <-entered:
				case <-await.Context(t).Done():
					t.Fatalf("N2 has not called %s", blocked)
				}
				c.kill(3)
				ballot := m.Status().Ballot
				invoke(40)
				assert.Equal(t, ballot, m.Status().Ballot)
				assert.Greater(t, c.nodes[2].Status().Applying, time.Second)
				close(release)
				c.start(3)
				c.finish()
			})
		})
	}
}

func TestHaltStopsOnlyThisMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failed atomic.Bool
		c := newCluster(t, 3, withHook(func(self paxos.NodeID, method, _ string) error {
			if self == 2 && method == "Apply" && !failed.Swap(true) {
				return io.ErrShortWrite
			}
			return nil
		}))
		c.joined()
		c.invoke(1, "anne")
		<-c.nodes[2].Done()
		require.ErrorIs(t, c.nodes[2].Err(), io.ErrShortWrite)
		c.kill(2)
		output, err := c.start(2).Read(await.Context(t), "anne")
		require.NoError(t, err)
		require.Equal(t, "1", output)
		c.finish()
	})
}

func TestRestoreErrorReachesTheCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var broken atomic.Bool
		c := newCluster(t, 3, withHook(func(_ paxos.NodeID, method, _ string) error {
			if method == "Restore" && broken.Load() {
				return io.ErrNoProgress
			}
			return nil
		}))
		c.joined()
		c.kill(3)
		broken.Store(true)
		_, err := Start(c.optionsOf(3))
		require.ErrorIs(t, err, io.ErrNoProgress, "its own checkpoint")
		delete(c.disks, 3)
		m := c.start(3)
		<-m.Done()
		require.ErrorIs(t, m.Err(), io.ErrNoProgress, "a peer's snapshot")
	})
}

// An instance may own a resource: at most one is open, except while a snapshot replaces the state.
func TestEveryInstanceIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var open, peak, installs atomic.Int64
		var running atomic.Bool
		c := newCluster(t, 3, func(o *Options) {
			small(o)
			withHook(func(self paxos.NodeID, method, _ string) error {
				if self == 3 && method == "New" && running.Load() {
					installs.Add(1)
				}
				if self != 2 {
					peak.Store(max(peak.Load(), open.Add(map[string]int64{"New": 1, "Close": -1}[method])))
				}
				return nil
			})(o)
		})
		c.start(1)
		require.EqualValues(t, 1, peak.Load())
		c.joined()
		c.kill(3)
		require.NoError(t, c.load(4, 200, func() { time.Sleep(3 * time.Second) }))
		require.EqualValues(t, 2, peak.Load(), "one each for N1 and N3")
		c.set(c.cut, 3, true)
		c.start(3)
		running.Store(true)
		c.set(c.cut, 3, false)
		c.finish()
		require.NotZero(t, installs.Load(), "N3 has installed a snapshot")
		require.EqualValues(t, 2, peak.Load(), "it has closed its instance before it created the next")
		require.Zero(t, open.Load())
	})
}

func TestReadPanicIsLoggedAndCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log shared
		c := newCluster(t, 1, func(o *Options) {
			o.Log = slog.New(slog.NewTextHandler(&log, nil))
			withHook(func(_ paxos.NodeID, method, _ string) error {
				if method == "Read" {
					panic("a bug in Read")
				}
				return nil
			})(o)
		})
		m := c.start(1)
		_, err := m.Read(await.Context(t), "anne")
		require.ErrorIs(t, err, ErrPanicked)
		require.NoError(t, m.Close())
		require.EqualValues(t, 1, m.Status().Panics)
		require.Contains(t, log.String(), "(*hookedLedger).Read")
	})
}
