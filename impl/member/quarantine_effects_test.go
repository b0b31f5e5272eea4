package member

import (
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/divergence"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
	"multipaxos/internal/testutil/await"
)

// withDivergentN2 makes N2 go wrong at the first command in lower case.
func withDivergentN2(o *Options) {
	if o.CompareEvery = time.Second; o.Self == 2 {
		o.Machine = newUpperLedger
	}
}

func TestNothingOfAWrongStateLeavesOnceTheVerdictIsApplied(t *testing.T) {
	s := newTurnCluster(t, func(o *Options) { withDivergentN2(o); o.largeSnapshotBytes = 1 })
	s.elect(1)
	s.post(3, 2, paxos.Join{Disk: 3})
	offers := allOfType[peermsg.SnapshotOffer](s.runAlone(2, 3*turnClusterTick))
	require.NotEmpty(t, offers)
	s.serve(s.query(2, 0), s.command(1, "anne"))

	var servedAt paxos.Slot
	for i := 0; i < 1000 && !s.cores[2].status().Quarantined; i++ {
		c := s.query(2, time.Hour)
		s.now = s.now.Add(turnClusterTick)
		if s.round(); s.results[c] == nil {
			servedAt = s.cores[2].status().Slot
		}
	}
	require.Less(t, servedAt, s.cores[2].status().Slot)

	s.post(3, 2, peermsg.ChunkRequest{Want: chunked.Want{Name: offers[0].Offer.Name()}},
		peermsg.Ping{Number: peermsg.UrgentPing})
	out := s.turn(2).all
	require.NotEmpty(t, allOfType[peermsg.SnapshotWithdrawn](out))
	require.False(t, allOfType[peermsg.PongCondition](out)[0].Condition.CanLead)
}

func TestQuarantinedLeaderDropsItsResponsesAndBatches(t *testing.T) {
	s := newTurnCluster(t, withDivergentN2)
	var servedAt paxos.Slot
	for i := 0; i < 1000 && !s.cores[2].status().Quarantined; i++ {
		s.command(2, "anne "+strings.Repeat("x", base.DefaultLimits.FullBatchBytes()))
		s.now = s.now.Add(5 * turnClusterTick)
		for _, c := range allOfType[*call.Call](s.round().all) {
			if s.results[c] == nil {
				servedAt = s.cores[2].status().Slot
			}
		}
	}
	require.True(t, s.cores[2].status().Quarantined)
	require.Less(t, servedAt, s.cores[2].status().Slot)
	require.False(t, s.repeatsABatch(2))
}

func TestLogOfAQuarantinedMemberIsBounded(t *testing.T) {
	s := newTurnCluster(t, func(o *Options) { withDivergentN2(o); withLowLimits(o); small(o) })
	s.elect(1)
	s.serve(s.command(1, "anne"))
	s.runUntil("the quarantine", func() bool { return s.cores[2].status().Quarantined })
	for range 20 {
		s.serve(s.command(1, "anne "+strings.Repeat("x", lowLimits.PinnedLogBytes/8)))
		s.runFor(DefaultLeaderTimeout)
	}
	require.Less(t, s.cores[2].status().LogBytes, 2*lowLimits.PinnedLogBytes)
}

// Each comparison reads the whole state of every member.
func TestClusterRestsAfterAComparisonThatCoversAllCommands(t *testing.T) {
	s := newTurnCluster(t, func(o *Options) { o.CompareEvery = time.Second })
	s.runFor(3 * time.Second)
	s.serve(s.command(2, "anne"))
	s.turn(2)
	s.serve(s.command(2, "anne")) // This one shares its batch with the request for a comparison.
	s.runFor(time.Second / 2)
	before := s.cores[2].status().Slot
	s.runFor(20 * time.Second)
	require.Equal(t, before, s.cores[2].status().Slot)
}

func TestCloseDoesNotWaitForALongChecksum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stats databaseStats
		c := newCluster(t, 1, func(o *Options) {
			o.Machine, o.CompareEvery = func() paxos.StateMachine { return stats.newDatabase(t) }, time.Second
		})
		c.joined()
		time.Sleep(2 * time.Second)
		stats.passTime.Store(int64(time.Minute))
		c.invoke(1, "anne")
		time.Sleep(3 * time.Second)
		require.Positive(t, stats.reading.Load())
		start := time.Now()
		require.NoError(t, c.nodes[1].Close())
		require.Less(t, time.Since(start), 10*time.Second)
	})
}

// After a restart, the member would count as an independent witness for the snapshot's sender.
func TestSnapshotIsNotKeptUnlessItsSourceIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isFull atomic.Bool
		s := newScript(t, func(o *Options) {
			o.files = membertest.HookFiles(o.files, func(_, name string) error {
				if isFull.Load() && strings.HasPrefix(name, divergence.QuarantineStateFile) {
					return io.ErrShortWrite
				}
				return nil
			})
		})
		isFull.Store(true)
		s.send(1, s.welcomeAhead(100))
		await.Receive(t, "the stop", s.member.Done())
		s.kill(2)
		isFull.Store(false)
		s.start(2)
		s.await(2, "the recovery", func(s Status) bool { return s.Joined })
		require.LessOrEqual(t, s.nodes[2].Status().Slot, s.slot)
	})
}
