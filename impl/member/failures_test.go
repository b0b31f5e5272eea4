package member

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/divergence"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
	"multipaxos/internal/testutil/await"
)

func TestPanicInRestoreStopsTheMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, withHook(func(self paxos.NodeID, method, _ string) error {
			if self == 2 && method == "Restore" {
				panic("a bug in Restore")
			}
			return nil
		}))
		c.startAll()
		await.Receive(t, "the end of N2", c.nodes[2].Done())
		require.ErrorContains(t, c.nodes[2].Err(), "a bug in Restore")
	})
}

func TestCloseReportsTheStateMachinesError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var started atomic.Bool
		c := newCluster(t, 1, withHook(func(_ paxos.NodeID, method, _ string) error {
			if method == "Close" && started.Load() {
				return io.ErrShortWrite
			}
			return nil
		}))
		c.joined()
		started.Store(true)
		require.ErrorIs(t, c.nodes[1].Close(), io.ErrShortWrite)
	})
}

func TestCloseDuringRestoreClosesTheNewInstance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var open atomic.Int64
		var armed atomic.Bool
		entered := make(chan struct{})
		c := ledBy(t, 1, func(o *Options) {
			small(o)
			withHook(func(self paxos.NodeID, method, _ string) error {
				if self == 2 && method == "Restore" && armed.Swap(false) {
					close(entered)
					time.Sleep(time.Minute)
				} else if self == 2 {
					open.Add(map[string]int64{"New": 1, "Close": -1}[method])
				}
				return nil
			})(o)
		})
		c.set(c.cut, 2, true)
		for range 100 {
			c.invoke(1, "anne")
			time.Sleep(50 * time.Millisecond)
		}
		armed.Store(true)
		c.set(c.cut, 2, false)
		await.Receive(t, "a snapshot", entered)
		time.Sleep(time.Second)
		require.EqualValues(t, 1, open.Load(), "the old instance is closed first")
		require.NoError(t, c.nodes[2].Close())
		require.Zero(t, open.Load())
	})
}

func TestPendingRequestReportsWhyTheMemberFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		c.disks[1].set(func() { c.disks[1].full = true })
		err := c.nodes[1].Remove(await.Context(t), 3)
		for _, want := range []error{ErrUnknown, ErrClosed, ErrDisk} {
			require.ErrorIs(t, err, want)
		}
	})
}

// Otherwise a restart would lift the quarantine.
func TestMemberStopsIfItCannotStoreItsQuarantine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var armed atomic.Bool
		failQuarantineState := func(_, name string) error {
			if armed.Load() && name == divergence.QuarantineStateFile+".new" {
				return io.ErrShortWrite
			}
			return nil
		}
		c, _ := flakyCluster(t, func(o *Options) { o.files = membertest.HookFiles(o.files, failQuarantineState) })
		armed.Store(true)
		_, _ = c.nodes[1].Invoke(await.Context(t), "flaky")
		await.Receive(t, "the end of N2", c.nodes[2].Done())
		require.ErrorIs(t, c.nodes[2].Err(), ErrDisk)
	})
}

// A silentNetwork reaches no peer.
type silentNetwork struct{}

func (silentNetwork) Send(paxos.NodeID, []byte, bool) bool { return false }
func (silentNetwork) Close() error                         { return nil }

type journalFile struct {
	full   bool
	closes int
}

func (j *journalFile) Write(b []byte) (int, error) {
	if j.full {
		return 0, errors.New("no space left on device")
	}
	return len(b), nil
}

func (j *journalFile) Truncate(int64) error { return nil }
func (j *journalFile) Close() error         { j.closes++; return nil }

func TestMemberContinuesWithoutItsJournal(t *testing.T) {
	var log shared
	o, file, now := newCluster(t, 1, nil).optionsOf(1), &journalFile{}, time.Unix(1e9, 0)
	o.Journal, o.MachineName, o.Log = "journals", "ledger", slog.New(slog.NewTextHandler(&log, nil))
	o.files, o.diskID = new(disk.Memory), 7
	m, err := openCore(o, driver{clock: func() time.Time { return now }, deliver: func() {},
		createJournal: func(h journal.Header) (*journal.Recorder, error) { return journal.New(file, h, 0) }})
	require.NoError(t, err)
	m.connect(silentNetwork{}, func(*call.Call, call.Response) {})
	file.full = true
	m.start(now)
	require.NoError(t, runTurn(m, now, nil))
	require.True(t, m.status().Unrecorded)
	require.Equal(t, 1, file.closes)
	require.Contains(t, log.String(), "nothing more is recorded")
}

func TestUpgradeNamesTheMembersThatItWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		c.kill(3)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := c.nodes[1].Upgrade(ctx)
		require.ErrorContains(t, err, "[N3] have not reported their versions")
	})
}

func TestCloseDuringASnapshotTransferClosesItsFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var open atomic.Int64
		countOpen := func(operation, _ string) error {
			open.Add(map[string]int64{"create": 1, "close": -1}[operation])
			return nil
		}
		c := newCluster(t, 2, func(o *Options) {
			o.Machine = func() paxos.StateMachine { return &blob{text: strings.Repeat("x", 3*chunked.PieceSize)} }
			if connect := o.Connect; o.Self == 2 {
				o.files = membertest.HookFiles(o.files, countOpen)
				o.Connect = func(receive func(paxos.NodeID, []byte)) (Network, error) {
					return connect(func(from paxos.NodeID, frame []byte) {
						parts, _ := peermsg.Decode(from, frame)
						chunk, ok := parts[0].Message.(peermsg.Chunk)
						if !ok || chunk.Piece.Offset <= chunked.PieceSize {
							receive(from, frame)
						}
					})
				}
			}
		})
		c.startAll()
		time.Sleep(2 * time.Second)
		require.EqualValues(t, 2, open.Load(), "the log, and the first two chunks")
		require.NoError(t, c.nodes[2].Close())
		require.Zero(t, open.Load())
	})
}

// A watchedNetwork shows each frame to a function before it is sent.
type watchedNetwork struct {
	*link
	watch func(frame []byte)
}

func (n watchedNetwork) Send(to paxos.NodeID, frame []byte, bulk bool) bool {
	n.watch(frame)
	return n.link.Send(to, frame, bulk)
}

// After a crash, a peer's journal would otherwise have a message that nobody has sent. Large
// commands leave before the end of the turn.
func TestJournalIsAheadOfTheNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var checked atomic.Int64
		dir, command := t.TempDir(), "recognizable "+strings.Repeat("x", base.LargeMessage)
		c := ledBy(t, 1, func(o *Options) {
			if o.Self == 1 {
				o.Journal, o.MachineName = dir, "ledger"
				tapFrames(o, func(frame []byte) {
					if bytes.Contains(frame, []byte(command)) {
						files, _ := filepath.Glob(filepath.Join(dir, "*"+journal.Suffix))
						recorded, _ := os.ReadFile(files[0])
						assert.True(t, bytes.Contains(recorded, []byte("recognizable")))
						checked.Add(1)
					}
				})
			}
		})
		c.invoke(1, command)
		require.EqualValues(t, 2, checked.Load())
	})
}
