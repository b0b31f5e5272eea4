package snapshot

import (
	"bytes"
	"io"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
)

const exportSize = 3 << 20

// A smallDisk is a directory in memory that reports its free space.
type smallDisk struct {
	disk.Memory
	capacity uint64
	readers  []*fileReader
}

// A fileReader fails once it is closed.
type fileReader struct {
	*bytes.Reader
	isClosed bool
}

func (r *fileReader) Close() error {
	r.Reset(nil)
	r.isClosed = true
	return nil
}

func (d *smallDisk) Open(name string) (io.ReadCloser, error) {
	data, err := d.Read(name)
	r := &fileReader{Reader: bytes.NewReader(data)}
	d.readers = append(d.readers, r)
	return r, err
}

func (d *smallDisk) FreeSpace() (uint64, error) {
	names, err := d.List()
	free := d.capacity
	for _, name := range names {
		data, _ := d.Read(name)
		free -= min(uint64(len(data)), free)
	}
	return free, err
}

// An exportTest plays the node and the store of N1, to which N2 has sent a Join.
type exportTest struct {
	*senderTest
	disk      smallDisk
	log       bytes.Buffer
	replica   paxos.Replica // its Slot is that of the checkpoint
	committed func(paxos.Slot, base.View)
	released  int
	pinned    paxos.Slot
	written   int
}

func newExportTest(t *testing.T, capacity uint64) *exportTest {
	e := &exportTest{senderTest: newSenderTest(), replica: paxos.Replica{Slot: 10, First: 10}}
	e.disk.capacity = capacity
	e.env.Log = slog.New(slog.NewTextHandler(&e.log, nil))

	var err error
	e.wal, err = disk.Create(&e.disk, disk.Identity{Cluster: "test", Address: 1, Disk: 1})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.wal.(*disk.Log).Close()) })

	e.store = Store{
		ViewCheckpoint: func(done func(paxos.Slot, base.View)) { e.committed = done },
		Repeat:         e.handle,
		Pin:            func(_ paxos.NodeID, slot paxos.Slot) { e.pinned = slot },
	}
	e.handle(2, paxos.Join{})
	return e
}

func (e *exportTest) handle(from paxos.NodeID, request paxos.Message) {
	e.ObserveRequest(from, request)
	if e.Withholds(&e.replica, from, request) {
		e.RepeatOffer(from)
	} else {
		e.Export(from, paxos.Welcome{Slot: e.replica.Slot})
	}
}

func (e *exportTest) commit() {
	e.replica.Slot++
	e.committed(e.replica.Slot, e)
}

func (e *exportTest) Release() { e.released++ }

func (e *exportTest) WriteSnapshot(w io.Writer) (err error) {
	for i := 0; i < 48 && err == nil; i++ {
		var n int
		n, err = w.Write(make([]byte, exportSize/48))
		e.written += n
	}
	return err
}

// tickAfter returns what a later turn sends.
func (e *exportTest) tickAfter(t *testing.T, d time.Duration) []peermsg.Part {
	e.env.Now = e.env.Now.Add(d)
	e.Tick()
	return e.sent(t)
}

// requireNothingLeft checks that no view is open, and no snapshot has a file.
func (e *exportTest) requireNothingLeft(t *testing.T, views int) {
	require.Equal(t, views, e.released)
	names, err := e.disk.List()
	require.NoError(t, err)
	require.NotContains(t, strings.Join(names, " "), "state")
}

func TestStoreIsExportedFromItsNextCommit(t *testing.T) {
	e := newExportTest(t, 1<<30)
	require.Equal(t, peermsg.SnapshotPreparing{Slot: 10}, e.tickAfter(t, 0)[0].Message)
	e.commit()
	require.Equal(t, peermsg.SnapshotPreparing{Slot: 11}, e.tickAfter(t, 0)[0].Message)
	require.EqualValues(t, 11, e.pinned, "the peer needs the log after the snapshot")
	e.replica.First = 20
	require.True(t, e.Withholds(&e.replica, 2, paxos.Join{}), "an export is not started over")

	offer := e.finishTasks(t)[0].Message.(peermsg.SnapshotOffer).Offer
	require.EqualValues(t, 11, offer.Welcome.Slot)
	require.EqualValues(t, exportSize, offer.Size)
	e.requireNothingLeft(t, 1)

	e.ObserveStored(2, 11)
	e.HandleChunkRequest(2, chunked.Want{Name: offer.Name(), Offset: exportSize - 5})
	require.Len(t, e.finishTasks(t)[0].Message.(peermsg.Chunk).Piece.Text, 5)
	e.ObserveStored(2, 10)
	require.NotNil(t, e.offers[2])
	e.ObserveStored(2, 11)
	require.Nil(t, e.offers[2])
}

func TestWithdrawnExportLeavesNothing(t *testing.T) {
	for name, steps := range map[string]func(e *exportTest){
		"reserved":  func(e *exportTest) { e.WithdrawAll(); e.commit() },
		"exporting": func(e *exportTest) { e.commit(); e.WithdrawAll() },
	} {
		e := newExportTest(t, 1<<30)
		steps(e)
		require.Empty(t, e.finishTasks(t), name)
		require.NotContains(t, e.log.String(), "WARN")
		require.Less(t, e.written, exportSize, "Close would wait for the whole export")
		e.requireNothingLeft(t, 1)
	}
}

func TestExportThatHangsIsNotAnnounced(t *testing.T) {
	e := newExportTest(t, 1<<30)
	e.commit()
	require.Len(t, e.tickAfter(t, e.env.Limits.FetchTimeout), 1)
	require.Empty(t, e.tickAfter(t, time.Hour))
	e.offers[2].export.written.Add(1)
	require.Len(t, e.tickAfter(t, time.Hour), 1)
}

func TestExportIsAnnouncedOnlyWhileThePeerResponds(t *testing.T) {
	e := newExportTest(t, 1<<30)
	for range 2 {
		for range base.ContactTimeout / base.ProbeInterval {
			require.Len(t, e.tickAfter(t, e.env.Scaled(base.ProbeInterval)), 1)
		}
		require.Empty(t, e.tickAfter(t, e.env.Scaled(base.ProbeInterval)))
		e.ObserveResponse(2)
	}
}

func TestExportDoesNotFillTheDisk(t *testing.T) {
	for name, capacity := range map[string]uint64{"no reserve": exportSize, "no room": exportSize / 2} {
		e := newExportTest(t, capacity)
		e.commit()
		require.Empty(t, e.finishTasks(t), name)
		require.Regexp(t, `cannot export snapshot.*not enough free space.*: \d+ bytes are needed`, e.log.String())
		e.requireNothingLeft(t, 1)

		e.handle(2, paxos.Join{})
		require.Empty(t, e.tickAfter(t, time.Second), "the peer is to ask another member")
		e.handle(2, paxos.Join{})
		require.Empty(t, e.tickAfter(t, 0))

		e.disk.capacity = 3 * exportSize
		e.tickAfter(t, time.Second)
		e.handle(2, paxos.Join{})
		e.commit()
		require.IsType(t, peermsg.SnapshotOffer{}, e.finishTasks(t)[0].Message)
	}
}

// Without a pause, an export that always fails would occupy its member. With a pause as long as an
// attempt that hung, the peer would wait for twice the outage.
func TestPauseAfterAFailedExportFollowsItsDurationUpToALimit(t *testing.T) {
	limit := base.DefaultLimits.FetchTimeout
	for took, pause := range map[time.Duration]time.Duration{0: time.Second, limit / 2: limit / 2, time.Hour: limit} {
		e := newExportTest(t, exportSize/2)
		e.commit()
		e.env.Now = e.env.Now.Add(took)
		require.Empty(t, e.finishTasks(t))

		e.tickAfter(t, pause)
		e.handle(2, paxos.Join{})
		require.Empty(t, e.tickAfter(t, time.Millisecond), "the pause after %v is too short", took)
		e.handle(2, paxos.Join{})
		require.Len(t, e.tickAfter(t, 0), 1, "the pause after %v is too long", took)
	}
}

// Late frames of a barred node's old process alternate with those of its new one. If each of them
// began an export, the views of the store would pile up.
func TestRevokedPeerCostsOneViewAndGetsNoSnapshot(t *testing.T) {
	for _, isExporting := range []bool{false, true} {
		e := newExportTest(t, 1<<30)
		if isExporting {
			e.commit()
		}
		e.store.ViewCheckpoint = func(func(paxos.Slot, base.View)) { t.Fatal("another view is requested") }
		for range 3 {
			e.Revoke(2)
			e.handle(2, paxos.Join{})
		}
		if !isExporting {
			e.commit()
		}
		require.Empty(t, e.finishTasks(t))
		require.Empty(t, maps.Collect(e.Offers), "the peer may ask again")
		e.requireNothingLeft(t, 1)
	}
}

func TestExportDoesNotBeginOnAFullDisk(t *testing.T) {
	e := newExportTest(t, 1000)
	e.commit()
	e.finishTasks(t)
	require.Zero(t, e.written)
}

// From a view of another slot, the peer would install a state under the wrong slot.
func TestWelcomeIsNotCompletedFromAViewOfAnotherSlot(t *testing.T) {
	e := newExportTest(t, 1<<30)
	e.committed(e.replica.Slot+1, e)
	require.Empty(t, e.finishTasks(t))
	e.requireNothingLeft(t, 1)
}

// An open file keeps its space, although it has been removed.
func TestFileIsClosedWhenItsOfferEnds(t *testing.T) {
	for name, end := range map[string]func(*exportTest){
		"replaced": func(e *exportTest) { e.offer(12) },
		"outdated": func(e *exportTest) { e.replica.First = 20; e.handle(2, paxos.Join{}) },
		"expired":  func(e *exportTest) { e.tickAfter(t, time.Hour) },
	} {
		e := newExportTest(t, 1<<30)
		e.commit()
		e.finishTasks(t)
		end(e)
		e.finishTasks(t)
		require.True(t, e.disk.readers[0].isClosed, name)
	}
}

func TestUnreadableSnapshotIsReportedAndNotSent(t *testing.T) {
	e := newExportTest(t, 1<<30)
	e.commit()
	offer := e.finishTasks(t)[0].Message.(peermsg.SnapshotOffer).Offer
	e.disk.readers[0].Reset(nil)
	e.HandleChunkRequest(2, chunked.Want{Name: offer.Name()})
	e.Offer(3, paxos.Welcome{Slot: 12, State: paxos.State{Machine: e.wal.NewState().Keep(errInjected)}})
	require.Empty(t, e.finishTasks(t))
	require.Contains(t, e.log.String(), "cannot read")
	require.Contains(t, e.log.String(), errInjected.Error())
}

func TestRequestOfAnEarlierTurnStartsNoExport(t *testing.T) {
	e := newExportTest(t, 1<<30)
	e.WithdrawAll()
	e.Tick()
	e.Export(2, paxos.Welcome{Slot: e.replica.Slot})
	require.Empty(t, maps.Collect(e.Offers))
}

func TestFailureOfARevokedExportIsReportedAndNotRepeatedAtOnce(t *testing.T) {
	e := newExportTest(t, 1000)
	e.commit()
	e.Revoke(2)
	e.finishTasks(t)
	require.Contains(t, e.log.String(), "not enough free space")
	require.True(t, e.Withholds(&e.replica, 2, paxos.Join{}))
}
