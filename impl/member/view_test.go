package member

import (
	"context"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// databaseStats are shared by all instances of a database.
type databaseStats struct {
	open     atomic.Int32 // instances
	viewTime atomic.Int64 // how long it takes to open a view
	passTime atomic.Int64 // how long a pass takes
	reading  atomic.Int64 // how long all passes have taken
}

// A database is a batch.Viewer that checks the contract of its views.
type database struct {
	paxos.StateMachine
	*databaseStats
	t     *testing.T
	views atomic.Int32
}

func (s *databaseStats) newDatabase(t *testing.T) *database {
	s.open.Add(1)
	return &database{StateMachine: newLedger(), databaseStats: s, t: t}
}

func (d *database) View() (batch.View, error) {
	d.views.Add(1)
	time.Sleep(time.Duration(d.viewTime.Load()))
	return &transaction{database: d, state: d.Snapshot()}, nil
}

func (d *database) RestoreFrom(r io.Reader) error { return batch.RestoreFrom(d.StateMachine, r) }

func (d *database) Close() error {
	assert.Zero(d.t, d.views.Load(), "open views of a closed state machine")
	d.open.Add(-1)
	return nil
}

type transaction struct {
	*database
	state    string
	unusable atomic.Bool
}

func (x *transaction) WriteSnapshot(w io.Writer) error {
	assert.False(x.t, x.unusable.Swap(true), "the view is closed or in use")
	defer x.unusable.Store(false)
	const steps = 100
	step := x.passTime.Load() / steps
	for range steps {
		time.Sleep(time.Duration(step))
		x.reading.Add(step)
		if _, err := w.Write(nil); err != nil {
			return err
		}
	}
	_, err := io.WriteString(w, x.state)
	return err
}

func (x *transaction) Close() error {
	assert.False(x.t, x.unusable.Swap(true), "the view is closed or in use")
	x.views.Add(-1)
	return nil
}

// A streamedDatabase is a batch.Streamer whose transaction ends when its function first runs.
type streamedDatabase struct {
	paxos.StateMachine
	d *database
}

func (s streamedDatabase) Close() error                  { return s.d.Close() }
func (s streamedDatabase) RestoreFrom(r io.Reader) error { return s.d.RestoreFrom(r) }

func (s streamedDatabase) Stream() func(io.Writer) error {
	v, _ := s.d.View()
	end := sync.OnceFunc(func() { s.d.views.Add(-1) })
	return func(w io.Writer) error {
		defer end()
		return v.WriteSnapshot(w)
	}
}

func TestViewsAreClosedOnceAndBeforeTheirStateMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stats databaseStats
		c := ledBy(t, 1, func(o *Options) {
			o.Machine = func() paxos.StateMachine { return stats.newDatabase(t) }
			o.CheckpointBytes, o.Window, o.CompareEvery = 1, 1, time.Second
		})
		stats.passTime.Store(int64(200 * time.Millisecond))

		var calls sync.WaitGroup
		random := rand.New(rand.NewPCG(1, 2))
		for range 200 {
			id := paxos.NodeID(1 + random.IntN(3))
			m, ctx := c.nodes[id], withinTimeouts(t, time.Duration(1+random.IntN(10)))
			calls.Go(func() { _, _ = m.Invoke(ctx, "anne") })
			switch random.IntN(8) {
			case 0:
				c.kill(id)
				c.start(id)
			case 1:
				c.set(c.cut, 3, random.IntN(2) == 0) // it then installs a snapshot
			case 2, 3:
				calls.Go(func() { _ = m.Backup(ctx, io.Discard) })
			case 4, 5:
				calls.Go(func() {
					if write, err := m.Stream(context.Background()); err == nil {
						calls.Go(func() { _ = write(io.Discard) })
						_ = write(io.Discard)
					}
				})
			}
			time.Sleep(time.Duration(random.IntN(150)) * time.Millisecond)
		}

		for id := range c.addrs {
			c.kill(id)
		}
		require.Zero(t, stats.open.Load())
		calls.Wait()
	})
}

func TestViewIsClosedIfItsCallerHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stats databaseStats
		var d *database
		c := newCluster(t, 1, func(o *Options) {
			o.Machine = func() paxos.StateMachine { d = stats.newDatabase(t); return d }
			o.CompareEvery = -1
		})
		m := c.start(1)
		c.invoke(1, "anne")
		time.Sleep(time.Second)

		stats.viewTime.Store(int64(time.Second))
		require.ErrorIs(t, m.Backup(withinTimeouts(t, 1), io.Discard), context.DeadlineExceeded)
		require.EqualValues(t, 1, d.views.Load())
		time.Sleep(2 * time.Second)
		require.Zero(t, d.views.Load())
	})
}

// Only the function of a Streamer can release its resources, and that function may take long.
func TestStreamWhoseCallerHasLeftDelaysNoCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stats databaseStats
		var d *database
		c := newCluster(t, 1, func(o *Options) {
			o.Machine = func() paxos.StateMachine {
				d = stats.newDatabase(t)
				return streamedDatabase{d.StateMachine, d}
			}
			o.CompareEvery = -1
		})
		m := c.start(1)
		c.invoke(1, "anne")
		time.Sleep(time.Second)

		stats.viewTime.Store(int64(time.Second))
		stats.passTime.Store(int64(1000 * time.Second)) // the first write comes after 10 s
		require.ErrorIs(t, m.Backup(withinTimeouts(t, 1), io.Discard), context.DeadlineExceeded)
		time.Sleep(2 * time.Second)
		stats.viewTime.Store(0)
		_, err := m.Invoke(withinTimeouts(t, 5), "anne")
		assert.NoError(t, err)

		stats.passTime.Store(0)
		time.Sleep(10 * time.Second)
		require.Zero(t, d.views.Load())
	})
}

func TestPassesOverTheStateCanBeInterrupted(t *testing.T) {
	for _, adapt := range []func(*database) paxos.StateMachine{
		func(d *database) paxos.StateMachine { return d },
		func(d *database) paxos.StateMachine { return streamedDatabase{d, d} },
	} {
		synctest.Test(t, func(t *testing.T) {
			var stats databaseStats
			c := newCluster(t, 1, func(o *Options) {
				o.Machine = func() paxos.StateMachine { return adapt(stats.newDatabase(t)) }
			})
			m := c.start(1)
			c.invoke(1, "anne")
			state, err := m.Snapshot(t.Context())
			require.NoError(t, err)
			require.Equal(t, "anne 1\n", state)

			stats.passTime.Store(int64(100 * time.Second))
			require.ErrorIs(t, m.Backup(withinTimeouts(t, 1), io.Discard), context.DeadlineExceeded)
			_, err = m.Snapshot(withinTimeouts(t, 1))
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.EqualValues(t, 2*time.Second, stats.reading.Swap(0))

			time.Sleep(DefaultCompareEvery)
			require.NoError(t, m.Close())
			require.InDelta(t, 3*time.Second, stats.reading.Load(), float64(2*time.Second), "the comparison")
		})
	}
}

func TestComparisonsTakeATenthOfTheTimeDespiteACrashLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stats [4]databaseStats
		c := ledBy(t, 1, func(o *Options) {
			own := &stats[o.Self]
			o.Machine = func() paxos.StateMachine { return own.newDatabase(t) }
			o.CompareEvery = time.Second
		})
		time.Sleep(time.Second)
		for i := range stats {
			stats[i].passTime.Store(int64(time.Second))
		}

		start := time.Now()
		for range 20 {
			c.invoke(1, "anne")
			c.kill(2) // after a restart, it asks for a comparison
			c.start(2)
			time.Sleep(2 * time.Second)
		}
		reading := time.Duration(stats[3].reading.Load())
		const burst = 4 * time.Second
		require.LessOrEqual(t, reading, burst+time.Since(start)/10)
		require.GreaterOrEqual(t, reading, 3*time.Second)
	})
}

// Each open view keeps old pages of a database, and a server's context never ends.
func TestBackupAndSnapshotCloseTheirViews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var opened Store
		c := newStoreCluster(t, 1, func(o *Options) {
			o.CompareEvery = -1
			o.Store = func(dir string) (_ Store, err error) {
				opened, err = membertest.OpenFileStore(dir, new(ledger))
				return opened, err
			}
		})
		m := c.start(1)
		require.NoError(t, m.Backup(await.Context(t), io.Discard))
		require.NoError(t, errorOf(m.Snapshot(await.Context(t))))
		synctest.Wait()
		require.NoError(t, opened.Close(), "it only checks that no view is open")

		write, err := m.Stream(await.Context(t))
		require.NoError(t, err)
		require.NoError(t, m.Close())
		require.ErrorIs(t, write(io.Discard), ErrClosed)
	})
}
