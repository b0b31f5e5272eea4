package disk

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// A store is a segment, its snapshot file, and the durable state after each of its records.
type store struct {
	bytes  []byte
	state  []byte
	states [][]byte
	ends   []int
}

func (s *store) add(l *Log) {
	d := l.Durable()
	s.states, s.ends = append(s.states, wire.AppendDurable(nil, &d)), append(s.ends, l.size)
}

// newStore writes some records. The last one has several sectors, and unused space follows.
func newStore(t *testing.T) store { return newStoreEndingIn(t, strings.Repeat("long", 400)) }

// newStoreEndingIn is newStore with the given command in the last vote.
func newStoreEndingIn(t *testing.T, command string) store {
	setLarge(t, 1)
	var s store
	files := &Memory{}
	log, err := Create(files, node)
	require.NoError(t, err)
	next := steps(2)
	first := paxos.Checkpointed{Slot: 1, First: 1, State: paxos.State{Machine: "all accounts"}}
	require.NoError(t, log.Store(first.Slot, first.State.Machine))
	log.Append([]paxos.Write{first})
	require.NoError(t, log.Sync())
	s.add(log)
	for len(s.ends) < 12 {
		writes := slices.DeleteFunc(next(), func(w paxos.Write) bool { _, ok := w.(paxos.Checkpointed); return ok })
		if len(writes) > 0 {
			log.Append(writes)
			require.NoError(t, log.Sync())
			s.add(log)
		}
	}
	log.Append([]paxos.Write{paxos.Voted{Slot: 90, Vote: paxos.Vote{Proposal: paxos.Proposal{Input: command}}}})
	require.NoError(t, log.Sync())
	s.add(log)
	s.bytes, err = files.Read("log-2")
	require.NoError(t, err)
	s.state, err = files.Read("state-1")
	require.NoError(t, err)
	s.bytes = append(slices.Clone(s.bytes), make([]byte, 100)...)
	return s
}

// reopen opens a log with these bytes, and returns the index of the recovered state, or -1.
func (s *store) reopen(t *testing.T, b []byte) (int, error) {
	files := s.withSegment(b, "head-2")
	log, err := Open(files, node)
	if err != nil {
		require.Len(t, files.files, 3, "what is refused stays as it is")
		return -1, err
	}
	d := log.Durable()
	state := wire.AppendDurable(nil, &d)
	return slices.IndexFunc(s.states, func(s []byte) bool { return bytes.Equal(s, state) }), nil
}

// A log that ends within a record recovers the state before or after that record.
func TestTruncatedLogRecoversWholeRecords(t *testing.T) {
	s := newStore(t)
	for size := range s.bytes {
		state, err := s.reopen(t, s.bytes[:size])
		last, _ := slices.BinarySearch(s.ends, size+1) // the first record that is cut, or else the end
		switch {
		case err != nil:
			require.Zero(t, last, "cut to %d bytes: %v", size, err)
		case state == last:
			require.Less(t, s.ends[last]-size, alignment, "only the space between two records is missing")
		default:
			require.Equal(t, last-1, state, "cut to %d bytes", size)
		}
	}
}

// Open must detect every flipped bit that changes the recovered state.
func TestFlippedBitsAreDetected(t *testing.T) {
	for name, command := range map[string]string{
		"text":               strings.Repeat("long", 400),
		"sector of zeros":    "page" + strings.Repeat("\x00", 2*sector),
		"one bit per sector": strings.Repeat("\x01"+strings.Repeat("\x00", sector-1), 2),
	} {
		t.Run(name, func(t *testing.T) { testFlippedBits(t, newStoreEndingIn(t, command)) })
	}
}

// One bad sector can hold the end of a record with zeros, and the record that vouches for it.
func TestDamageToTheLastTwoRecordsIsDetected(t *testing.T) {
	s := newStoreEndingIn(t, "page"+strings.Repeat("\x00", 2*sector))
	end := len(strings.TrimRight(string(s.bytes), "\x00"))
	for i := end - 100; i < end; i++ {
		s.bytes[i] ^= 0x55
	}
	_, err := s.reopen(t, s.bytes)
	require.ErrorContains(t, err, "corrupt record")
}

func testFlippedBits(t *testing.T, s store) {
	refused := 0
	for bit := range 8 * len(s.bytes) {
		s.bytes[bit/8] ^= 1 << (bit % 8)
		state, err := s.reopen(t, s.bytes)
		s.bytes[bit/8] ^= 1 << (bit % 8)
		if err != nil {
			refused++
			require.ErrorContains(t, err, "memory: log-2: byte ")
			require.ErrorContains(t, err, "join with an empty one")
			continue
		}
		require.Equal(t, len(s.states)-1, state, "bit %d", bit)
	}
	unused := 100 + (len(s.ends)+1)*alignment
	require.Greater(t, refused, 8*(len(s.bytes)-unused))
}

// Open must detect every missing or changed byte of a snapshot file.
func TestCorruptSnapshotIsDetected(t *testing.T) {
	s := newStore(t)
	whole := s.state
	refused := func(format string, a ...any) {
		_, err := s.reopen(t, s.bytes)
		require.ErrorContains(t, err,
			"memory: state-1: corrupt snapshot: got "+fmt.Sprintf(format, a...)+", want 12 bytes with e24877e2; ")
	}
	for size := range whole {
		s.state = whole[:size]
		refused("%d bytes with checksum %08x", size, checksum(s.state))
	}
	for bit := range 8 * len(whole) {
		s.state = slices.Clone(whole)
		s.state[bit/8] ^= 1 << (bit % 8)
		refused("12 bytes with checksum %08x", checksum(s.state))
	}
	s.state = append(whole, 0) // unused space
	state, err := s.reopen(t, s.bytes)
	require.NoError(t, err)
	require.Equal(t, len(s.states)-1, state)

	_, err = Open(&Memory{files: []*memoryFile{{name: "log-2", bytes: s.bytes}, {name: "head-2"}}}, node)
	require.ErrorContains(t, err, "memory: state-1: the snapshot file is missing (12 bytes); synced data is lost")
	require.NotErrorIs(t, err, fs.ErrNotExist, "this would mean that there is no log")
}

// Open drops the last record if it lacks sectors, and rejects any earlier one that does.
func TestOnlyLastRecordMayBeTorn(t *testing.T) {
	s := newStore(t)
	last := len(s.ends) - 1
	begin, end := s.ends[last-1], s.ends[last]
	var sectors [][2]int
	for at := begin; at < end; at = (at/sector + 1) * sector {
		sectors = append(sectors, [2]int{at, min(end, (at/sector+1)*sector)})
	}
	require.Greater(t, len(sectors), 3)
	for lost := 1; lost < 1<<len(sectors); lost++ {
		b := slices.Clone(s.bytes)
		for i, part := range sectors {
			if lost>>i&1 == 1 {
				clear(b[part[0]:part[1]])
			}
		}
		state, err := s.reopen(t, b)
		require.NoError(t, err, "lost %b", lost)
		require.Equal(t, last-1, state, "lost %b", lost)
	}
	clear(s.bytes[s.ends[3]:s.ends[4]])
	_, err := s.reopen(t, s.bytes)
	require.ErrorContains(t, err, "corrupt record, synced before the intact one at byte ")
}

// Open rejects a valid record that comes from another offset or file.
func TestMisplacedRecordsAreRejected(t *testing.T) {
	s, other := newStore(t), newStore(t)
	end := s.ends[2]
	b := append(s.bytes[:end:end], s.bytes[s.ends[0]:s.ends[1]]...) // a record of the same file, at another place
	_, err := s.reopen(t, b)
	require.ErrorContains(t, err, "invalid record header")
	c, _, err := (&segment{bytes: other.bytes}).start()
	require.NoError(t, err)
	c.durable.Scouted.N++
	first, err := seal(appendStart(make([]byte, headerSize), &c), 0, 0)
	require.NoError(t, err)
	require.Len(t, first, s.ends[0])
	_, err = s.reopen(t, append(first, s.bytes[s.ends[0]:s.ends[1]]...)) // the right place, in another file
	require.ErrorContains(t, err, "invalid record header")
}

func TestNewerFormatIsRejected(t *testing.T) {
	s := newStore(t)
	content, _, ok := (&segment{bytes: s.bytes}).record(0)
	require.True(t, ok)
	newer := append(make([]byte, headerSize), content...)
	newer[headerSize+1]++
	newer, err := seal(newer, 0, 0)
	require.NoError(t, err)
	_, err = s.reopen(t, newer)
	require.EqualError(t, err, "memory: log-2: log format 5.5 is above 5.4: a newer program wrote it")
}

func TestRemovedDirectoryBreaksTheLog(t *testing.T) {
	for name, notice := range map[string]func(*Log) error{
		"idle": (*Log).Check,
		"writing": func(l *Log) error {
			l.Append([]paxos.Write{paxos.Promised{BallotNum: paxos.Ballot{N: 1, Leader: 1}}})
			return l.Sync()
		},
	} {
		dir := t.TempDir()
		log, err := Create(Dir(dir), node)
		require.NoError(t, err)
		require.NoError(t, notice(log), name)
		require.NoError(t, os.RemoveAll(dir))
		require.ErrorContains(t, notice(log), "log-1 was removed while the node ran", name)
		require.Error(t, log.Close(), name)
	}
}

func TestMovedDirectoryCanBeMovedBack(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "N1")
	log := must(Create(Dir(dir), node))
	log.Append(vote(1))
	require.NoError(t, log.Sync())
	require.NoError(t, os.Rename(dir, dir+".moved"))
	log.Append(vote(2))
	require.Regexp(t, "move it back .*; if not, synced data is lost", log.Sync())
	require.Error(t, log.Close())

	require.NoError(t, os.Rename(dir+".moved", dir))
	log = must(Open(Dir(dir), node))
	require.EqualValues(t, 2, log.Latest())
	require.NoError(t, log.Close())
}

// A command may hold any bytes. If they passed for a later record, a crash would look like damage.
func TestRecordWithinATornCommandIsNoSuccessor(t *testing.T) {
	s := newStore(t)
	inside := s.ends[len(s.ends)-2] + sector
	forged := must(seal(append(make([]byte, headerSize), "content"...), checksumOf(s.bytes), inside))
	recovered, err := s.reopen(t, append(s.bytes[:inside], forged...))
	require.NoError(t, err)
	require.Equal(t, len(s.states)-2, recovered)
}
