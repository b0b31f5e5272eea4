package disk

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// withSegment returns the store's directory with other bytes in its segment, and further empty
// files.
func (s *store) withSegment(b []byte, empty ...string) *Memory {
	files := &Memory{files: []*memoryFile{{name: "log-2", bytes: b}, {name: "state-1", bytes: s.state}}}
	for _, name := range empty {
		must(files.Create(name))
	}
	return files
}

func (s *store) end() int { return s.ends[len(s.ends)-1] }

func (s *store) closedName() string { return closedName(part{number: 2, size: s.end()}) }

func requireRefused(t *testing.T, files Files, want string) {
	t.Helper()
	names := must(files.List())
	damage := must(Inspect(files)).Damage
	require.Len(t, damage, 1)
	_, err := Open(files, node)
	for _, err := range []error{damage[0], err} {
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, err, "synced data is lost: move the data directory aside")
	}
	require.Equal(t, names, must(files.List()), "what is refused stays as it is")
}

func TestClosedLogThatLacksItsEndIsRefused(t *testing.T) {
	s := newStore(t)
	lastMark := tornBytes(s.bytes, 0)
	for size := range lastMark {
		requireRefused(t, s.withSegment(s.bytes[:size], s.closedName()), "log-2: byte ")

		zeroed := slices.Clone(s.bytes) // as by a copy that has allocated the file first
		clear(zeroed[size:])
		_, err := Open(s.withSegment(zeroed, s.closedName()), node)
		require.ErrorContains(t, err, "synced data is lost", "zeros from byte %d", size)
	}
	for size := lastMark; size <= len(s.bytes); size++ {
		_, err := Open(s.withSegment(s.bytes[:size], s.closedName()), node)
		require.NoError(t, err, "only unused space is missing")
	}

	files := s.withSegment(s.bytes, s.closedName())
	require.NoError(t, files.Remove("log-2"))
	requireRefused(t, files, "log-2: the newest segment is missing")
}

// A release that does not know the file leaves it behind, and goes on to later segments.
func TestMarkOfAnEarlierSegmentIsIgnored(t *testing.T) {
	s := newStore(t)
	files := s.withSegment(s.bytes, "closed-1-99999", "closed-2-99999.new", "closed-for-repairs", "closed-2-99999.bak")
	require.Empty(t, must(Inspect(files)).Damage)
	must(Open(files, node))
	require.ElementsMatch(t, []string{"state-1", "log-3", "head-3", "closed-for-repairs", "closed-2-99999.bak"},
		must(files.List()))
}

type tailRecorder struct {
	Files
	tails    [][2]int
	unmarked error
}

func (r *tailRecorder) Unwrap() Files              { return r.Files }
func (r *tailRecorder) CannotMarkClosed(err error) { r.unmarked = err }
func (r *tailRecorder) DroppingTail(_ string, offset, size int) {
	r.tails = append(r.tails, [2]int{offset, size})
}

func TestDroppedTailIsReported(t *testing.T) {
	s := newStore(t)
	last := s.ends[len(s.ends)-2]
	for size, want := range map[int][][2]int{len(s.bytes): nil, last: nil, last + 100: {{last, 100}}} {
		files := &tailRecorder{Files: s.withSegment(s.bytes[:size], "head-2")}
		must(Open(files, node))
		require.Equal(t, want, files.tails, "cut to %d bytes", size)
	}
}

// Whenever the power fails within Close, the log opens. Once Close has returned, its mark is
// durable.
func TestPowerLossWithinClose(t *testing.T) {
	for seed := range uint64(20) {
		for operations, closed := 0, false; !closed; operations++ {
			files := &fragile{files: map[string]*fragileFile{}, left: 1 << 30}
			log := must(Create(files, node))
			log.Append([]paxos.Write{paxos.Promised{BallotNum: paxos.Ballot{N: 1, Leader: 1}}})
			files.left = operations
			closed = log.Close() == nil

			after := files.crash(rand.New(rand.NewPCG(seed, 0)))
			if closed {
				require.Contains(t, after.files, closedName(log.part))
			}
			_, err := Open(after, node)
			require.NoError(t, err, "seed %d, after %d operations", seed, operations)
		}
	}
}

func TestCloseLeavesAReplacedDirectoryAlone(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	log := must(Create(Dir(dir), node))
	require.NoError(t, os.Rename(dir, dir+".old"))
	require.NoError(t, os.CopyFS(dir, os.DirFS(dir+".old")))
	require.NoError(t, log.Close())
	require.NotContains(t, must(Dir(dir).List()), closedName(log.part))
}

func TestLatestMarkCountsInAnyOrder(t *testing.T) {
	s := newStore(t)
	for _, marks := range [][]string{{"closed-1-16", s.closedName()}, {s.closedName(), "closed-1-16"}} {
		requireRefused(t, s.withSegment(s.bytes[:s.ends[1]], marks...), "the intact records end")
	}
}

func TestBytesBehindAClosedLogAreNoDroppedTail(t *testing.T) {
	s := newStore(t)
	files := &tailRecorder{Files: s.withSegment(append(s.bytes, 1), s.closedName())}
	must(Open(files, node))
	require.Empty(t, files.tails)
}

// Each member's directory is observed. Its votes must not go to a file that has no name.
func TestObservedLogNoticesThatItsSegmentIsRemoved(t *testing.T) {
	dir := Dir(t.TempDir())
	log := must(Create(&tailRecorder{Files: dir}, node))
	require.NoError(t, dir.Remove("log-1"))
	log.Append(vote(1))
	require.ErrorContains(t, log.Close(), "removed while the node ran")
}

func TestFailedMarkGoesToTheObserver(t *testing.T) {
	dir := &flaky{left: -1}
	files := &tailRecorder{Files: dir}
	log := must(Create(files, node))
	dir.left = 0
	require.NoError(t, log.Close())
	require.ErrorIs(t, files.unmarked, errDisk)
}
