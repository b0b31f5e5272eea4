package snapshot

import (
	"errors"
	"io"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
)

var (
	errInjected = errors.New("injected failure")
	largeText   = strings.Repeat("0123456", 330_000) // part of it reaches the disk before its last chunk
)

// A fetchTest has the receiver of N1 with a disk, and plays its peers.
type fetchTest struct {
	t        *testing.T
	env      *base.Env
	log      strings.Builder
	files    disk.Files
	network  countingNetwork
	outbox   *outbox.Outbox
	receiver *Receiver
	replica  *paxos.Replica
	tasks    []func() (finish func())

	offered   *chunked.State
	pings     int
	needsNone bool
	installed []string
}

func newFetchTest(t *testing.T, files disk.Files) *fetchTest {
	f := &fetchTest{t: t, env: membertest.Env(), files: files}
	f.env.Log = slog.New(slog.NewTextHandler(&f.log, nil))
	wal, err := disk.Create(files, disk.Identity{Cluster: "test", Address: 1, Disk: 1})
	require.NoError(t, err)
	t.Cleanup(func() { _ = wal.Close() }) // the test may have broken the disk

	f.outbox = outbox.New(f.env, outbox.Config{Network: &f.network, MaxFrame: math.MaxInt})
	f.receiver = NewReceiver(f.env, ReceiverConfig{WAL: wal, Outbox: f.outbox,
		ChunkIO: func(task func() (finish func())) { f.tasks = append(f.tasks, task) },
		Ping:    func(paxos.NodeID) { f.pings++ },
		Install: func(_ paxos.NodeID, w paxos.Welcome) bool {
			file, err := wal.OpenState(w.State.Machine)
			require.NoError(t, err)
			var text strings.Builder
			text.Grow(len(largeText))
			_, err = io.Copy(&text, file)
			require.NoError(t, errors.Join(err, file.Close()))
			f.installed = append(f.installed, text.String())
			return !f.needsNone
		}})
	return f
}

func (f *fetchTest) offer(from paxos.NodeID, slot paxos.Slot) {
	f.offered = chunked.NewState(paxos.Welcome{Slot: slot, State: paxos.State{Machine: largeText[slot:]}})
	f.receiver.HandleOffer(from, f.offered.Offer)
}

// pass lets time go by, in turns.
func (f *fetchTest) pass(d time.Duration) {
	for end := f.env.Now.Add(d); f.env.Now.Before(end); {
		f.env.Now = f.env.Now.Add(paxos.LeaderTimeout / 20)
		f.receiver.Tick(f.replica)
		f.finishTasks()
	}
}

func (f *fetchTest) finishTasks() {
	for ; len(f.tasks) > 0; f.tasks = f.tasks[1:] {
		finish := f.tasks[0]()
		finish()
	}
}

// serve responds to the requests for chunks that end within a part of the snapshot, out of order.
func (f *fetchTest) serve(part float64) {
	for range 20 {
		f.pass(1)
		for _, request := range slices.Backward(f.network.Drain(f.t, f.outbox)) {
			want := request.Message.(peermsg.ChunkRequest).Want
			if f.offered.Has(want) && float64(want.Offset+want.Answer()) <= part*float64(want.Size) {
				text := largeText[want.Slot:][want.Offset:][:want.Answer()]
				f.receiver.HandleChunk(chunked.Piece{Want: want, Text: text})
			}
		}
	}
}

func (f *fetchTest) requireInstalled(slot paxos.Slot) {
	require.True(f.t, slices.Equal(f.installed, []string{largeText[slot:]}), f.log.String())
	require.Equal(f.t, 1, f.countFiles())
}

func (f *fetchTest) countFiles() int {
	names, err := f.files.List()
	require.NoError(f.t, err)
	return strings.Count(strings.Join(names, " "), "state")
}

func (f *fetchTest) isWaiting() bool { return f.receiver.Withholds(paxos.Join{}) }

func TestSnapshotIsInstalledOnlyIfEachWriteSucceeds(t *testing.T) {
	for failAt := 1; ; failAt++ {
		operations := 0
		f := newFetchTest(t, membertest.HookFiles(&disk.Memory{}, func(_, name string) error {
			if strings.HasPrefix(name, "state") {
				if operations++; operations == failAt {
					return errInjected
				}
			}
			return nil
		}))
		f.offer(2, 12)
		f.serve(1)
		if operations < failAt {
			f.requireInstalled(12)
			return
		}
		require.Zero(t, len(f.installed))
		require.Contains(t, f.log.String(), errInjected.Error())
		require.Less(t, failAt, 100)

		f.offer(2, 13)
		f.serve(1)
		f.requireInstalled(13)
	}
}

func TestFetchDoesNotFillTheDisk(t *testing.T) {
	f := newFetchTest(t, &smallDisk{capacity: uint64(len(largeText)) + 10_000})
	f.offer(2, 12)
	f.serve(1)
	require.Contains(t, f.log.String(), "not enough free space")
	require.Zero(t, f.countFiles())
	require.False(t, f.receiver.IsFetching())
}

func TestAbandonedTransferDoesNotSpoilTheNext(t *testing.T) {
	f := newFetchTest(t, &disk.Memory{})
	f.offer(2, 12)
	f.serve(0.99)
	f.receiver.ObserveWithdrawal(2)
	f.offer(3, 13)
	f.serve(1)
	f.requireInstalled(13)
}

// An idle node writes no checkpoint that would remove the file.
func TestUnneededSnapshotFreesItsSpace(t *testing.T) {
	for _, part := range []float64{0.99, 1} {
		for _, removal := range []error{nil, errInjected} {
			f := newFetchTest(t, membertest.HookFiles(&disk.Memory{}, func(operation, name string) error {
				if operation == "remove" && strings.HasPrefix(name, "state") {
					return removal
				}
				return nil
			}))
			f.needsNone = true
			f.offer(2, 12)
			f.serve(part)
			f.replica = &paxos.Replica{Slot: 12}
			f.pass(1)
			require.False(t, f.receiver.IsFetching())
			require.Equal(t, f.countFiles() > 0, strings.Contains(f.log.String(), errInjected.Error()))
		}
	}
}

func TestInvalidSnapshotIsRejectedWithAReason(t *testing.T) {
	for reason, size := range map[string]uint64{"invalid size": 0, "got 2 bytes": 1, "corrupt": 2} {
		f := newFetchTest(t, &disk.Memory{})
		offer := chunked.Offer{Welcome: paxos.Welcome{Slot: 12}, Size: size}
		f.receiver.HandleOffer(2, offer)
		f.pass(1)
		f.receiver.HandleChunk(chunked.Piece{Want: membertest.FirstWant(offer), Text: "xx"})
		f.pass(1)
		require.Contains(t, f.log.String(), reason)
		require.Empty(t, f.installed)
	}
}

// Another member may have truncated the log that follows the snapshot, and would send yet another
// snapshot.
func TestLogIsExpectedFromTheSourceUntilSoonAfterTheRestore(t *testing.T) {
	f := newFetchTest(t, &disk.Memory{})
	f.offer(2, 12)
	f.pass(1)
	require.False(t, f.receiver.ExpectsLogFromOther(3))
	f.receiver.HandlePreparing(20)
	f.serve(1)
	require.False(t, f.receiver.Withholds(paxos.Propose{Slot: 12}), "it does not wait for a second snapshot")
	for i, replica := range []*paxos.Replica{nil, {Slot: 11}, {Slot: 12}} {
		f.replica = replica
		f.pass(time.Minute)
		require.Equal(t, i < 2, f.receiver.ExpectsLogFromOther(3))
		require.False(t, f.receiver.ExpectsLogFromOther(2))
	}
}

// If the node did not wait, each further member that it asks would export its store.
func TestAnnouncedSnapshotIsAwaitedUntilItFails(t *testing.T) {
	for name, fail := range map[string]func(*fetchTest){
		"silence":    func(f *fetchTest) { f.pass(time.Minute) },
		"withdrawal": func(f *fetchTest) { f.offer(2, 12); f.receiver.HandleWithdrawn(2, 12) },
	} {
		f := newFetchTest(t, &disk.Memory{})
		f.receiver.HandlePreparing(12)
		f.pass(base.ProbeInterval)
		require.True(t, f.isWaiting())
		fail(f)
		require.False(t, f.isWaiting(), name)
	}
}

// A dead sender must not delay a repair, and a pause must not undo a long transfer.
func TestSilentSenderIsGivenUpUnlessStartingOverCostsMore(t *testing.T) {
	stayBusy := func(f *fetchTest) {
		for range 100 {
			f.claimInFlight(2, 12)
			f.pass(chunked.Patience / 30)
		}
	}
	for name, test := range map[string]struct {
		before    func(*fetchTest)
		isAwaited bool
	}{
		"just begun":         {func(*fetchTest) {}, false},
		"disconnected":       {func(f *fetchTest) { f.network.isDown = true }, false},
		"long under way":     {func(f *fetchTest) { f.serve(0.1); stayBusy(f) }, true},
		"chunks have flowed": {func(f *fetchTest) { f.serve(0.1); f.pass(time.Minute); f.serve(0.9) }, true},
		"a late first chunk": {func(f *fetchTest) { stayBusy(f); f.serve(0.1) }, false},
	} {
		f := newFetchTest(t, &disk.Memory{})
		f.env.Scale = 0.2
		f.offer(2, 12)
		f.pass(f.env.Scaled(base.ContactTimeout) * 3 / 4)
		require.True(t, f.isWaiting(), name)
		test.before(f)
		f.pass(2 * f.env.Scaled(base.ContactTimeout))
		require.Equal(t, test.isAwaited, f.isWaiting(), name)
	}
}

func (f *fetchTest) claimInFlight(from paxos.NodeID, slot paxos.Slot) {
	f.network.received += 1 << 20
	f.receiver.HandleChunkInFlight(from, slot)
}

func TestOnlyALiveTransferReportsProgress(t *testing.T) {
	f := newFetchTest(t, &disk.Memory{})
	newReports := func() int {
		defer f.log.Reset()
		return strings.Count(f.log.String(), "fetching snapshot")
	}
	for _, next := range [][2]int{{3, 11}, {3, 12}, {2, 12}} {
		f.receiver.ObserveWithdrawal(3)
		f.offer(paxos.NodeID(next[0]), paxos.Slot(next[1]))
		require.Equal(t, 1, newReports(), "a new sender or snapshot")
	}
	start := f.env.Now
	for range 100 {
		f.claimInFlight(2, 12)
		f.pass(time.Second)
	}
	require.InDelta(t, 50, newReports(), 49)

	f.receiver.ObserveWithdrawal(2)
	f.claimInFlight(3, 12)
	f.claimInFlight(2, 11)
	require.False(t, f.isWaiting(), "those chunks are of other transfers")
	f.pass(time.Minute)
	require.Zero(t, newReports())
	require.Less(t, f.pings, int(2*f.env.Since(start)/base.ProbeInterval))
	f.offer(2, 12)
	f.serve(1)
	require.Regexp(t, `received snapshot.*took=2m4`, f.log.String())
}
