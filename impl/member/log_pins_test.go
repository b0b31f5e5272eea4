package member

import (
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/server/simhook"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transfer"
)

// welcomeAhead returns N2's own checkpoint, as the snapshot of a later slot.
func (s *script) welcomeAhead(slots paxos.Slot) paxos.Welcome {
	s.send(3, paxos.Join{Disk: s.member.Status().Voters.DiskOf(3)})
	s.lead(1, 0)
	welcomes, _ := sentOf[paxos.Welcome](s)
	require.NotEmpty(s.t, welcomes, "a small snapshot needs no offer")
	return paxos.Welcome{Slot: s.slot + slots, State: welcomes[0].State}
}

// pinnedSlot returns the slot from which N2 wants its peers to keep their logs, or 0.
func (s *script) pinnedSlot() paxos.Slot {
	time.Sleep(20 * time.Millisecond) // The request may wait for an fsync.
	if requests, _ := sentOf[peermsg.LogRequest](s); len(requests) > 0 {
		return requests[len(requests)-1].Slot
	}
	return 0
}

// The peer would otherwise need another snapshot as soon as it has restored the first.
func TestLogIsKeptForAPeerThatInstallsASnapshot(t *testing.T) {
	for name, sign := range map[string]func(paxos.Slot) any{
		"none":    func(paxos.Slot) any { return paxos.Ask{Number: 1} },
		"join":    func(paxos.Slot) any { return paxos.Join{Disk: 3} },
		"request": func(slot paxos.Slot) any { return peermsg.LogRequest{Slot: slot} },
		"chunk": func(slot paxos.Slot) any {
			return peermsg.ChunkRequest{Want: transfer.Want{Name: transfer.Name{Slot: slot, Size: 1}}}
		},
	} {
		s := newStepper(t, small)
		slot := s.cores[1].Report().Checkpoint
		s.post(3, 1, sign(slot))
		for range 30 {
			s.serve(s.command(2, "anne"))
		}
		s.runUntil("a checkpoint", func() bool { return s.cores[1].Report().Checkpoint > slot+20 })
		s.post(3, 1, paxos.Propose{Slot: slot})
		require.Equal(t, name != "none", allOfType[paxos.Decision](s.turn(1).all) != nil, name)
	}
}

func TestRestoredMemberPinsTheLogsUntilItKeepsUpOrIsRemoved(t *testing.T) {
	for _, isRemoved := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newScript(t, nil)
			w := s.welcomeAhead(100)
			s.lead(3, 101)
			s.send(1, w)
			require.Equal(t, w.Slot, s.pinnedSlot())

			if isRemoved {
				s.send(1, paxos.Decision{Slot: w.Slot, Proposal: s.changeOfVoter(2, 0)})
				for i := range paxos.Slot(200) {
					s.send(1, paxos.Decision{Slot: w.Slot + 1 + i}, paxos.Active{BallotNum: s.ballot, Slot: 9999})
				}
			} else {
				s.send(1, paxos.Decision{Slot: w.Slot})
			}
			s.lead(3, 101)
			require.Zero(t, s.pinnedSlot())
		})
	}
}

func TestRepeatedRestoresWithoutCatchingUpAreLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		warnings := &lineCounter{text: "without catching up"}
		s := newScript(t, warnings.attach)
		for w := s.welcomeAhead(100); w.Slot < s.slot+1000; w.Slot += 100 {
			s.lead(1, 5000)
			s.send(1, w)
		}
		require.Positive(t, warnings.lines.Load())
	})
}

func TestMemberWantsNoSnapshotThatItHasOrIsRestoring(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var restoreTime atomic.Int64
		s := newScript(t, withHook(func(_ paxos.NodeID, method, _ string) error {
			if method == "Restore" {
				time.Sleep(time.Duration(restoreTime.Load()))
			}
			return nil
		}))
		s.send(1, peermsg.SnapshotPreparing{Slot: s.slot})
		require.Zero(t, countOf[peermsg.LogRequest](s))

		restoreTime.Store(int64(20 * DefaultLeaderTimeout))
		s.send(1, s.welcomeAhead(100))
		s.lead(5, 100)
		require.Zero(t, countOf[paxos.Propose](s))
		s.repeat(1, 1, s.offer(s.slot+100))
		require.Zero(t, countOf[peermsg.ChunkRequest](s))
	})
}

// The state machine has been replaced by then, so the member cannot go on with its old state.
func TestSnapshotThatTheProtocolRejectsStopsTheMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, nil)
		s.send(1, s.welcomeAhead(1<<63))
		s.lead(1, 0)
		require.ErrorContains(t, s.member.Err(), "invalid")
	})
}

// The instance with which it bootstrapped the cluster is closed by then.
func TestFounderRestoresASnapshotIntoANewInstance(t *testing.T) {
	instances := 0
	s := newStepper(t, withHook(func(self paxos.NodeID, method, _ string) error {
		if self == 1 && method == "New" {
			instances++
		}
		return nil
	}))
	before := instances
	s.post(2, 1, paxos.Welcome{Slot: 1000, State: s.cores[2].Durable().State})
	s.turn(1)
	require.EqualValues(t, 1000, s.cores[1].Report().Slot)
	require.Greater(t, instances, before)
}

// An offer keeps a file as large as the state.
func TestOfferEndsWhenItIsInstalledOrUnused(t *testing.T) {
	for _, isInstalled := range []bool{false, true} {
		s := newStepper(t, func(o *Options) { o.largeSnapshotBytes = 1 })
		s.post(3, 2, paxos.Join{Disk: 3})
		offer := allOfType[peermsg.SnapshotOffer](s.runAlone(2, 3*stepperTick))[0].Offer
		isOffered := func() bool {
			s.post(3, 2, peermsg.ChunkRequest{Want: transfer.Want{Name: offer.Name()}})
			return allOfType[peermsg.SnapshotWithdrawn](s.runAlone(2, 3*stepperTick)) == nil
		}
		require.True(t, isOffered())
		if isInstalled {
			s.runFor(2 * DefaultLeaderTimeout)
		} else {
			s.now = s.now.Add(time.Hour)
			s.turn(2)
		}
		require.False(t, isOffered())
	}
}

// A readerCountingDir counts the files that are open for reading.
type readerCountingDir struct {
	disk.Files
	open *atomic.Int64
}

type countedReader struct {
	io.ReadCloser
	io.ReaderAt
	open *atomic.Int64
}

func (d readerCountingDir) Open(name string) (io.ReadCloser, error) {
	file, err := d.Files.Open(name)
	if err != nil {
		return nil, err
	}
	d.open.Add(1)
	return countedReader{file, file.(io.ReaderAt), d.open}, nil
}

func (r countedReader) Close() error { r.open.Add(-1); return r.ReadCloser.Close() }

func TestCloseReleasesTheFileOfAnOffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var open atomic.Int64
		c := newCluster(t, 2, func(o *Options) {
			o.Machine, o.files = ballast{size: 2 << 20}.newMachine, readerCountingDir{o.files, &open}
		})
		c.setFilter(func(_, _ paxos.NodeID, frame []byte) bool {
			_, isRequest := messageIn[peermsg.ChunkRequest](frame)
			return isRequest
		})
		c.startAll()
		time.Sleep(2 * time.Second)
		require.Positive(t, open.Load())
		require.NoError(t, c.nodes[1].Close())
		require.Zero(t, open.Load())
	})
}

// To give up would be to start over, on a link that is slow already.
func TestTransferLastsWhileItsSenderReportsAChunkInFlight(t *testing.T) {
	const timeouts = int(4 * transfer.Patience / DefaultLeaderTimeout)
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, nil)
		s.send(3, s.offer(s.slot+100))
		s.repeat(timeouts, 3, peermsg.ChunkInFlight{Slot: s.slot + 100})
		s.repeat(1, 1, s.offer(s.slot+99))
		_, to := sentOf[peermsg.ChunkRequest](s)
		require.Equal(t, []paxos.NodeID{3}, slices.Compact(to))
	})
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, nil)
		text := string(unstampedFrame(paxos.Ask{Number: 1}))
		frame := transfer.NewState(paxos.Welcome{State: paxos.State{Machine: text}})
		s.send(3, peermsg.FrameOffer{Offer: frame.Offer})
		s.repeat(timeouts, 3, peermsg.ChunkInFlight{})
		piece, _ := frame.Piece(transfer.Want{Name: frame.Offer.Name()})
		s.repeat(1, 3, peermsg.FrameChunk{Piece: piece})
		require.Positive(t, countOf[paxos.Told](s))
	})
}

// Encoding it for each retransmitted Prepare would keep the event loop busy.
func TestOversizedPromiseIsNotBuiltAgainWhileItTravels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var steps atomic.Int64
		s := newScript(t, func(o *Options) {
			o.Transport.MaxFrame = 2 << 20
			o.simulation = &simhook.Env{AfterStep: func() { steps.Add(1) }, BeforeSnapshotTask: func() {}}
		})
		s.send(1, s.accept(0, 800_000), s.accept(1, 800_000), s.accept(2, 800_000))
		s.ballot.N++
		prepare := paxos.Prepare{BallotNum: s.ballot, Slot: s.slot}
		s.repeat(1, 1, prepare)
		require.Positive(t, countOf[peermsg.FrameOffer](s))
		steps.Store(0)
		s.send(1, prepare)
		require.Zero(t, steps.Load())
	})
}

// A store can be exported only in the state of its last commit, which steady writes keep outdating.
func TestStoreCatchesUpFromBusyPeersAndDropsItsOldFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newStoreCluster(t, 3, withShortLog)
		c.joined()
		c.kill(3)
		c.truncateLogs()
		c.truncateLogs()
		for a := range c.nodes {
			c.controls[a].commitTime.Store(int64(50 * time.Millisecond))
		}
		restored := c.controls[3].restored.Load()
		c.longestWrite(c.leader(), 0, func() {
			c.start(3)
			time.Sleep(10 * DefaultLeaderTimeout)
			require.Greater(t, c.controls[3].restored.Load(), restored)
		})
		time.Sleep(time.Second)
		require.Len(t, c.storesOf(3), 1)
	})
}

// The peer would otherwise ask the other members, which would send their snapshots too.
func TestOfferOnASlowLinkIsAnnouncedWhileThePeerAnswersPings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, func(o *Options) { o.largeSnapshotBytes = 1 })
		s.send(3, paxos.Join{Disk: s.member.Status().Voters.DiskOf(3)})
		s.lead(8, 0) // No bulk ping is answered, so the offer is still on its way.
		before := countOf[peermsg.SnapshotPreparing](s)
		s.lead(2, 0)
		require.Greater(t, countOf[peermsg.SnapshotPreparing](s), before)
	})
}
