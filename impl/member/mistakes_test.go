package member

import (
	"context"
	"encoding/gob"
	"encoding/json"
	"io"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// Each test in this file runs an application that makes a natural mistake. The mistake must either
// do no harm, or be reported with its cause.

// A sharedState is an application's own state, which it reads directly. It counts the commands of
// each client, like a ledger, and "drop NAME" deletes a count.
type sharedState struct {
	mu       sync.Mutex
	counts   map[string]int
	padding  int // bytes at the end of each snapshot
	restores int
	mistake  string
}

func newStore() *sharedState { return &sharedState{counts: map[string]int{}} }

func (s *sharedState) Apply(input string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if name, ok := strings.CutPrefix(input, "drop "); ok {
		delete(s.counts, name)
		return ""
	}
	s.counts[input]++
	return strconv.Itoa(s.counts[input])
}

func (s *sharedState) Snapshot() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var b strings.Builder
	if s.mistake == "gob" {
		_ = gob.NewEncoder(&b).Encode(s.counts)
	} else {
		_ = json.NewEncoder(&b).Encode(s.counts)
	}
	return b.String() + strings.Repeat(" ", s.padding)
}

func (s *sharedState) Restore(snapshot string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.restores++
	if s.mistake != "Restore merges" {
		s.counts = map[string]int{}
	}
	switch s.mistake {
	case "gob":
		return gob.NewDecoder(strings.NewReader(snapshot)).Decode(&s.counts)
	case "Restore forgets":
		return nil
	}
	return json.Unmarshal([]byte(snapshot), &s.counts)
}

func (s *sharedState) count(name string) (count, restores int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts[name], s.restores
}

// withStores gives each member one store for all its instances, which wrap makes of it.
func withStores(stores map[paxos.NodeID]*sharedState, log io.Writer,
	wrap func(*sharedState) paxos.StateMachine) func(*Options) {
	return func(o *Options) {
		small(o)
		s := stores[o.Self]
		o.Machine = func() paxos.StateMachine { return wrap(s) }
		o.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}
}

func threeStores(padding int, mistake string) map[paxos.NodeID]*sharedState {
	stores := map[paxos.NodeID]*sharedState{}
	for a := range paxos.NodeID(3) {
		stores[a+1] = &sharedState{counts: map[string]int{}, padding: padding, mistake: mistake}
	}
	return stores
}

func itself(s *sharedState) paxos.StateMachine  { return s }
func wrapped(s *sharedState) paxos.StateMachine { return &struct{ *sharedState }{s} }

// forceSnapshot makes N3 miss so many commands that it needs a snapshot.
func forceSnapshot(t *testing.T, c *cluster, s *sharedState, meanwhile func()) {
	_, before := s.count("")
	c.set(c.cut, 3, true)
	meanwhile()
	for range 40 {
		_, err := c.nodes[1].Invoke(t.Context(), "drop "+strings.Repeat("x", 1000))
		require.NoError(t, err)
		time.Sleep(50 * time.Millisecond)
	}
	c.set(c.cut, 3, false)
	await.Until(t, "a snapshot at N3", func() bool {
		_, restores := s.count("")
		return restores > before
	})
}

func TestInstancesMayShareTheirState(t *testing.T) {
	for name, wrap := range map[string]func(*sharedState) paxos.StateMachine{"itself": itself, "wrapped": wrapped} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stores := threeStores(1<<20, "")
				c := newCluster(t, 3, withStores(stores, io.Discard, wrap))
				c.joined()
				_, restoresAtStart := stores[1].count("")

				forceSnapshot(t, c, stores[3], func() {
					require.NoError(t, c.load(2, 20, nil))
				})
				require.NoError(t, c.load(2, 20, nil))
				c.finish()

				require.Greater(t, c.nodes[1].Status().Checkpoint, paxos.Slot(20))
				_, restores := stores[1].count("")
				require.Equal(t, restoresAtStart, restores, "a checkpoint must not rewind the state")
			})
		})
	}
}

type closingStore struct{ *sharedState }

func (*closingStore) Close() error { return nil }

func TestStartRejectsAnInstanceThatItHasClosed(t *testing.T) {
	only := &closingStore{newStore()}
	c := newCluster(t, 1, func(o *Options) { o.Machine = func() paxos.StateMachine { return only } })
	_, err := Start(c.optionsOf(1))
	require.ErrorContains(t, err, "Options.Machine returned an instance that the member has closed: open a new one")
}

func TestBarrierWaitsForTheLocalState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stores := threeStores(0, "")
		c := newCluster(t, 3, withStores(stores, io.Discard, itself))
		c.joined()
		c.slowDown(3, 20*time.Millisecond, 1<<30)

		stale := 0
		for i := 1; i <= 10; i++ {
			_, err := c.nodes[1].Invoke(t.Context(), "a")
			require.NoError(t, err)
			if count, _ := stores[3].count("a"); count < i {
				stale++
			}
			require.NoError(t, c.nodes[3].Barrier(t.Context()))
			count, _ := stores[3].count("a")
			require.Equal(t, i, count)
		}
		require.NotZero(t, stale, "without the barrier, reads are stale")
		require.Zero(t, c.nodes[3].Status().Reads)

		c.set(c.cut, 3, true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, c.nodes[3].Barrier(ctx), context.DeadlineExceeded)
	})
}

func TestSnapshotInRandomOrderIsReportedInTheFirstCommands(t *testing.T) {
	for mistake, reported := range map[string]bool{"": false, "gob": true} {
		synctest.Test(t, func(t *testing.T) {
			var log shared
			c := newCluster(t, 1, withStores(threeStores(0, mistake), &log, itself))
			m := c.start(1)
			for i := range 16 {
				_, err := m.Invoke(t.Context(), strconv.Itoa(i))
				require.NoError(t, err)
			}
			require.NoError(t, m.Close())
			require.Equal(t, reported, strings.Contains(log.String(), "encoding/gob"), log.String())
		})
	}
}

func TestRestoreThatDoesNotReplaceTheStateIsReported(t *testing.T) {
	for mistake, reported := range map[string]bool{"": false, "Restore merges": true, "Restore forgets": true} {
		synctest.Test(t, func(t *testing.T) {
			var log shared
			stores := threeStores(0, mistake)
			c := newCluster(t, 3, withStores(stores, &log, itself))
			c.joined()
			for _, input := range []string{"kept", "dropped"} {
				_, err := c.nodes[1].Invoke(t.Context(), input)
				require.NoError(t, err)
			}
			require.NoError(t, c.nodes[3].Barrier(t.Context()))

			forceSnapshot(t, c, stores[3], func() {
				_, err := c.nodes[1].Invoke(t.Context(), "drop dropped")
				require.NoError(t, err)
			})
			time.Sleep(10 * time.Second)
			require.Equal(t, reported, strings.Contains(log.String(), "Restore must discard the old state"), mistake)
			require.Equal(t, reported, strings.Contains(log.String(), "Restore keeps old entries"), mistake)
		})
	}
}

// A greedyReader changes its state in Read.
type greedyReader struct{ *sharedState }

func (r greedyReader) Read(query string) string { return r.Apply(query) }

func TestStateThatChangesOutsideApplyIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log shared
		wrap := func(s *sharedState) paxos.StateMachine { return greedyReader{s} }
		c := newCluster(t, 3, withStores(threeStores(0, ""), &log, wrap))
		c.joined()
		_, err := c.nodes[3].Read(t.Context(), "a")
		require.NoError(t, err)
		_, err = c.nodes[1].Invoke(t.Context(), "b")
		require.NoError(t, err)

		time.Sleep(2 * DefaultCompareEvery)
		require.True(t, c.nodes[3].Status().Quarantined)
		require.Contains(t, log.String(), "Read or the application changes the state")
	})
}

// A waitingStore calls wait in Apply or in Fork.
type waitingStore struct {
	*sharedState
	wait func(method string)
}

func (s waitingStore) Apply(input string) string {
	s.wait("Apply")
	return s.sharedState.Apply(input)
}

func (s waitingStore) Fork() func() string {
	s.wait("Fork")
	snapshot := s.Snapshot()
	return func() string { return snapshot }
}

func TestBlockedStateMachineIsReported(t *testing.T) {
	for _, c := range []struct {
		method string
		blocks time.Duration
		closes bool
		want   []string
	}{
		{"Apply", time.Millisecond, false, nil},
		{"Apply", time.Minute, false, []string{"has not returned", "waitingStore.Apply"}},
		{"Apply", time.Minute, true, []string{"has not returned", "waitingStore.Apply"}},
		{"Fork", time.Minute, false, []string{"the event loop is blocked", "waitingStore.Fork"}},
		{"Fork", DefaultLeaderTimeout, false, []string{"View, Stream or Fork is slow"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log shared
			var armed atomic.Bool
			wait := func(method string) {
				if method == c.method && armed.Swap(false) {
					time.Sleep(c.blocks)
				}
			}
			wrap := func(s *sharedState) paxos.StateMachine { return waitingStore{s, wait} }
			m := newCluster(t, 1, withStores(threeStores(0, ""), &log, wrap)).start(1)
			_, err := m.Invoke(t.Context(), "a")
			require.NoError(t, err)

			armed.Store(true)
			var calls sync.WaitGroup
			defer calls.Wait()
			calls.Go(func() { _, _ = m.Invoke(t.Context(), strings.Repeat("x", 10_000)) })
			if c.closes {
				time.Sleep(100 * time.Millisecond)
				calls.Go(func() { _ = m.Close() })
			}

			time.Sleep(5 * time.Second)
			if c.want == nil {
				require.NotRegexp(t, "has not returned|is blocked|is slow", log.String())
			}
			for _, text := range c.want {
				require.Contains(t, log.String(), text, "%+v", c)
			}
			time.Sleep(c.blocks)
		})
	}
}

// An application of hashicorp/raft asks for a bootstrap at each start, and expects it to be
// ignored.
func TestBootstrapIsIgnoredAtTheRestartOfALaterMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bootstraps := false
		c := newCluster(t, 1, func(o *Options) {
			if bootstraps {
				o.Bootstrap, o.Join = true, false
			}
		})
		c.addrs[2] = "in memory 2"

		bootstraps = true
		_, err := Start(c.optionsOf(2))
		require.ErrorContains(t, err, "N2 cannot bootstrap the cluster: it is not among the initial members")
		names, err := c.disks[2].List()
		require.NoError(t, err)
		require.Empty(t, names)

		bootstraps = false
		c.joined()
		c.kill(2)
		bootstraps = true
		_, err = c.start(2).Invoke(t.Context(), "a")
		require.NoError(t, err)
	})
}

func TestBootstrapDoesNotDropABackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, func(o *Options) {
			withStores(threeStores(0, ""), io.Discard, itself)(o)
			o.Bootstrap, o.Join, o.Restore = false, true, `{"a":1}`
		})
		m := c.start(1)
		require.ErrorContains(t, m.Bootstrap(t.Context()), "start this node with Options.Bootstrap instead of Join")
		require.Zero(t, m.Status().Slot)
	})
}

// A liveFork's fork points to the state that Apply changes, and is written a little later.
type liveFork struct {
	*sharedState
	delay time.Duration
}

func (f liveFork) Fork() func() string {
	return func() string {
		time.Sleep(f.delay)
		return f.Snapshot()
	}
}

func TestForkThatIsNotFrozenIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log shared
		stores := threeStores(0, "")
		wrap := func(s *sharedState) paxos.StateMachine {
			if s == stores[3] {
				return liveFork{s, 100 * time.Millisecond}
			}
			return liveFork{s, 0}
		}
		c := newCluster(t, 3, func(o *Options) {
			withStores(stores, &log, wrap)(o)
			o.CompareEvery = time.Second
		})
		c.joined()

		for range 100 {
			_, err := c.nodes[1].Invoke(t.Context(), "a")
			if err != nil {
				require.ErrorIs(t, err, ErrDiffers)
			}
			time.Sleep(50 * time.Millisecond)
		}
		require.Contains(t, log.String(), "a fork or a view sees later commands")
	})
}
