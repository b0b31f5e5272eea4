package disk

import (
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// newParts returns a log whose last segment, log-4, refers to votes in log-2 and log-3.
func newParts(t *testing.T) (*Memory, *Log) {
	setLarge(t, 1)
	files := &Memory{}
	log, err := Create(files, node)
	require.NoError(t, err)
	for slot := paxos.Slot(1); slot <= 9; slot++ {
		log.Append(vote(slot))
		if slot%3 == 0 {
			log.Append(checkpoint(slot/2+1, "state"))
		}
		require.NoError(t, log.Sync())
	}
	log.Append([]paxos.Write{paxos.Voted{Slot: 6, Vote: paxos.Vote{BallotNum: paxos.Ballot{N: 2, Leader: 1}}}})
	require.NoError(t, log.Sync())
	return files, log
}

// with returns a copy of a directory in which one file is replaced, or removed if bytes is nil.
func (m *Memory) with(name string, bytes []byte) *Memory {
	c := &Memory{}
	for _, f := range m.files {
		if f.name != name {
			c.files = append(c.files, &memoryFile{name: f.name, bytes: slices.Clone(f.bytes)})
		} else if bytes != nil {
			c.files = append(c.files, &memoryFile{name: name, bytes: bytes})
		}
	}
	return c
}

// A checkpoint does not rewrite votes. Open must still recover them all, and a segment is removed
// once its votes are obsolete.
func TestCheckpointKeepsVotesInOldSegments(t *testing.T) {
	files, log := newParts(t)
	require.NoError(t, log.clean())
	requireFiles(t, files, "log-2", "log-3", "log-4", "state-1")
	copied := files.with("", nil)
	again, err := Open(copied, node)
	require.NoError(t, err)
	require.Equal(t, 5, again.durable.Accepted.Len())
	requireDurable(t, log.Durable(), again.Durable())
	requireFiles(t, copied, "log-2", "log-3", "log-5", "state-1")

	log.Append(checkpoint(9, "state"))
	require.NoError(t, log.Sync())
	require.NoError(t, log.clean())
	requireFiles(t, files, "log-4", "log-5", "state-1")
}

func TestRetainedLogDoesNotKeepObsoleteSnapshots(t *testing.T) {
	setLarge(t, 10_000)
	files := &Memory{}
	log := must(Create(files, node))
	state := paxos.State{Machine: strings.Repeat("s", large-1)}
	for slot := paxos.Slot(1); slot <= 20; slot++ {
		log.Append(append(vote(slot), paxos.Checkpointed{Slot: slot, First: 1, State: state}))
		require.NoError(t, log.Sync())
		require.LessOrEqual(t, len(log.earlier), 2)
	}
	requireDurable(t, log.Durable(), must(Open(files.with("", nil), node)).Durable())
}

// Open must detect missing or changed votes in earlier segments.
func TestCorruptOldSegmentIsDetected(t *testing.T) {
	files, log := newParts(t)
	_, err := Open(files.with("log-2", nil), node)
	require.ErrorContains(t, err, "memory: log-2: the segment is missing (128 bytes of votes); synced data is lost")
	require.NotErrorIs(t, err, fs.ErrNotExist, "this would mean that there is no log")

	whole, err := files.Read("log-2")
	require.NoError(t, err)
	for size := range whole {
		if _, err := Open(files.with("log-2", whole[:size]), node); err != nil || len(whole)-size >= alignment {
			require.ErrorContains(t, err, "memory: log-2: byte ", "cut to %d bytes", size)
		}
	}
	refused := 0
	for bit := range 8 * len(whole) {
		changed := slices.Clone(whole)
		changed[bit/8] ^= 1 << (bit % 8)
		again, err := Open(files.with("log-2", changed), node)
		if err != nil {
			refused++
			require.ErrorContains(t, err, "memory: log-2: byte ")
			continue
		}
		requireDurable(t, log.Durable(), again.Durable())
	}
	require.Greater(t, refused, 8*len(whole)/2, "all but the space between records")
}

// Copying a long retained log would stall the node at each checkpoint.
func TestVotesInManySegmentsAreNotCopied(t *testing.T) {
	setLarge(t, 1000)
	files := &Memory{}
	log := must(Create(files, node))
	for slot := paxos.Slot(1); slot <= 10; slot++ {
		log.Append(append(voteFor(slot, strings.Repeat("x", large)), paxos.Checkpointed{Slot: slot, First: 1}))
		require.NoError(t, log.Sync())
		require.Less(t, len(must(files.Read(segmentName(log.Segment())))), 2*large)
	}
}
