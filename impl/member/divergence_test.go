package member

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/divergence"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// upperLedger and upperTape belong to a binary that applies commands differently.
type (
	upperLedger struct{ ledger }
	upperTape   struct{ tape }
)

func newUpperLedger() paxos.StateMachine { return new(upperLedger) }

func (l *upperLedger) Apply(input string) string { return l.ledger.Apply(strings.ToUpper(input)) }
func (u *upperTape) Apply(input string) string   { return u.tape.Apply(strings.ToUpper(input)) }

func (c *cluster) invoke(a paxos.NodeID, input string) string {
	c.t.Helper()
	output, err := c.nodes[a].Invoke(await.Context(c.t), input)
	require.NoError(c.t, err)
	return output
}

func (c *cluster) awaitDiffer(want ...paxos.NodeID) {
	c.t.Helper()
	for a := range c.nodes {
		c.await(a, "the divergent members", func(s Status) bool {
			return s.Compared > 0 && slices.Equal(s.Differ, want)
		})
	}
}

func TestAllMembersReportTheDivergentOne(t *testing.T) {
	for name, machines := range map[string][2]func() paxos.StateMachine{
		"snapshot": {newLedger, newUpperLedger},
		"fork":     {newTape, func() paxos.StateMachine { return &upperTape{} }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3, func(o *Options) {
					if o.Machine = machines[0]; o.Self == 2 {
						o.Machine = machines[1]
					}
				})
				c.joined()
				time.Sleep(5 * time.Second)
				c.invoke(1, "ANNE")
				time.Sleep(DefaultCompareEvery)
				c.awaitDiffer()
				c.invoke(1, "anne")
				time.Sleep(DefaultCompareEvery)
				c.awaitDiffer(2)
			})
		})
	}
}

// flakyCluster starts a cluster that N2 leads, and in which Apply("flaky") panics at N2 only, until
// it is repaired.
func flakyCluster(t *testing.T, options func(*Options)) (c *cluster, repair func()) {
	var repaired atomic.Bool
	c = newCluster(t, 3, func(o *Options) {
		options(o)
		withHook(func(self paxos.NodeID, method, input string) error {
			if self == 2 && method == "Apply" && input == "flaky" && !repaired.Load() {
				panic("input/output error")
			}
			return nil
		})(o)
	})
	c.joined()
	time.Sleep(5 * time.Second)
	require.NoError(t, c.nodes[2].TransferLeadership(await.Context(t), 2))
	return c, func() { repaired.Store(true) }
}

func TestDivergentMemberIsQuarantined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, repair := flakyCluster(t, small)
		_, _ = c.nodes[1].Invoke(await.Context(t), "flaky")
		start := time.Now()
		c.awaitDiffer(2)
		require.Less(t, time.Since(start), time.Second, "a panic starts a comparison")
		for range 2 {
			m := c.nodes[2]
			_, err := m.Invoke(await.Context(t), "anne")
			require.ErrorIs(t, err, ErrDiffers)
			require.NotErrorIs(t, err, ErrUnknown)
			_, err = m.ReadWithin(await.Context(t), "flaky", time.Hour)
			require.ErrorIs(t, err, ErrDiffers)
			_, err = m.Snapshot(await.Context(t))
			require.ErrorIs(t, err, ErrDiffers)
			for range 50 {
				c.invoke(1, "anne")
				time.Sleep(50 * time.Millisecond)
			}
			require.NotEqual(t, paxos.NodeID(2), c.leader())
			c.kill(2)
			saved, err := divergence.ReadQuarantineState(c.disks[2], m.Status().Disk)
			require.NoError(t, err)
			require.True(t, saved.Quarantined)
			c.start(2)
		}

		// Only N2 could give N3 a snapshot. Then N1 needs the vote of N2 to admit the new N3.
		c.kill(1)
		c.wipe(3)
		c.start(3)
		time.Sleep(10 * time.Second)
		require.False(t, c.nodes[3].Status().Joined)
		c.start(1)
		c.await(3, "a vote", func(s Status) bool { return s.Votes })
		repair() // a snapshot of N1 may have lifted the quarantine, and N2 may lead again
		require.Equal(t, "2", c.invoke(3, "flaky"))

		c.wipe(2)
		c.joined()
		c.awaitDiffer()
		c.finish()
	})
}

// Without a checkpoint of the wrong state, a restart applies the command again.
func TestQuarantineIsLiftedWhenTheStateMatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, repair := flakyCluster(t, func(*Options) {})
		c.kill(3) // there is no majority of equal states, but the panic shows who is wrong
		_, _ = c.nodes[1].Invoke(await.Context(t), "flaky")
		time.Sleep(DefaultCompareEvery / 2)
		c.awaitDiffer(2)
		require.True(t, c.nodes[2].Status().Quarantined)
		repair()
		c.kill(2)
		c.start(2)
		c.awaitDiffer()
		require.Equal(t, "2", c.invoke(2, "flaky"))
	})
}

func TestRestartedMemberIsComparedInAnIdleCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.joined()
		time.Sleep(5 * time.Second)
		c.invoke(1, "anne")
		time.Sleep(DefaultCompareEvery + time.Second)
		c.kill(3)
		c.options = func(o *Options) { o.Machine = newUpperLedger }
		c.start(3)
		c.awaitDiffer(3)
	})
}

// No comparison has confirmed any state yet, and N3 is down.
func TestBootstrappingMemberIsAWitnessOfAPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, withHook(func(self paxos.NodeID, method, _ string) error {
			if self == 2 && method == "Apply" {
				panic("input/output error")
			}
			return nil
		}))
		c.start(1)
		c.start(2)
		_, _ = c.nodes[1].Invoke(await.Context(t), "anne")
		time.Sleep(DefaultCompareEvery / 2)
		c.awaitDiffer(2)
	})
}

// shared is a buffer for several goroutines.
type shared struct {
	mu sync.Mutex
	bytes.Buffer
}

func (s *shared) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Buffer.Write(b)
}

func (s *shared) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Buffer.String()
}

func TestRepeatedPanicIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log shared
		c := newCluster(t, 1, func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) })
		m := c.start(1)
		for range 3 {
			_, err := m.Invoke(await.Context(t), "panic")
			require.ErrorIs(t, err, ErrPanicked)
			require.ErrorIs(t, err, ErrUnknown, "a part of the state may have changed")
		}
		assert.Equal(t, uint64(3), m.Status().Panics)
		require.NoError(t, m.Close())
		assert.Equal(t, 1, strings.Count(log.String(), "the state machine panicked"))
		assert.Contains(t, log.String(), "(*Ledger).Apply", "the stack says where")
	})
}

func TestSoleMemberLiftsItsQuarantine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		c.start(1)
		c.invoke(1, "anne")
		c.kill(1)
		_, err := c.disks[1].Memory.Create(divergence.QuarantineStateFile) // An empty file counts as a quarantine.
		require.NoError(t, err)
		c.start(1)
		c.await(1, "the end of the quarantine", func(s Status) bool { return s.Compared > 0 && !s.Quarantined })
		require.Equal(t, "2", c.invoke(1, "anne"))
	})
}
