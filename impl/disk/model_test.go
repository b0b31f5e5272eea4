package disk

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

var seeds = flag.Int("seeds", 100, "how many sequences TestRandomSequences runs")

// TestRandomSequences compares a Log with a model, under random calls to all its methods. Any file
// operation may fail, the power may fail after it, and copies of the directory are damaged. Every
// tenth sequence uses real files.
func TestRandomSequences(t *testing.T) {
	setLarge(t, 2000)
	for seed := range uint64(*seeds) {
		passed := t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			s := newSequence(t, seed)
			for range 120 {
				s.step()
			}
			s.restart()
			require.NoError(t, s.log.Close())
		})
		if !passed {
			return
		}
	}
}

// watchedFiles fails one operation of a directory, and records what the log does to it.
type watchedFiles struct {
	Files
	t        *testing.T
	left     int // operations before the one that fails; negative if none is to
	failures int
	open     int  // files and locks
	appended int  // bytes of the segments after their first records
	frozen   bool // nothing may be written
	dirSyncs []string
}

func (w *watchedFiles) String() string { return "watched" }

func (w *watchedFiles) next(writes bool) error {
	require.False(w.t, writes && w.frozen, "a broken or closed log writes to its directory")
	if w.left--; w.left != -1 {
		return nil
	}
	w.failures++
	return errDisk
}

func (w *watchedFiles) Missing(name string) bool {
	if dir, isReal := w.Files.(Dir); isReal {
		return dir.Missing(name)
	}
	return !slices.Contains(must(w.Files.List()), name)
}

func (w *watchedFiles) List() ([]string, error) { return must(w.Files.List()), w.next(false) }

func (w *watchedFiles) Read(name string) ([]byte, error) {
	if err := w.next(false); err != nil {
		return nil, err
	}
	return w.Files.Read(name)
}

func (w *watchedFiles) Lock() (io.Closer, error) {
	lock, err := w.Files.Lock()
	if err != nil {
		return nil, err
	}
	w.open++
	return &watchedFile{dir: w, closer: lock}, nil
}

func (w *watchedFiles) Open(name string) (io.ReadCloser, error) {
	if err := w.next(false); err != nil {
		return nil, err
	}
	r, err := w.Files.Open(name)
	if err != nil {
		return nil, err
	}
	w.open++
	return &watchedFile{dir: w, closer: r, Reader: r, ReaderAt: r.(io.ReaderAt)}, nil
}

func (w *watchedFiles) Create(name string) (File, error) {
	if err := w.next(true); err != nil {
		return nil, err
	}
	f := must(w.Files.Create(name))
	w.open++
	return &watchedFile{dir: w, closer: f, file: f, isSegment: strings.HasPrefix(name, segmentPrefix)}, nil
}

func (w *watchedFiles) Rename(from, to string) error {
	if err := w.next(true); err != nil {
		return err
	}
	before := len(w.dirSyncs)
	require.NoError(w.t, w.Files.Rename(from, to))
	_, isReal := w.Files.(Dir)
	require.True(w.t, !isReal || len(w.dirSyncs) > before, "the directory is not synced after a rename")
	return w.next(true)
}

func (w *watchedFiles) Remove(name string) error {
	if err := w.next(true); err != nil {
		return err
	}
	require.NoError(w.t, w.Files.Remove(name))
	return nil
}

type watchedFile struct {
	io.Reader
	io.ReaderAt
	dir               *watchedFiles
	file              File
	closer            io.Closer
	isSegment, closed bool
	size              int
}

func (f *watchedFile) Write(b []byte) (int, error) {
	if err := f.dir.next(true); err != nil {
		written := max(0, (f.size+len(b)/2)/sector*sector-f.size) // the kernel copies whole pages
		return must(f.file.Write(b[:written])), err
	}
	if f.isSegment && f.size > 0 {
		f.dir.appended += len(b)
	}
	f.size += len(b)
	return f.file.Write(b)
}

func (f *watchedFile) Sync() error {
	if err := f.dir.next(true); err != nil {
		return err
	}
	return f.file.Sync()
}

func (f *watchedFile) Close() error {
	if f.closed {
		return fs.ErrClosed
	}
	f.closed = true
	f.dir.open--
	return f.closer.Close()
}

// A sequence is one run of a Log beside its model.
type sequence struct {
	*testing.T
	*rand.Rand
	files *watchedFiles
	log   *Log
	keep  bool // the node holds references in place of large snapshots
	zeros bool // commands may be zeros

	// The model has the texts of snapshots, and never references.
	current, synced     paxos.Durable
	dirty, checkpointed bool // since the last Sync
	rotates             bool // the next Sync begins a segment
	latest              paxos.Slot
	segment             uint64
	lastVotes           map[uint64]paxos.Slot // the highest slot that each segment may have a vote in
	appendedAt          map[uint64]position   // where the log ended when each vote was appended, by its Seq

	ballot  paxos.Ballot
	decided paxos.Slot
	counter int
	texts   map[string]string // by reference
	stored  []storedState     // they wait for their checkpoints

	// Other goroutines take many steps of the log to write or read a snapshot.
	writer        *StateWriter
	written, rest string // the whole text, and what the writer still lacks
	kept          string // the result of a writer, until Store gets it
	reader        io.ReadCloser
	readerText    string
}

type position struct {
	segment  uint64
	appended int
}

type storedState struct {
	slot    paxos.Slot
	machine string
}

func newSequence(t *testing.T, seed uint64) *sequence {
	s := &sequence{T: t, Rand: rand.New(rand.NewPCG(seed, 0)), ballot: paxos.Ballot{N: 1, Leader: 1}, decided: 1,
		current: paxos.Durable{Disk: node.Disk}, texts: map[string]string{}, lastVotes: map[uint64]paxos.Slot{},
		appendedAt: map[uint64]position{}}
	s.files = &watchedFiles{Files: &fragile{files: map[string]*fragileFile{}, left: 1 << 30}, t: t, left: -1}
	if seed%10 == 9 {
		s.files.Files = Dir(t.TempDir() + "/new/data")
		t.Cleanup(func() { fsync = (*os.File).Sync })
		fsync = func(f *os.File) error {
			s.files.dirSyncs = append(s.files.dirSyncs, f.Name())
			return nil
		}
	}
	s.keep, s.zeros = s.IntN(2) == 0, s.IntN(2) == 0
	s.log = must(Create(s.files, node))
	if dir, isReal := s.files.Files.(Dir); isReal {
		parent := filepath.Dir(string(dir))
		require.GreaterOrEqual(t, len(s.files.dirSyncs), 4, "two new directories and two renames must be synced")
		require.Subset(t, s.files.dirSyncs, []string{string(dir), parent, filepath.Dir(parent)})
	}
	s.synced, s.segment = s.current, 1
	return s
}

func (s *sequence) step() {
	if s.IntN(25) == 0 {
		s.files.left = s.IntN(12)
	}
	switch choice := s.IntN(100); {
	case choice < 40:
		s.append(s.nextWrite())
	case choice < 48:
		s.flush()
	case choice < 68:
		s.sync()
	case choice < 73:
		s.store()
	case choice < 76:
		s.continueWriting()
	case choice < 84:
		s.checkpoint()
	case choice < 86 && len(s.stored) > 0:
		s.log.Discard(s.stored[0].machine)
		// A second file with the checkpoint's snapshot stays until a checkpoint reaches its slot.
		if s.stored[0].machine != s.log.Durable().State.Machine {
			s.stored = s.stored[1:]
		}
	case choice < 88:
		s.log.Discard(s.log.Durable().State.Machine)
		s.abandonState()
	case choice < 91:
		s.log.Rotate()
		s.rotates = true
	case choice < 95:
		s.restart()
	default:
		s.readState(s.log.Durable().State.Machine)
		s.continueReading(true)
		s.damageCopy(false)
	}
	require.Equal(s, fmt.Sprint(s.dirty, s.latest, s.segment, s.files.appended),
		fmt.Sprint(s.log.Unsynced() > 0, s.log.Latest(), s.log.Segment(), s.log.Size()))
}

// nextWrite returns a write as a node makes them: a slot's proposal may change until it is decided.
func (s *sequence) nextWrite() paxos.Write {
	switch choice := s.IntN(12); {
	case choice == 0:
		s.ballot.N++
		return paxos.Promised{BallotNum: s.ballot}
	case choice == 1:
		return paxos.Scouted{BallotNum: s.ballot}
	}
	for s.current.Accepted.Has(s.decided) && s.IntN(3) > 0 {
		s.decided++
	}
	s.counter++
	input := strings.Repeat("x", []int{0, 10, 100, 400, 1500}[s.IntN(5)]+s.IntN(40))
	if s.zeros && s.IntN(3) == 0 {
		zeros := make([]byte, 500+s.IntN(700))
		zeros[s.IntN(len(zeros))] = byte(s.IntN(2)) // a flipped bit may clear it
		input = string(zeros)
	}
	v := paxos.Voted{Slot: s.decided + paxos.Slot(s.IntN(3)), Decided: s.decided, Vote: paxos.Vote{BallotNum: s.ballot,
		Proposal: paxos.Proposal{Caller: 1, ClientID: 1, Seq: uint64(s.counter), Input: input}}}
	if s.IntN(6) == 0 {
		v.Slot, v.Vote.BallotNum, v.Decided = s.decided, paxos.NullBallot, s.decided+1
		s.decided++
	}
	return v
}

func (s *sequence) append(w paxos.Write) {
	s.log.Append([]paxos.Write{w})
	if v, ok := w.(paxos.Voted); ok && v.Vote.Proposal.Seq != 0 {
		s.appendedAt[v.Vote.Proposal.Seq] = position{s.segment, s.files.appended}
	}
	if c, ok := w.(paxos.Checkpointed); ok {
		c.State.Machine = s.textOf(c.State.Machine)
		w, s.checkpointed, s.rotates = c, true, true
	}
	s.current.Apply(w)
	s.dirty = true
}

func (s *sequence) textOf(machine string) string {
	if text, ok := s.texts[machine]; ok {
		return text
	}
	return machine
}

func (s *sequence) nextText() string {
	// Equal snapshots that both wait for a Sync have a file each, which checkFiles does not count.
	waiting := len(s.stored) > 0 || s.checkpointed
	if s.counter++; s.IntN(8) == 0 && s.current.Slot != 0 && !waiting && !s.keep {
		return s.current.State.Machine // the state has not changed
	}
	size := []int{10, large - 1, large, 3 * large}[s.IntN(4)]
	if s.IntN(150) == 0 {
		size = []int{piece/8 + 1, piece, piece + 1}[s.IntN(3)]
	}
	return fmt.Sprintf("%9d ", s.counter) + strings.Repeat("s", size-10)
}

// keepText writes a text in pieces, and returns what Keep makes of it.
func (s *sequence) keepText(text string, failure error) string {
	machine := s.log.Keep(func(w io.Writer) error {
		cut := s.IntN(len(text))
		if _, err := w.Write([]byte(text[:cut])); err != nil || failure != nil {
			return errors.Join(err, failure)
		}
		_, err := io.WriteString(w, text[cut:])
		return err
	})
	if machine != text {
		s.texts[machine] = text
	}
	return machine
}

// store writes a snapshot ahead of its checkpoint. If that fails, the log goes on.
func (s *sequence) store() {
	failures, slot, text := s.files.failures, s.decided+paxos.Slot(s.IntN(8)/7*5), s.nextText()
	machine := text
	if s.keep {
		machine = s.keepText(text, nil)
	}
	err := s.log.Store(slot, machine)
	if s.files.failures == failures {
		require.NoError(s, err)
	} else if err != nil || len(text) >= large {
		require.ErrorIs(s, err, errDisk)
		return
	}
	size, sum, isReference := Kept(machine)
	require.Equal(s, s.keep && len(text) >= large, isReference)
	require.True(s, !isReference || size == uint64(len(text)) && sum == crc32.Checksum([]byte(text), castagnoli))
	s.readState(machine)

	// Discard keeps a second file with the checkpoint's snapshot.
	if slot > s.current.Slot || machine == s.log.Durable().State.Machine {
		s.stored = append(s.stored, storedState{slot, machine})
	} else {
		s.log.Discard(machine)
	}
}

// continueWriting takes the next step with a snapshot that is written in the background.
func (s *sequence) continueWriting() {
	s.files.left = -1
	switch {
	case s.kept != "":
		require.NoError(s, s.log.Store(s.decided+1, s.kept))
		s.readState(s.kept)
		s.stored, s.kept = append(s.stored, storedState{s.decided + 1, s.kept}), ""
	case s.writer != nil && s.rest == "":
		if s.kept, s.writer = s.writer.Keep(nil), nil; s.kept != s.written {
			s.texts[s.kept] = s.written
		}
	case s.writer != nil:
		n := max(len(s.rest)-s.IntN(2)*5, 0)
		must(s.writer.WriteString(s.rest[:n]))
		s.rest = s.rest[n:]
	case s.keep:
		s.writer, s.written = s.log.NewState(), s.nextText()
		must(s.writer.WriteString(s.written[:5]))
		s.rest = s.written[5:]
	}
}

// continueReading reads the snapshot that the last call has opened, which the log may have removed
// since, and opens the current one.
func (s *sequence) continueReading(reopen bool) {
	if s.files.left = -1; s.reader != nil {
		require.True(s, string(must(io.ReadAll(s.reader))) == s.readerText, "an open snapshot has changed")
		require.NoError(s, s.reader.Close())
	}
	if machine := s.log.Durable().State.Machine; reopen {
		s.reader, s.readerText = must(s.log.OpenState(machine)), s.textOf(machine)
	} else {
		s.reader = nil
	}
}

// abandonState begins a snapshot that is not completed.
func (s *sequence) abandonState() {
	if s.IntN(2) == 0 {
		machine := s.keepText(s.nextText(), io.ErrNoProgress)
		_, err := s.log.OpenState(machine)
		require.Error(s, err)
		require.Error(s, s.log.Store(s.decided, machine))
		return
	}
	w := s.log.NewState()
	_, _ = w.Write(make([]byte, []int{10, piece}[s.IntN(10)/9])) // it may fail
	w.Drop()
}

func (s *sequence) checkpoint() {
	next := storedState{s.decided, ""}
	if len(s.stored) > 0 && s.IntN(4) > 0 {
		next = s.stored[s.IntN(len(s.stored))]
	} else if next.machine = s.nextText(); s.keep && len(next.machine) >= large {
		s.files.left = -1
		next.machine = s.keepText(next.machine, nil)
	}
	s.stored = slices.DeleteFunc(s.stored, func(other storedState) bool { return other.slot <= next.slot })
	s.decided = max(s.decided, next.slot)
	window := paxos.Slot(s.IntN([]int{8, 40}[s.IntN(2)]))
	first := max(s.current.First, next.slot-min(next.slot-1, window), 1)

	state := paxos.State{Machine: next.machine, Voters: paxos.Voters{{Address: 1, Disk: 1}}}
	s.append(paxos.Checkpointed{Slot: next.slot, First: first, State: state, Retained: s.IntN(4) > 0})
}

func (s *sequence) readState(machine string) {
	failures := s.files.failures
	r, err := s.log.OpenState(machine)
	if text, isReference := s.texts[machine]; s.files.failures > failures {
		require.ErrorIs(s, err, errDisk)
	} else if require.NoError(s, err); isReference {
		if s.IntN(4) == 0 { // it may skip a part
			must(r.(*StateReader).Seek(5, io.SeekStart))
			text = text[5:]
		}
		require.True(s, string(must(io.ReadAll(r))) == text, "OpenState reads another text")
		require.NoError(s, r.Close())
	} else {
		require.Nil(s, r)
	}
}

func isSame(a, b paxos.Durable) bool {
	return a.Retained == b.Retained && bytes.Equal(wire.AppendDurable(nil, &a), wire.AppendDurable(nil, &b))
}

func (s *sequence) sync() {
	failures, segments := s.files.failures, len(s.log.earlier)+1
	err := s.log.Sync()
	if s.files.failures > failures {
		require.ErrorIs(s, err, errDisk)
		s.files.frozen = true
		s.log.Append([]paxos.Write{paxos.Scouted{BallotNum: s.ballot}})
		require.Equal(s, err, s.log.Sync())
		require.Equal(s, err, s.log.Check())
		require.Equal(s, s.latest, s.log.Latest())
		require.ErrorIs(s, s.log.Close(), errDisk)
		s.reopen(true, true)
		return
	}
	require.NoError(s, errors.Join(err, s.log.Check()))
	rotated := s.rotates
	if rotated && segments <= 2 { // more may hold mostly obsolete snapshots
		s.checkNothingCopied()
	}
	s.markSynced()
	d := s.log.Durable()
	d.State.Machine = s.textOf(d.State.Machine)
	require.True(s, isSame(s.current, d), "Durable differs from the appended writes")
	if rotated && s.files.failures == 0 { // after a failure, files may stay until the next start
		s.checkFiles()
	}
}

// checkNothingCopied checks that a new segment repeats only a few of the votes that were synced.
func (s *sequence) checkNothingCopied() {
	c, _, err := recovered(must(s.files.Files.Read(segmentName(s.log.Segment()))), node)
	require.NoError(s, err)
	copied := 0
	for slot, vote := range c.durable.Accepted.All() {
		if old, _ := s.synced.Accepted.Get(slot); old == vote {
			copied += len(vote.Proposal.Input)
		}
	}
	require.Less(s, copied, large)
}

// flush syncs in the background, while further writes are appended.
func (s *sequence) flush() {
	failures, run := s.files.failures, s.log.beginFlush()
	if require.Equal(s, s.dirty && !s.rotates, run != nil); run == nil {
		return
	}
	flushed, later := s.current, s.IntN(3)
	for range later {
		s.append(s.nextWrite())
	}
	require.Nil(s, s.log.beginFlush())
	run()
	require.Equal(s, s.latest, s.log.Latest(), "nothing counts before endFlush")
	err, appended, rotates := s.log.endFlush(), s.current, s.rotates
	s.current, s.rotates = flushed, false // the later writes have not reached the disk
	if s.files.failures > failures {
		require.ErrorIs(s, err, errDisk)
		s.files.frozen = true
		require.ErrorIs(s, s.log.Close(), errDisk)
		s.reopen(true, true)
		return
	}
	require.NoError(s, err)
	require.Equal(s, later, s.log.Unsynced())
	s.markSynced()
	s.current, s.dirty, s.rotates = appended, later > 0, rotates
}

func (s *sequence) markSynced() {
	if s.rotates {
		s.segment++
	}
	if s.checkpointed {
		s.files.appended = 0
	}
	s.synced, s.dirty, s.checkpointed, s.rotates = s.current, false, false, false
	s.latest = max(s.latest, s.current.First)
	s.latest = max(s.latest, s.current.Accepted.Last())
	s.lastVotes[s.segment] = s.current.Accepted.Last()
}

// checkFiles checks that the next Store after a new segment removes all files that are not needed.
func (s *sequence) checkFiles() {
	s.files.left = -1
	require.NoError(s, s.log.Store(s.decided, "small"))
	states := 0
	for _, name := range must(s.files.List()) {
		var number uint64
		if _, err := fmt.Sscanf(name, segmentPrefix+"%d", &number); err == nil {
			require.True(s, number == s.segment || s.lastVotes[number] >= s.current.First, "%s is obsolete", name)
		} else if strings.HasPrefix(name, statePrefix) {
			states++
		}
	}
	needed := 0
	for _, state := range append(slices.Clip(s.stored), storedState{machine: s.current.State.Machine},
		storedState{machine: s.kept}) {
		if len(s.textOf(state.machine)) >= large {
			needed++
		}
	}
	if s.writer != nil && len(s.written) >= piece {
		needed++
	}
	require.LessOrEqual(s, states, needed, "snapshot files") // equal snapshots may share one
}

// restart closes the log, or cuts the power.
func (s *sequence) restart() {
	s.files.left = -1
	if _, isReal := s.files.Files.(Dir); isReal {
		_, err := Open(s.files, node)
		require.ErrorContains(s, err, "locked by process")
	} else if s.IntN(2) == 0 {
		s.reopen(false, false)
		return
	}
	require.NoError(s, s.log.Close())
	s.markSynced()
	s.files.frozen = true
	require.Error(s, s.log.Store(s.decided, strings.Repeat("s", large)))
	_ = s.log.Close() // it no longer has the lock, and must write nothing
	s.damageCopy(true)
	s.interruptCopy()
	s.reopen(true, false)
}

// reopen recovers the directory after a power failure, often at the second attempt. uncertain says
// that the last Sync has failed, and may have kept its writes.
func (s *sequence) reopen(closed, uncertain bool) {
	open := Open
	if s.keep {
		open = OpenKept
	}
	if s.continueReading(false); s.writer != nil {
		s.writer.Drop()
	}
	s.files.frozen, s.writer, s.kept = false, nil, ""
	if !closed {
		s.files.open = 0
	}
	for s.log = nil; s.log == nil; {
		require.Zero(s, s.files.open, "open files and locks")
		if f, ok := s.files.Files.(*fragile); ok {
			s.files.Files = f.crash(s.Rand)
		}
		s.files.left, s.files.failures = s.IntN(40), 0
		var err error
		if s.log, err = open(s.files, node); s.files.failures > 0 {
			require.ErrorIs(s, err, errDisk)
		} else {
			require.NoError(s, err)
		}
	}
	s.files.left = -1
	d := s.log.Durable()
	if r := must(s.log.OpenState(d.State.Machine)); r != nil {
		s.texts[d.State.Machine] = string(must(io.ReadAll(r)))
		require.NoError(s, r.Close())
	}
	d.State.Machine = s.textOf(d.State.Machine)
	isOld := isSame(d, s.synced)
	isNew := isSame(d, s.current)
	require.True(s, isOld || uncertain && isNew, "recovered %.300v, but synced %.300v", d, s.synced)
	require.Greater(s, s.log.Segment(), s.segment)

	s.current, s.segment, s.stored, s.files.appended = d, s.log.Segment(), nil, 0
	s.checkpointed = false
	for slot, vote := range d.Accepted.All() {
		if slot >= d.Slot { // Size goes on with an estimate of the votes since the checkpoint.
			s.files.appended += 64 + len(vote.Proposal.Input)
		}
	}
	s.rotates, s.decided = false, max(d.Decided, d.Slot, 1)
	s.markSynced()
	s.checkFiles()
	for _, other := range []Identity{{"other", node.Config, node.Address, node.Disk},
		{node.Cluster, node.Config + 1, node.Address, 0}, {node.Cluster, node.Config, node.Address + 1, 0},
		{node.Cluster, node.Config, node.Address, node.Disk + 1}} {
		_, err := Open(s.copyFiles(nil), other)
		require.ErrorContains(s, err, "another node or cluster")
	}
	_, err := Create(s.copyFiles(nil), node)
	require.ErrorContains(s, err, "already contains")
}

// copyFiles copies the directory. edit, unless it is nil, returns a file's contents or nil for
// none.
func (s *sequence) copyFiles(edit func(name string, contents []byte) []byte) *Memory {
	copied := new(Memory)
	for _, name := range must(s.files.Files.List()) {
		contents := append([]byte{}, must(s.files.Files.Read(name))...)
		if edit != nil {
			contents = edit(name, contents)
		}
		if contents != nil {
			must(must(copied.Create(name)).Write(contents))
		}
	}
	return copied
}

// damageCopy damages a file in a copy of the directory. Open must reject the copy or lose nothing,
// and Inspect must agree with it, confirm no vote that was replaced, and doubt none after the
// damage. Unless the log is closed, the loss of its end looks like a torn write, and is left out.
func (s *sequence) damageCopy(closed bool) {
	names := must(s.files.Files.List())
	victim, want := names[s.IntN(len(names))], s.synced
	intactTail := 0 // the bytes of the victim that follow a flipped bit
	copied := s.copyFiles(func(name string, contents []byte) []byte {
		used := len(bytes.TrimRight(contents, "\x00"))
		switch choice := s.IntN(6); {
		case name != victim || used == 0:
		case choice == 0:
			return nil
		case choice == 1 && (closed || name != segmentName(s.segment)):
			return contents[:s.IntN(used)]
		case choice == 2 && bytes.Contains(contents, []byte{0, 1, 0, 0, 0}):
			contents[bytes.LastIndex(contents, []byte{0, 1, 0, 0, 0})+1] = 0
		default:
			intactTail = s.IntN([]int{used, min(used, 600)}[s.IntN(2)])
			contents[used-1-intactTail] ^= 1 << s.IntN(8)
		}
		return contents
	})
	report, err := Inspect(copied)
	require.NoError(s, err)
	found := &report.Durable
	for slot, vote := range found.Accepted.All() {
		if right, ok := want.Accepted.Get(slot); ok && slot < found.Decided && !report.Unconfirmed[slot] {
			require.Equal(s, right.Proposal.Seq, vote.Proposal.Seq, "the decision of slot %d", slot)
		}
		at := s.appendedAt[vote.Proposal.Seq]
		if at.segment == s.segment && victim == segmentName(s.segment) && s.files.appended-at.appended < intactTail {
			require.False(s, report.Unconfirmed[slot], "the vote in slot %d follows the damage", slot)
		}
	}
	if report.Segment == s.segment && found.State.Machine != "" {
		require.True(s, found.State.Machine == want.State.Machine, "Inspect has a wrong snapshot")
	}
	open := []func(Files, Identity) (*Log, error){Open, OpenKept}[s.IntN(2)]
	if _, err := open(copied, node); err != nil {
		require.ErrorContains(s, err, "synced data is lost")
		require.NotErrorIs(s, err, fs.ErrNotExist, "that would let the node start afresh")
		require.NotEmpty(s, report.Damage, "Open fails with %v", err)
		return
	}
	require.Empty(s, report.Damage)
	require.True(s, isSame(want, *found), "Inspect overlooks damage in %s", victim)
	require.True(s, isSame(want, must(Open(copied, node)).Durable()), "Open overlooks damage in %s", victim)
}

// interruptCopy copies the files of a closed log in a random order, and stops at a random byte.
// Open must reject the copy or lose nothing, and Inspect must agree with it.
func (s *sequence) interruptCopy() {
	names := must(s.files.Files.List())
	s.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	names = names[:1+s.IntN(len(names))]
	copied := s.copyFiles(func(name string, contents []byte) []byte {
		if !slices.Contains(names, name) {
			return nil
		} else if name == names[len(names)-1] {
			return contents[:s.IntN(len(bytes.TrimRight(contents, "\x00"))+1)]
		}
		return contents
	})

	report, inspectErr := Inspect(copied)
	log, err := Open(copied, node)
	require.Equal(s, err == nil, inspectErr == nil && len(report.Damage) == 0, "%v: Open returns %v", names, err)
	if err == nil {
		require.True(s, isSame(s.synced, log.Durable()), "a copy of %v has lost data", names)
	}
}
