package disk

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func voteFor(slot paxos.Slot, input string) []paxos.Write {
	v := paxos.Vote{BallotNum: paxos.Ballot{N: 1, Leader: 1}, Proposal: paxos.Proposal{Input: input}}
	return []paxos.Write{paxos.Voted{Slot: slot, Vote: v}}
}

// The log reuses the memory of some records. A later vote must not overwrite one that is in flight.
func TestVotesOfAnySizeSurviveOverlappingFlushes(t *testing.T) {
	files := &Memory{}
	log := must(Create(files, node))
	log.Append(vote(1))
	for i, size := range []int{100, 100, maxRetainedRecord + 1, 1, 1, 1} {
		run := log.beginFlush()
		log.Append(voteFor(paxos.Slot(2+i), strings.Repeat("x", size)))
		run()
		require.NoError(t, log.endFlush())
	}
	require.NoError(t, log.Close())
	recovered := must(Inspect(files)).Durable
	require.Equal(t, 7, recovered.Accepted.Len())
}

// A later fsync could succeed although the kernel has dropped the pages of the failed one.
func TestBrokenLogBeginsNoFlush(t *testing.T) {
	files := &flaky{left: -1}
	log := must(Create(files, node))
	log.Append(vote(1))
	files.left = 0
	require.ErrorIs(t, log.Sync(), errDisk)
	log.Append(vote(2))
	require.Nil(t, log.beginFlush())
}

func TestSyncDuringAFlushDoesNotClaimDurability(t *testing.T) {
	log := must(Create(&Memory{}, node))
	log.Append(vote(1))
	require.NotNil(t, log.beginFlush())
	require.Error(t, log.Sync())
}

// One damaged byte must not make an acknowledged record pass for a torn one. Other records must not
// pay for that with a second fsync.
func TestExactlyTheRecordsThatOneByteCouldTearAreProtected(t *testing.T) {
	for at := range sector {
		record := make([]byte, sector)
		record[at] = 1
		require.True(t, resemblesTorn(record, 0), "byte %d", at)
		record[(at+1)%sector] = 1
		require.False(t, resemblesTorn(record, 0), "byte %d and the next", at)
	}
}
