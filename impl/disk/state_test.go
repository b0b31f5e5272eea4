package disk

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// setLarge lowers the size from which a snapshot gets its own file.
func setLarge(t testing.TB, bytes int) {
	old := large
	large = bytes
	t.Cleanup(func() { large = old })
}

func checkpoint(slot paxos.Slot, machine string) []paxos.Write {
	return []paxos.Write{paxos.Checkpointed{Slot: slot, First: slot, State: paxos.State{Machine: machine}}}
}

func vote(slot paxos.Slot) []paxos.Write {
	return []paxos.Write{paxos.Voted{Slot: slot, Vote: paxos.Vote{BallotNum: paxos.Ballot{N: 1, Leader: 1}}}}
}

// requireFiles compares the names of all files that have contents, except the lock.
func requireFiles(t *testing.T, files Files, want ...string) {
	t.Helper()
	names, err := files.List()
	require.NoError(t, err)
	require.ElementsMatch(t, want, slices.DeleteFunc(names, func(name string) bool {
		_, isClosed := parseClosed(name)
		return name == "lock" || strings.HasPrefix(name, headPrefix) || isClosed
	}))
}

func TestLargeSnapshotIsWrittenOnce(t *testing.T) {
	for name, files := range map[string]Files{"directory": Dir(t.TempDir()), "memory": &Memory{}} {
		t.Run(name, func(t *testing.T) {
			log, err := Create(files, node)
			require.NoError(t, err)
			states := []string{strings.Repeat("a", large), strings.Repeat("b", 5*large+1), strings.Repeat("c", 2*large)}
			for i, state := range states {
				slot := paxos.Slot(10 * (i + 1))
				require.NoError(t, log.Store(slot, state))
				log.Append(checkpoint(slot, state))
				require.NoError(t, log.Sync())
				require.Less(t, log.firstEnd, 100)
			}
			requireFiles(t, files, "log-3", "log-4", "state-2", "state-3")
			for segment := range 3 {
				require.NoError(t, log.Close())
				log, err = Open(files, node)
				require.NoError(t, err)
				require.Equal(t, states[2], log.Durable().State.Machine)
				requireFiles(t, files, segmentName(uint64(5+segment)), "state-3")
			}
			require.NoError(t, log.Store(40, states[0]))
			requireFiles(t, files, "log-7", "state-3", "state-4")

			small := strings.Repeat("s", large-1)
			require.NoError(t, log.Store(50, small))
			log.Append(checkpoint(50, small))
			require.NoError(t, log.Sync())
			require.Greater(t, log.firstEnd, large)
			require.NoError(t, log.Store(51, small))
			requireFiles(t, files, "log-8")
			require.NoError(t, log.Close())
			require.ErrorIs(t, log.Store(60, states[0]), fs.ErrClosed)
		})
	}
}

func TestSnapshotFileIsReusedOnlyForSameState(t *testing.T) {
	setLarge(t, 1)
	files := &Memory{}
	log, err := Create(files, node)
	require.NoError(t, err)
	sync := func(slot paxos.Slot, machine, file string) {
		t.Helper()
		log.Append(checkpoint(slot, machine))
		require.NoError(t, log.Sync())
		require.Equal(t, file, log.state.name())
		copied := &Memory{}
		for _, f := range files.files {
			copied.files = append(copied.files, &memoryFile{name: f.name, bytes: slices.Clone(f.bytes)})
		}
		again, err := Open(copied, node)
		require.NoError(t, err)
		requireDurable(t, log.Durable(), again.Durable())
	}
	require.NoError(t, log.Store(10, "ten"))
	sync(9, "nine", "state-2") // no Store wrote it
	sync(10, "ten", "state-1") // its file was kept
	sync(10, "Ten", "state-3")
	require.NoError(t, log.Store(20, "twenty"))
	sync(20, "other", "state-5")
	sync(20, "twenty", "state-6") // the stored file was not needed
	require.NoError(t, log.Store(30, "thirty"))
	require.NoError(t, log.Store(40, "forty"))
	sync(40, "forty", "state-8")
	require.NoError(t, log.Store(50, "fifty"))
	requireFiles(t, files, segmentName(log.number), "state-8", "state-9")
	sync(60, "sixty", "state-10") // a peer's snapshot arrived first
}

// Open moves a large snapshot out of a segment, and does not write it again later.
func TestInlineSnapshotMovesToOwnFile(t *testing.T) {
	files := &Memory{}
	log, err := Create(files, node)
	require.NoError(t, err)
	state := strings.Repeat("x", large)
	log.Append(checkpoint(10, state))
	large++ // as in formats without snapshot files
	require.NoError(t, log.Sync())
	large--
	require.Greater(t, log.firstEnd, large)
	for range 2 {
		log, err = Open(files, node)
		require.NoError(t, err)
		require.Less(t, log.firstEnd, 100)
		require.Equal(t, state, log.Durable().State.Machine)
		requireFiles(t, files, segmentName(log.number), "state-1")
	}
}

// TestStoreConcurrentWithSync stores snapshots while another goroutine uses and closes the log.
func TestStoreConcurrentWithSync(t *testing.T) {
	setLarge(t, 10)
	for name, files := range map[string]Files{"directory": Dir(t.TempDir()), "memory": &Memory{}} {
		t.Run(name, func(t *testing.T) {
			log, err := Create(files, node)
			require.NoError(t, err)
			type stored struct {
				slot  paxos.Slot
				state string
				err   error
			}
			done := make(chan stored)
			store := func(slot paxos.Slot) {
				state := strings.Repeat("state", 10+int(slot))
				go func() { done <- stored{slot, state, log.Store(slot, state)} }()
			}
			store(1)
			checkpoints := 0
			began := time.Now()
			for slot := paxos.Slot(1); checkpoints < 20; slot++ {
				require.Less(t, time.Since(began), await.Limit, "timed out after %d of 20 checkpoints", checkpoints)
				log.Append(vote(slot))
				select {
				case s := <-done:
					require.NoError(t, s.err)
					log.Append(checkpoint(s.slot, s.state))
					checkpoints++
					store(slot + 1)
				default:
				}
				require.NoError(t, log.Sync())
			}
			want := log.Durable()
			require.NoError(t, log.Close())
			if err := await.Receive(t, "the last state", done).err; err != nil {
				require.ErrorIs(t, err, fs.ErrClosed)
			}
			log, err = Open(files, node)
			require.NoError(t, err)
			requireDurable(t, want, log.Durable())
			require.NoError(t, log.Close())
		})
	}
}

// full is a directory without space for snapshots.
type full struct{ Memory }

var errFull = errors.New("no space left on device")

func (f *full) Create(name string) (File, error) {
	file, err := f.Memory.Create(name)
	if strings.HasPrefix(name, statePrefix) {
		file = fullFile{file}
	}
	return file, err
}

type fullFile struct{ File }

func (fullFile) Write(b []byte) (int, error) { return 0, errFull }

// The log stays usable if a snapshot finds no space, and the incomplete file is removed.
func TestLogSurvivesFullDiskDuringSnapshot(t *testing.T) {
	files := &full{}
	log, err := Create(files, node)
	require.NoError(t, err)
	require.ErrorIs(t, log.Store(10, strings.Repeat("x", large)), errFull)
	requireFiles(t, files, "log-1")
	log.Append(vote(1))
	require.NoError(t, log.Sync())
}

// slow is a directory in which a write to a snapshot takes a second.
type slow struct{ Memory }

func (s *slow) Create(name string) (File, error) {
	file, err := s.Memory.Create(name)
	if strings.HasPrefix(name, statePrefix) {
		file = slowFile{file}
	}
	return file, err
}

type slowFile struct{ File }

func (f slowFile) Write(b []byte) (int, error) {
	time.Sleep(time.Second)
	return f.File.Write(b)
}

func TestCloseWaitsForAWriteToASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, err := Create(&slow{}, node)
		require.NoError(t, err)
		stored := make(chan error)
		go func() { stored <- log.Store(10, strings.Repeat("x", 4<<20)) }()
		synctest.Wait()

		start := time.Now()
		require.NoError(t, log.Close())
		require.Equal(t, time.Second, time.Since(start))
		require.ErrorIs(t, <-stored, fs.ErrClosed)
	})
}

// A reference from Keep stands for a large snapshot, also after a restart, and for as long as a
// reader is open.
func TestSnapshotReferenceSurvivesRestart(t *testing.T) {
	for name, files := range map[string]Files{"directory": Dir(t.TempDir()), "memory": &Memory{}} {
		t.Run(name, func(t *testing.T) {
			log, err := Create(files, node)
			require.NoError(t, err)
			keep := func(text string) string {
				return log.Keep(func(w io.Writer) error { _, err := io.WriteString(w, text); return err })
			}
			read := func(machine string) string {
				kept, err := log.OpenState(machine)
				require.NoError(t, err)
				text, err := io.ReadAll(kept)
				require.NoError(t, errors.Join(err, kept.Close()))
				return string(text)
			}
			small := strings.Repeat("s", large-1)
			require.Equal(t, small, keep(small))
			kept, err := log.OpenState(small)
			require.NoError(t, err)
			require.Nil(t, kept)

			first, second := strings.Repeat("first", large), strings.Repeat("second", large)
			machine := keep(first)
			require.Less(t, len(machine), 100)
			size, sum, ok := Kept(machine)
			require.True(t, ok)
			require.Equal(t, []any{uint64(len(first)), checksum([]byte(first))}, []any{size, sum})
			log.Append(checkpoint(10, machine))
			require.NoError(t, log.Sync())
			late := keep(second)
			require.NoError(t, log.Store(9, late))
			require.Equal(t, first, read(machine))
			for range 2 {
				require.NoError(t, log.Close())
				log, err = OpenKept(files, node)
				require.NoError(t, err)
				require.Equal(t, machine, log.Durable().State.Machine)
				require.Equal(t, first, read(machine))
				requireFiles(t, files, segmentName(log.number), "state-1")
			}

			reader, err := log.OpenState(machine)
			require.NoError(t, err)
			next := keep(second)
			require.NoError(t, log.Store(20, next))
			log.Append(checkpoint(20, next))
			require.NoError(t, log.Sync())
			_ = keep(second) // removes the first
			_, err = log.OpenState(machine)
			require.ErrorContains(t, err, "snapshot file is missing")
			text, err := io.ReadAll(reader)
			require.NoError(t, errors.Join(err, reader.Close()))
			require.True(t, first == string(text), "a file may be read after it was removed")

			require.NoError(t, log.Close())
			log, err = Open(files, node)
			require.NoError(t, err)
			require.True(t, second == log.Durable().State.Machine, "others get the text")
			require.NoError(t, log.Close())
		})
	}
}

// TestKeepDefersItsError checks that the error is returned when the file is needed.
func TestKeepDefersItsError(t *testing.T) {
	log, err := Create(&full{}, node)
	require.NoError(t, err)
	keep := func() string {
		return log.Keep(func(w io.Writer) error {
			_, err := io.WriteString(w, strings.Repeat("x", large))
			return err
		})
	}
	require.ErrorIs(t, log.Store(10, keep()), errFull)
	log.Append(vote(1))
	require.NoError(t, log.Sync())
	failed := keep()
	_, err = log.OpenState(failed)
	require.ErrorIs(t, err, errFull, "and not reported as corruption")
	log.Append(checkpoint(10, failed))
	require.ErrorIs(t, log.Sync(), errFull)
}

func TestOpenStateDetectsLaterDamage(t *testing.T) {
	setLarge(t, 10)
	for name, damage := range map[string]func(string) string{
		"flipped bit": func(s string) string { return "y" + s[1:] },
		"truncation":  func(s string) string { return s[:len(s)-1] },
	} {
		files := new(Memory)
		l, err := Create(files, Identity{Cluster: "c", Address: 1})
		require.NoError(t, err)
		text := strings.Repeat("x", 100)
		reference := l.Keep(func(w io.Writer) error {
			_, err := io.WriteString(w, text)
			return err
		})
		f, err := files.Create(stateName(1))
		require.NoError(t, err)
		_, err = io.WriteString(f, damage(text))
		require.NoError(t, err)

		r, err := l.OpenState(reference)
		require.NoError(t, err)
		_, err = io.ReadFull(r, make([]byte, len(text))) // as a reader that never asks for io.EOF
		require.ErrorContains(t, err, "corrupt snapshot", name)
		_, err = io.ReadAll(r)
		require.ErrorContains(t, err, "corrupt snapshot", name)
	}
}

// A checkpoint that referred to a failed snapshot would break the log.
func TestEachFailedSnapshotKeepsItsOwnError(t *testing.T) {
	log := must(Create(&Memory{}, node))
	first := log.Keep(func(io.Writer) error { return errDisk })
	second := log.Keep(func(io.Writer) error { return errFull })
	require.ErrorIs(t, log.Store(1, first), errDisk)
	require.ErrorIs(t, log.Store(2, second), errFull)
}

func TestSnapshotThatOnlyBeginsLikeAReferenceIsText(t *testing.T) {
	_, _, ok := Kept("\x00state 1 2 00000003 and more")
	require.False(t, ok)
}

func TestOpenKeptRefersToASnapshotThatWasInline(t *testing.T) {
	files := &Memory{}
	log := must(Create(files, node))
	log.Append(checkpoint(1, "state"))
	require.NoError(t, log.Close())
	setLarge(t, 1)
	file := must(log.OpenState(must(OpenKept(files, node)).Durable().State.Machine))
	require.NotNil(t, file)
	require.Equal(t, "state", string(must(io.ReadAll(file))))
}

func TestObsoleteFilesAreRemovedOnceDespiteAFailure(t *testing.T) {
	setLarge(t, 1)
	files := &flaky{left: -1}
	log := must(Create(files, node))
	for range 2 {
		require.NoError(t, log.Store(1, "the same state"))
	}
	log.Append(checkpoint(1, "the same state"))
	require.NoError(t, log.Sync())
	files.left = 0
	require.ErrorIs(t, log.RemoveObsolete(), errDisk)
	require.NoError(t, log.RemoveObsolete())
	require.Len(t, must(files.List()), 3, "a head, a segment and a snapshot")

	files.left = 0
	require.NoError(t, log.RemoveObsolete(), "the work must not grow with each checkpoint")
}

// crowded is a directory that has room only without its unfinished files of an earlier run.
type crowded struct {
	Memory
	leftover string
}

func (c *crowded) Create(name string) (File, error) {
	if c.index(c.leftover) >= 0 {
		return nil, errFull
	}
	return c.Memory.Create(name)
}

func TestOpenRemovesUnfinishedFilesFirstUnlessItFindsDamage(t *testing.T) {
	for _, leftover := range []string{"state-7.new", "log-9.new"} {
		files := &crowded{leftover: leftover}
		log, err := Create(files, node)
		require.NoError(t, err)
		require.NoError(t, log.Close())
		_, err = files.Create(leftover)
		require.NoError(t, err)

		require.NoError(t, files.Rename("log-1", "aside"))
		_, err = Open(files, node)
		require.ErrorAs(t, err, new(DamageError))
		require.GreaterOrEqual(t, files.index(leftover), 0, "a damaged directory keeps its files")

		require.NoError(t, files.Rename("aside", "log-1"))
		_, err = Open(files, node)
		require.NoError(t, err, leftover)
	}
}
