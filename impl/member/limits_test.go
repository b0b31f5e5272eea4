package member

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/reads"
	"multipaxos/impl/internal/member/router"
	"multipaxos/impl/internal/member/stepper"
	"multipaxos/internal/testutil/await"
)

// isolated returns a member of a running cluster that has just lost its connections.
func isolated(t *testing.T, options func(*Options)) (*cluster, *Member) {
	c := newCluster(t, 3, options)
	c.joined()
	c.invoke(3, "anne")
	c.set(c.cut, 3, true)
	return c, c.nodes[3]
}

func TestPendingBytesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, m := isolated(t, nil)
		large := strings.Repeat("x", MaxCommand)
		for _, request := range []func(context.Context, string) (string, error){m.Read, m.Invoke, m.Read} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			var clients sync.WaitGroup
			var accepted atomic.Int64
			for range 100 {
				clients.Go(func() {
					if _, err := request(ctx, large); !errors.Is(err, ErrBusy) {
						accepted.Add(1)
					} else {
						assert.NotErrorIs(t, err, ErrUnknown)
					}
				})
				synctest.Wait()
			}
			clients.Wait()
			cancel()
			assert.InDelta(t, base.DefaultLimits.Queue.Bytes/MaxCommand, accepted.Load(), 1)
		}
	})
}

func TestCanceledRequestsAreReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := isolated(t, nil)
		for range 500 {
			for _, request := range []func(context.Context, string) (string, error){m.Read, m.Invoke} {
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Millisecond)
				_, err := request(ctx, "ben")
				cancel()
				require.ErrorIs(t, err, context.DeadlineExceeded)
			}
		}
		held := inspect(t, m, func(c *core) int { return c.router.Stats().Queued + c.reads.Len() })
		assert.Less(t, held, 5)
		assert.Zero(t, inspect(t, m, func(c *core) base.Usage { return c.reads.Stats().Pending }))

		c.set(c.cut, 3, false)
		_, err := m.Read(await.Context(t), "anne")
		require.NoError(t, err)
		synctest.Wait()
		assert.Equal(t, uint64(1), m.Status().Reads, "canceled queries must not run")
	})
}

func TestProposalsDoNotAccumulateWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := isolated(t, nil)
		done := make(chan error)
		go func() {
			_, err := m.Invoke(t.Context(), "ben")
			done <- err
		}()
		time.Sleep(5 * time.Minute)
		s := m.Status()
		assert.Less(t, int(s.Known-s.Slot), 2*base.MaxProposals)
		c.set(c.cut, 3, false)
		healed := time.Now()
		require.NoError(t, <-done)
		assert.Less(t, time.Since(healed), 2*time.Second)
	})
}

func TestInboxBoundsCallsWhileTheLoopIsBlocked(t *testing.T) {
	b := inbox{limit: base.DefaultLimits.Queue, wake: make(chan struct{}, 1)}
	for range 2 {
		for range base.DefaultLimits.Queue.Calls {
			require.NoError(t, b.postCall(&call.Call{}))
		}
		require.ErrorIs(t, b.postCall(&call.Call{Query: true}), ErrBusy)
		require.ErrorIs(t, b.postRequest(action(func(*core) {})), ErrBusy)
		_, _ = b.takeAll(nil)
	}
}

func TestCanceledAdministrativeRequestsAreReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, m := isolated(t, nil)
		for _, request := range []func(context.Context) error{
			func(ctx context.Context) error { return m.Remove(ctx, 1) },
			func(ctx context.Context) error { return m.TransferLeadership(ctx, m.Status().Leader%2+1) },
			func(ctx context.Context) error { _, err := m.Upgrade(ctx); return err },
			func(ctx context.Context) error { _, err := m.Snapshot(ctx); return err },
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			require.ErrorIs(t, request(ctx), context.DeadlineExceeded)
			cancel()
		}
		synctest.Sleep(10 * time.Millisecond)
		probe{m}.Backlog(func(name string, value int) {
			if strings.HasSuffix(name, "requests") || name == "waiting reads" {
				assert.Zero(t, value, name)
			}
		})
	})
}

// The next process starts with the IDs of the next segment. A command that stays pending must not
// hide that later ones are about to reach them.
func TestRequestIDsStayWithinTheirSegment(t *testing.T) {
	wal, err := disk.Create(&disk.Memory{}, disk.Identity{Cluster: "test", Address: 1, Disk: 1})
	require.NoError(t, err)
	env := membertest.Env()
	env.Limits = lowLimits
	firstIDOf := func(segment uint64) uint64 { return call.IDBase(1) + segment*lowLimits.IDsPerSegment }
	first := firstIDOf(wal.Segment())
	m := &core{env: env, wal: wal, node: membertest.Node(), reads: reads.NewQueue(env, first),
		stepper: stepper.New(env, wal, nil, stepper.Config{}),
		router:  router.New(env, router.Config{LastID: first, Admitted: func(*call.Call) {}})}
	for range 3 * lowLimits.IDsPerSegment {
		c := &call.Call{}
		m.router.Submit(c)
		require.NotZero(t, c.ID)
		m.router.Cancel(c)
		m.reserveIDs()
		require.NoError(t, wal.Sync())
		require.Less(t, c.ID, firstIDOf(wal.Segment()+1))
	}
}
