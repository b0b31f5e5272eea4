package proposer

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func TestLaneIDsNeverRepeatAcrossRestarts(t *testing.T) {
	const disk = math.MaxUint64 - 5
	client, seq := firstLaneID(disk, 3, 7)
	require.Equal(t, []uint64{3<<32 - 6, 7 << 32}, []uint64{uint64(client), seq}, "those of earlier releases")
	require.True(t, isLaneOf(client, disk))
	require.False(t, isLaneOf(client, disk-1))

	lastSeq := map[paxos.ClientID]uint64{}
	for _, boot := range []uint64{1, 2, 1<<31 - 1, 1 << 31, 1<<32 - 1, 1 << 32, 1<<32 + 1, 1 << 40} {
		for lane := range base.MaxProposals {
			client, seq := firstLaneID(disk, lane, boot)
			if last, used := lastSeq[client]; used {
				require.Greater(t, seq, last, "boot %d", boot)
			}
			lastSeq[client] = seq
		}
	}
}

func TestRenewedLaneIDsAreAcceptedAndDistinct(t *testing.T) {
	sessions, seen := paxos.Sessions{{ClientID: math.MaxUint64 - 1<<50}}, map[paxos.ClientID]bool{}
	for _, self := range []paxos.NodeID{1, paxos.MaxAddress} {
		for disk := range paxos.DiskID(3) {
			for lane := range base.MaxProposals {
				client, err := renewedLaneID(sessions, self, disk, lane)
				require.NoError(t, err)
				require.False(t, sessions.Forgot(client))
				require.False(t, seen[client])
				seen[client] = true
			}
		}
	}
	_, err := renewedLaneID(paxos.Sessions{{ClientID: math.MaxUint64 - 1}}, 1, 1, 0)
	require.ErrorIs(t, err, errNoClientIDs)
}

func TestBatchOvertakenByItsReplacementIsRetried(t *testing.T) {
	p := New(membertest.Env(), 7, 0, 0)
	b, retried := startBatchOf(p, 2), 0
	retry := func(_ Batch, calls []*call.Call) { retried += len(calls) }
	p.TakeStranded(paxos.Sessions{{ClientID: b.Client, Seq: b.Seq, Slot: 1}}, retry)
	require.Zero(t, retried, "the session still has its output")
	p.TakeStranded(paxos.Sessions{{ClientID: b.Client, Seq: b.Seq + 1, Slot: 2}}, retry)
	require.Equal(t, 2, retried)
	require.Greater(t, startBatchOf(p, 1).Seq, b.Seq+1)
}

func TestOffsetIsEvenAndLeavesRoomBelowTheNextProcess(t *testing.T) {
	seq := startBatchOf(New(membertest.Env(), 7, 1, math.MaxUint64), 1).Seq
	require.EqualValues(t, 1<<32+1<<30, seq)
}

func TestLaneOfAnOldCopySkipsTheNumbersOfTheOriginal(t *testing.T) {
	for last, next := range map[uint64]uint64{
		103:  104, // the replacement of its own output
		5000: 5102,
		5001: 5102,
	} {
		p := New(membertest.Env(), 7, 0, 100)
		b := startBatchOf(p, 1)
		p.TakeStranded(paxos.Sessions{{ClientID: b.Client, Seq: last, Slot: 1}}, func(Batch, []*call.Call) {})
		require.Equal(t, next, startBatchOf(p, 1).Seq, "after %d", last)
	}
}

func TestRefusedBatchIsRetriedUnderANewID(t *testing.T) {
	p := New(membertest.Env(), 7, 0, 0)
	b, retried := startBatchOf(p, 2), 0
	expired := paxos.Sessions{{ClientID: b.Client}}
	require.True(t, expired.Forgot(b.Client))

	retry := func(_ Batch, calls []*call.Call) { retried += len(calls) }
	require.NoError(t, p.TakeRefused(paxos.Answer{ClientID: b.Client, Seq: b.Seq}, expired, retry))
	require.Equal(t, 2, retried)
	require.False(t, expired.Forgot(startBatchOf(p, 2).Client))
}

// An output that nobody replaces stays in every snapshot.
func TestLargeOutputIsReplacedByItsOwnerOrElseByTheLeader(t *testing.T) {
	laneOf := func(disk paxos.DiskID) paxos.ClientID {
		return startBatchOf(New(membertest.Env(), disk, 0, 0), 1).Client
	}
	large := strings.Repeat("x", 1<<20)
	for name, test := range map[string]struct {
		client               paxos.ClientID
		output               string
		byFollower, byLeader bool
	}{
		"its own":             {laneOf(1), large, true, true},
		"a small one":         {laneOf(1), "x", false, false},
		"another voter's":     {laneOf(2), large, false, false},
		"a lost directory's":  {laneOf(9), large, false, true},
		"a similar directory": {laneOf(2 + base.MaxProposals<<32), large, false, true},
	} {
		r := membertest.Node().Replica
		r.Sessions = paxos.Sessions{{ClientID: test.client, Seq: 4, Slot: 1, Output: test.output}}
		for leading, want := range map[bool]bool{false: test.byFollower, true: test.byLeader} {
			replaced := false
			New(membertest.Env(), 1, 0, 0).LargeOutputs(r, leading, func(client paxos.ClientID, seq uint64) {
				require.Equal(t, test.client, client)
				require.EqualValues(t, 5, seq, "the lane's next batch has 6")
				replaced = true
			})
			require.Equal(t, want, replaced, "%s, leading: %v", name, leading)
		}
	}
}
