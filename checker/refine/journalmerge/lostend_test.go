package journalmerge

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

// cutEnd removes up to so many bytes from a journal, but keeps its header and the node's start.
func cutEnd(t *testing.T, path string, lost int) {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	const blockHead = 8
	kept := bytes.IndexByte(data, '\n') + 1
	for range 2 {
		kept += blockHead + int(binary.LittleEndian.Uint32(data[kept:]))
	}
	require.NoError(t, os.Truncate(path, int64(max(kept, len(data)-lost))))
}

func TestJournalsThatLostTheirEndsAreNoViolation(t *testing.T) {
	seeds, byDisk, byMessage := 20, 0, 0
	if testenv.AtLeast(testenv.Release) {
		seeds = 100
	}
	for seed := range uint64(seeds) {
		c := newCluster(t, seed, 60, "")
		c.run()
		paths, err := filepath.Glob(filepath.Join(c.dir, "*", "*"+journal.Suffix))
		require.NoError(t, err)
		random := rand.New(rand.NewPCG(seed, 1))
		for range 1 + random.IntN(3) {
			cutEnd(t, paths[random.IntN(len(paths))], 1<<random.IntN(13))
		}
		result, validated := mergeAndValidate(t, c.dir)
		requireNoViolation(t, result, validated, "seed %d", seed)
		if strings.Contains(result.Partial, "its disk has writes") {
			byDisk++
		} else if strings.Contains(result.Partial, "may have lost its end") {
			byMessage++
		}
	}
	assert.Positive(t, byDisk)
	assert.Positive(t, byMessage)
}

func TestOnlyADiskThatLostNothingIsAheadOfItsJournal(t *testing.T) {
	low, high := paxos.Ballot{N: 1, Leader: 1}, paxos.Ballot{N: 2, Leader: 1}
	vote := func(slot paxos.Slot, b paxos.Ballot) paxos.Write {
		return paxos.Voted{Slot: slot, Vote: paxos.Vote{BallotNum: b}}
	}
	diskWith := func(writes ...paxos.Write) *paxos.Durable {
		d := &paxos.Durable{Disk: 1}
		for _, w := range writes {
			d.Apply(w)
		}
		return d
	}
	n := node{disk: *diskWith(vote(1, low))}
	for _, lost := range []paxos.Write{vote(2, low), vote(1, high), vote(1, paxos.Ballot{}),
		paxos.Promised{BallotNum: high}, paxos.Scouted{BallotNum: high}, paxos.Checkpointed{Slot: 3, First: 2}} {
		assert.True(t, n.lacksWrites(nil, diskWith(vote(1, low), lost)), lost)
	}
	assert.False(t, n.lacksWrites(nil, diskWith(vote(1, low))), "the same disk")
	assert.False(t, n.lacksWrites(nil, diskWith(vote(2, high))), "a vote is lost")
	other := diskWith(vote(1, low), vote(2, low))
	other.Disk = 2
	assert.False(t, n.lacksWrites(nil, other), "another disk")
}
