package fullsim

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
)

// A store is a data directory on a simulated disk. Operations take time, one after another, and the
// power may fail within any of them.
type store struct {
	w      *world
	node   *node // nil for a copy, whose operations take no time
	random *rand.Rand
	id     paxos.DiskID
	files  []*file

	idleAt    time.Duration // when it has finished all operations
	busyUntil time.Duration // likewise, with those that only read
	slowUntil time.Duration
	hungUntil time.Duration
	fullUntil time.Duration
	// Until tightUntil there is room for the write-ahead log, but not for snapshots.
	tightUntil time.Duration
	// If fillsFor is not 0, the disk becomes full for that long once responses wait for an fsync.
	fillsFor time.Duration

	operations int  // counts them
	powerAt    int  // the operation in which the power fails, or 0
	errorAt    int  // the operation that returns errIO, or 0
	inFlight   int  // operations in which a process is suspended
	sparesLog  bool // powerAt and errorAt do not count the appends to a segment, which are most operations
	raceArmed  bool // the power fails when the event loop and a task next use the disk together
	racing     bool // the event loop is starting a segment

	damageOnOpen Kind // the damage to the next snapshot file that a running member opens, if any

	synced    paxos.Durable           // what the write-ahead log has made durable
	returned  paxos.Durable           // synced, as of the last iteration of the event loop that has ended
	renaming  paxos.Slots[paxos.Vote] // the votes of the last segment that was renamed, perhaps not durably
	reported  paxos.Slot              // the highest vote that was reported to peers
	oldFormat bool                    // the format is that of the previous release
	erased    bool                    // the directory was deleted
	damaged   bool                    // a fault has changed or removed synced data

	wasOldFormat bool
	unsynced     []*castVote // see ledger
}

const (
	slowdown = 30  // of a slow disk
	sector   = 512 // bytes that a disk writes atomically
)

var (
	errFull = errors.New("no space left on device")
	errIO   = errors.New("input/output error")
)

// A file is append-only. Its first durable bytes survive a power failure.
type file struct {
	contents
	store   *store
	name    string
	oldName string // the name that a power failure may restore, or ""
	durable int
	removed bool // a power failure may undo the removal
}

func (f *file) isSegment() bool {
	return strings.HasPrefix(f.name, "log-") && !strings.HasSuffix(f.name, ".new")
}

// newStore returns an empty data directory. Its ID also seeds the jitter of the member's timers.
func (w *world) newStore(n *node) *store {
	w.lastDisk++
	return &store{w: w, node: n, id: w.lastDisk, random: rand.New(rand.NewPCG(w.Seed, uint64(w.lastDisk)))}
}

// copy returns the data directory as a power failure would leave it now.
func (s *store) copy() *store {
	c := &store{w: s.w, id: s.id, random: s.w.random, synced: s.synced, oldFormat: s.oldFormat,
		returned: s.returned, renaming: s.renaming, reported: s.reported, damaged: s.damaged}
	for _, f := range s.files {
		g := *f
		g.store, g.contents = c, f.prefix(f.size)
		c.files = append(c.files, &g)
	}
	c.losePower()
	return c
}

// syncTime returns how long an fsync of size bytes takes.
func (s *store) syncTime(size int) time.Duration {
	return s.w.SyncTime + time.Duration(float64(size)/s.w.DiskRate*1e9)
}

// operate performs the faults and takes the time of an operation that writes.
func (s *store) operate(took time.Duration) error {
	w, server := s.w, s.node.server
	w.alive()
	if err := s.count(); err != nil {
		return err
	}
	if s.fillsFor > 0 && w.running == server.loop && server.probe.AwaitsSync() {
		s.fill()
	}
	if w.now < s.fullUntil {
		return s.fail(errFull)
	}
	if server.closing {
		return nil
	}
	if s.racing && s.raceArmed && w.running != server.loop {
		// The power failure may keep the task's change, and lose that of the event loop.
		s.raceArmed, s.powerAt = false, s.operations+1+s.random.IntN(2)
	}
	if s.powerAt != 0 && s.operations >= s.powerAt {
		w.stats.Did[Power]++
		if s.racing {
			w.stats.Did[Race]++
		}
		w.at(w.now, s.node.powerCycle)
		w.waitUntil(never)
	}
	if w.now < s.slowUntil {
		took *= slowdown
	}
	s.idleAt = max(s.idleAt, w.now, s.hungUntil) + took
	s.suspend(s.idleAt - w.now)
	return nil
}

// count counts an operation, and returns errIO if that one is to fail.
func (s *store) count() error {
	if s.operations++; s.operations != s.errorAt {
		return nil
	}
	s.w.stats.Did[IOError]++
	return s.fail(errIO)
}

// countIfArmed counts an operation that takes no time, if an IOError fault is waiting. Otherwise it
// is not counted, so that the reads of a journal change nothing.
func (s *store) countIfArmed() error {
	if s.w.alive(); s.errorAt <= s.operations || s.node.server == nil {
		return nil
	}
	return s.count()
}

// fail notes that an operation has failed.
func (s *store) fail(err error) error {
	s.node.server.noteFailure()
	return err
}

// noteFailure is called when a file operation or the state machine fails. That is a reason for the
// member to stop, unless it only costs a checkpoint, a comparison or a caller's backup.
func (s *server) noteFailure() {
	p := s.w.running
	s.mayStop = s.mayStop || p.owner == s && !p.snapshotTask
	s.failures++
	s.w.disturbed = s.w.now
}

func (s *store) suspend(d time.Duration) {
	s.inFlight++
	s.busyUntil = max(s.busyUntil, s.w.now+d)
	s.w.work(d)
	s.inFlight--
}

// fill makes the disk full now, if a Full fault is waiting for a bad moment.
func (s *store) fill() {
	if s.fillsFor > 0 {
		s.fullUntil, s.fillsFor = max(s.fullUntil, s.w.now+s.fillsFor), 0
	}
}

func (s *store) String() string           { return "simulated disk" }
func (s *store) Make() error              { return nil }
func (s *store) Lock() (io.Closer, error) { return s.newHandle(), nil }

// A handle counts an open file of a server.
type handle struct {
	server *server
	closed bool
}

func (s *store) newHandle() *handle {
	if s.node == nil {
		return &handle{}
	}
	s.node.server.openFiles++
	return &handle{server: s.node.server}
}

func (h *handle) Close() error {
	if h.closed {
		return fs.ErrClosed
	}
	if h.closed = true; h.server != nil {
		h.server.openFiles--
	}
	return nil
}

func (s *store) find(name string) *file {
	for _, f := range s.files {
		if f.name == name && !f.removed {
			return f
		}
	}
	return nil
}

func (s *store) List() (names []string, err error) {
	if err := s.countIfArmed(); err != nil {
		return nil, err
	}
	for _, f := range s.files {
		if !f.removed {
			names = append(names, f.name)
		}
	}
	return names, nil
}

// Missing is as in disk.Dir.
func (s *store) Missing(name string) bool {
	if s.find(name) != nil {
		return false
	}
	s.node.server.mayStop = s.node.server.mayStop || s.damaged
	return true
}

// lookUp returns a file for reading.
func (s *store) lookUp(name string) (*file, error) {
	if err := s.countIfArmed(); err != nil {
		return nil, err
	}
	if f := s.find(name); f != nil {
		return f, nil
	}
	return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
}

func (s *store) Read(name string) ([]byte, error) {
	f, err := s.lookUp(name)
	if err != nil {
		return nil, err
	}
	if s.node != nil && !s.node.server.closing {
		s.suspend(time.Duration(float64(f.size) / s.w.DiskRate * 1e9))
	}
	return f.bytes(0), nil
}

func (s *store) Open(name string) (io.ReadCloser, error) {
	f, err := s.lookUp(name)
	if err != nil {
		return nil, err
	}
	if kind := s.damageOnOpen; kind != "" && s.node.running() && f.durable > 0 {
		s.damageOnOpen = ""
		s.w.print("damaged %s of %v", name, s.node.id)
		s.w.stats.Did[kind]++
		s.damageFile(f, kind)
	}
	return struct {
		*io.SectionReader
		*handle
	}{io.NewSectionReader(f, 0, int64(f.size)), s.newHandle()}, nil
}

// ReadAt implements io.ReaderAt.
func (f *file) ReadAt(b []byte, offset int64) (int, error) {
	if err := f.store.countIfArmed(); err != nil {
		return 0, err
	}
	return f.contents.ReadAt(b, offset)
}

func (s *store) Create(name string) (disk.File, error) {
	if strings.HasPrefix(name, "log-") {
		s.provokeRace()
	}
	if err := s.operate(time.Microsecond); err != nil {
		return nil, err
	}
	if s.erased {
		return nil, &fs.PathError{Op: "create", Path: name, Err: fs.ErrNotExist}
	}
	if old := s.find(name); old != nil {
		old.removed = true
	}
	f := &file{store: s, name: name}
	s.files = append(s.files, f)
	return struct {
		*file
		*handle
	}{f, s.newHandle()}, nil
}

func (s *store) Rename(from, to string) error {
	s.w.alive()
	f := s.find(from)
	if f == nil {
		return &fs.PathError{Op: "rename", Path: from, Err: fs.ErrNotExist}
	}
	if old := s.find(to); old != nil {
		old.removed = true
	}
	removed := slices.DeleteFunc(slices.Clone(s.files), func(f *file) bool { return !f.removed })
	f.name, f.oldName = to, from
	if probe := s.node.server.probe; probe != nil && f.isSegment() {
		s.renaming = probe.Durable().Accepted
	}
	synced := s.beginSync(f)
	if err := s.operate(s.syncTime(0)); err != nil {
		return err
	}
	f.oldName = "" // the directory is synced, which also makes earlier removals durable
	s.files = slices.DeleteFunc(s.files, func(f *file) bool { return slices.Contains(removed, f) })
	if f.isSegment() {
		s.node.server.segmentBytes = 0
	}
	synced()
	if s.raceArmed && s.w.running == s.node.server.loop {
		s.endRace()
	}
	return nil
}

func (s *store) Remove(name string) error {
	s.w.alive()
	f := s.find(name)
	if f == nil {
		return nil
	}
	f.removed = true
	return s.operate(time.Microsecond)
}

// postponeFaults delays the pending I/O error or power failure by one operation if f is a log
// segment and sparesLog is set. The fault then hits an operation on another file.
func (f *file) postponeFaults() {
	s := f.store
	if !s.sparesLog || !f.isSegment() {
		return
	}
	if s.errorAt > s.operations {
		s.errorAt++
	}
	if s.powerAt != 0 {
		s.powerAt++
	}
}

func (f *file) Write(b []byte) (int, error) {
	s := f.store
	if s.errorAt > s.operations {
		f.postponeFaults()
	}
	if err := s.countIfArmed(); err != nil {
		return 0, err
	}
	if s.w.now < s.fullUntil || s.w.now < s.tightUntil && strings.HasPrefix(f.name, "state-") {
		n := s.random.IntN(len(b)+1) / 2 // a part may fit
		f.append(b[:n])
		return n, s.fail(errFull)
	}
	if f.append(b); f.isSegment() {
		s.node.server.logBytes += len(b)
		s.node.server.segmentBytes += len(b)
	}
	return len(b), nil
}

func (f *file) Sync() error {
	size, synced := f.size, f.store.beginSync(f)
	f.postponeFaults()
	if err := f.store.operate(f.store.syncTime(size - f.durable)); err != nil {
		return err
	}
	f.durable = size
	synced()
	return nil
}

// beginSync is called before an operation that makes a file durable, and returns what to call after
// it. A segment then holds everything that was appended to the write-ahead log before the
// operation, or before the flush that it belongs to.
func (s *store) beginSync(f *file) (synced func()) {
	server := s.node.server
	if server.probe == nil || !f.isSegment() {
		return func() {}
	}
	writes := cmp.Or(server.flushing, server.appendedWrites())
	return func() {
		if server.syncs++; s.erased {
			return
		}
		if writes.durable.Slot != s.synced.Slot {
			server.logBytesBefore, server.logBytes = server.logBytes, 0
		}
		s.synced, s.oldFormat = writes.durable, writes.oldFormat
		s.markSynced(writes.votes)
		writes.votes = 0 // a flush may take a second fsync
	}
}

// logWrites describes the writes that an fsync of the write-ahead log makes durable.
type logWrites struct {
	durable   paxos.Durable
	oldFormat bool
	votes     int // a prefix of store.unsynced
}

func (s *server) appendedWrites() *logWrites {
	return &logWrites{s.probe.Durable(), s.probe.OldFormat(), len(s.node.disk.unsynced)}
}

// beginFlush notes what a background task is about to sync. The event loop may append more
// meanwhile.
func (s *server) beginFlush() (finished func()) {
	s.flushing = s.appendedWrites()
	return func() { s.flushing = nil }
}

// provokeRace wakes the tasks that store snapshots when the event loop starts a segment.
func (s *store) provokeRace() {
	server := s.node.server
	if s.w.running != server.loop || server.snapshotTasks == 0 || !s.raceArmed && s.random.IntN(2) == 0 {
		return
	}
	s.racing = s.raceArmed
	server.wakeTasks()
}

// endRace handles a race in which no task used the disk. The power fails soon, or in a later race.
func (s *store) endRace() {
	if s.racing = false; s.random.IntN(2) == 0 {
		s.raceArmed = false
		s.w.stats.Did[Race]++
		s.w.at(s.w.now+time.Duration(1+s.random.IntN(100))*time.Millisecond, s.node.powerCycle)
	}
}

// losePower changes the files as a power failure may. Of the bytes that were not durable, any
// sectors may survive, and the file may have its new length or a shorter one.
func (s *store) losePower() {
	for _, f := range s.files {
		if f.oldName != "" && s.random.IntN(2) == 0 {
			f.name = f.oldName
		}
		f.oldName = ""
	}
	for _, f := range s.files {
		if f.removed && s.random.IntN(4) == 0 && s.find(f.name) == nil {
			f.removed = false
		}
		if !f.removed && f.durable < f.size {
			f.rewrite(f.durable, func(b []byte) []byte { return s.tear(b, f.durable) })
		}
		f.durable = f.size
	}
	s.files = slices.DeleteFunc(s.files, func(f *file) bool { return f.removed })
	s.idleAt, s.busyUntil, s.powerAt, s.racing = 0, 0, 0, false
}

// tear returns what remains of unsynced bytes at an offset.
func (s *store) tear(b []byte, offset int) []byte {
	if s.random.IntN(2) == 0 {
		b = b[:s.random.IntN(len(b)+1)]
	}
	for at := 0; at < len(b); {
		next := min(len(b), at+sector-(offset+at)%sector)
		if s.random.IntN(4) == 0 {
			clear(b[at:next])
		}
		at = next
	}
	return b
}

// damage applies a Flip, Truncate or Unlink fault to the synced part of a random file. It returns
// the file's name, or "" if there is none.
func (s *store) damage(kind Kind) string {
	files := slices.DeleteFunc(slices.Clone(s.files), func(f *file) bool {
		return f.removed || f.durable == 0 || strings.HasSuffix(f.name, ".new")
	})
	if kind == Truncate {
		// A missing end of the newest segment looks like a torn write. So it does in the one
		// before, while a power failure may undo the rename of the newest.
		for i, f := range slices.Backward(files) {
			if f.isSegment() {
				if files = slices.Delete(files, i, i+1); f.oldName == "" {
					break
				}
			}
		}
	}
	if kind == Unlink {
		files = slices.DeleteFunc(files, s.isUnrecorded)
	}
	if len(files) == 0 {
		return ""
	}
	f := files[s.random.IntN(len(files))]
	// Prefer the newest file of a kind, since older ones are seldom in use.
	if prefix := []string{"", "", "log-", "state-", "state-"}[s.random.IntN(5)]; prefix != "" {
		for _, newer := range files {
			if strings.HasPrefix(newer.name, prefix) {
				f = newer
			}
		}
	}
	s.damageFile(f, kind)
	return f.name
}

// isUnrecorded reports whether f is a segment that the head file does not durably name yet. Its
// Sync has not returned, so nothing depends on it, and its loss cannot be detected.
func (s *store) isUnrecorded(f *file) bool {
	number := func(name string) (n int) {
		_, digits, _ := strings.Cut(name, "-")
		n, _ = strconv.Atoi(digits) // 0 for an unfinished file
		return n
	}
	return f.isSegment() && slices.ContainsFunc(s.files, func(head *file) bool {
		return strings.HasPrefix(head.name, "head-") && number(cmp.Or(head.oldName, head.name)) < number(f.name)
	})
}

func (s *store) damageFile(f *file, kind Kind) {
	at := s.random.IntN(f.durable)
	switch s.random.IntN(3) { // the middle of a large file is mostly padding
	case 0:
		at %= 2000
	case 1:
		at = f.durable - 1 - at%100
	}
	switch s.damaged = true; kind {
	case Unlink:
		s.files = slices.DeleteFunc(s.files, func(g *file) bool { return g == f })
	case Truncate:
		f.contents, f.durable = f.prefix(at), at
	default:
		f.rewrite(at, func(b []byte) []byte {
			b[0] ^= 1 << s.random.IntN(8)
			return b
		})
	}
}

// damageAtRandom applies any kind of damage.
func (s *store) damageAtRandom() { s.damage([]Kind{Flip, Flip, Truncate, Unlink}[s.random.IntN(4)]) }
