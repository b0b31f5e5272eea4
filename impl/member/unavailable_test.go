package member

import (
	"io"
	"io/fs"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/divergence"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

func errorOf[T any](_ T, err error) error { return err }

// inBackground starts a call, and returns once that has ended or is blocked.
func inBackground(call func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- call() }()
	synctest.Wait()
	return result
}

// callOfEachKind starts calls that need a majority.
func callOfEachKind(t *testing.T, m *Member) map[string]<-chan error {
	ctx := await.Context(t)
	return map[string]<-chan error{
		"Invoke":  inBackground(func() error { return errorOf(m.Invoke(ctx, "anne")) }),
		"Read":    inBackground(func() error { return errorOf(m.Read(ctx, "anne")) }),
		"Backup":  inBackground(func() error { return m.Backup(ctx, io.Discard) }),
		"Upgrade": inBackground(func() error { return errorOf(m.Upgrade(ctx)) }),
	}
}

// Callers must be told to go to another member, and whether it is safe to repeat their calls there.
func TestMemberThatLeavesServiceFailsPendingAndLaterCalls(t *testing.T) {
	for want, end := range map[error]func(*cluster){
		ErrClosed:  func(c *cluster) { _ = c.nodes[2].Close() },
		ErrRemoved: func(c *cluster) { require.NoError(c.t, c.nodes[1].Remove(await.Context(c.t), 2)) },
		ErrDiffers: func(c *cluster) { c.invoke(1, "anne") },
		ErrDisk:    func(c *cluster) { c.disks[2].crash(); c.invoke(1, "ANNE") },
	} {
		synctest.Test(t, func(t *testing.T) {
			c := ledBy(t, 1, withDivergentN2)
			c.setFilter(func(_, to paxos.NodeID, frame []byte) bool {
				_, isTold := messageIn[paxos.Told](frame)
				return isTold && to == 2
			})
			m := c.nodes[2]
			reads := []<-chan error{
				inBackground(func() error { return m.Barrier(await.Context(t)) }),
				inBackground(func() error { return m.Backup(await.Context(t), io.Discard) }),
			}
			end(c)
			for _, result := range reads {
				require.ErrorIs(t, <-result, want)
			}
			for name, result := range callOfEachKind(t, m) {
				err := <-result
				require.ErrorIs(t, err, want, name)
				if m.Err() != nil {
					require.NotErrorIs(t, err, ErrUnknown, name)
				}
			}
		})
	}
}

func TestCloseWaitsForNoTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stops := &lineCounter{text: "level=ERROR"}
		m := newCluster(t, 3, func(o *Options) { stops.attach(o); o.LeaderTimeout = time.Hour }).start(2)
		calls, start := callOfEachKind(t, m), time.Now()
		require.NoError(t, m.Close())
		require.Less(t, time.Since(start), time.Second)
		for name, result := range calls {
			require.ErrorIs(t, <-result, ErrClosed, name)
		}
		require.Zero(t, m.Status().Waiting)
		require.Zero(t, stops.lines.Load())
	})
}

// A slowLog takes its time for each line.
type slowLog struct{ io.Writer }

func (l slowLog) Write(line []byte) (int, error) {
	time.Sleep(50 * time.Millisecond)
	return l.Writer.Write(line)
}

// A program may exit as soon as Done is closed.
func TestReasonForAStopIsLoggedBeforeDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reasons := &lineCounter{text: "no power"}
		c := newCluster(t, 1, func(o *Options) { o.Log = slog.New(slog.NewTextHandler(slowLog{reasons}, nil)) })
		c.joined()
		c.disks[1].crash()
		go c.nodes[1].Invoke(t.Context(), "anne")
		await.Receive(t, "the stop", c.nodes[1].Done())
		require.Positive(t, reasons.lines.Load())
	})
}

// Whichever operation fails, Bootstrap returns, and reports success only if the cluster is durable.
func TestBootstrapWithAFailingDisk(t *testing.T) {
	for n := range int64(10) {
		synctest.Test(t, func(t *testing.T) {
			var untilFailure atomic.Int64
			c := newCluster(t, 1, func(o *Options) {
				onlyJoin(o)
				o.files = membertest.HookFiles(o.files, func(string, string) error {
					if untilFailure.Add(-1) == 0 {
						return errStoreFull
					}
					return nil
				})
			})
			m := c.start(1)
			untilFailure.Store(n)
			if err := m.Bootstrap(await.Context(t)); err != nil {
				require.ErrorIs(t, err, errStoreFull)
				return
			}
			require.NotEmpty(t, m.Status().ClusterID)
			c.kill(1)
			untilFailure.Store(0)
			require.Equal(t, m.Status().ClusterID, c.start(1).Status().ClusterID)
		})
	}
}

func TestBootstrapReportsAStoreThatCannotCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newStoreCluster(t, 1, onlyJoin)
		m := c.start(1)
		c.controls[1].isFull.Store(true)
		require.ErrorIs(t, m.Bootstrap(await.Context(t)), errStoreFull)
	})
}

// A faultyDir cannot read one file, and may have been deleted.
type faultyDir struct {
	disk.Files
	unreadable string
	deleted    atomic.Bool
}

func (d *faultyDir) Missing(string) bool { return d.deleted.Load() }

func (d *faultyDir) Read(name string) ([]byte, error) {
	if name == d.unreadable {
		return nil, fs.ErrPermission
	}
	return d.Files.Read(name)
}

// Ignoring an unreadable file would lift a quarantine, or forget where the peers are.
func TestUnreadableFileIsNotTakenForAMissingOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		c.joined()
		c.kill(1)
		for _, name := range []string{"addresses", divergence.QuarantineStateFile} {
			o := c.optionsOf(1)
			require.NoError(t, errorOf(o.files.Create(name)))
			o.files = &faultyDir{Files: o.files, unreadable: name}
			require.ErrorIs(t, errorOf(Start(o)), fs.ErrPermission, name)
		}
		files := []disk.Files{&faultyDir{Files: c.disks[1], unreadable: divergence.QuarantineStateFile}}
		require.ErrorIs(t, errorOf(salvage(files, newLedger, base.DefaultLimits)), fs.ErrPermission)
	})
}

func TestIdleMemberStopsIfItsDirectoryIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := &faultyDir{Files: new(disk.Memory)}
		m := newCluster(t, 1, func(o *Options) { o.files, o.CompareEvery = dir, -1 }).start(1)
		time.Sleep(5 * time.Second)
		dir.deleted.Store(true)
		await.Receive(t, "the stop", m.Done())
		require.ErrorIs(t, m.Err(), ErrDisk)
	})
}
