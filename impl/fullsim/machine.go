package fullsim

import (
	"bufio"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// Machine is the name of the state machine of simulated members, for checks of their journals.
const Machine = "tally"

// NewMachine returns the state machine of simulated members.
func NewMachine() paxos.Machine {
	t := &tally{version: 1, binary: math.MaxUint32}
	return &struct {
		forker
		versioner
	}{forker{t}, versioner{t}}
}

// A tally is a state machine that counts commands and chains their checksums, so its state
// identifies the whole sequence of executed commands. A command is a unique name, a space, and
// either padding or a command for the user's state machine, which the tally wraps.
type tally struct {
	count   uint64
	sum     uint32
	size    int    // bytes of padding in the snapshot
	version uint64 // the active version
	coupons uint64 // counts the commands since version 2; snapshots of version 1 lack it

	// The other fields are zero outside a run.
	w      *world
	server *server       // nil for an operator's tool
	binary uint64        // the highest version that the binary supports
	oldest uint64        // the lowest version that it still supports, or 0
	inner  paxos.Machine // the user's state machine, or nil
	state  *state

	// See contract.go.
	inMethod                             string
	closed, broken, begun, awaitsRestore bool

	anyTail bool // Restore skips the snapshot of the user's state machine
}

// machineFaults are the faults that await a node's state machine.
type machineFaults struct {
	diverge      bool          // the next Apply skips its command and panics, on this node only
	silently     bool          // it does not panic
	halt         bool          // the next Apply calls batch.Halt
	failSnapshot bool          // the next streamed snapshot, Restore or Begin fails
	stalledUntil time.Duration // Apply and Read do not return before then
}

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	errMachine = errors.New("injected failure of the state machine")
)

// These types give a tally the optional interfaces.
type (
	forker    struct{ *tally }
	streamer  struct{ *tally }
	versioner struct{ t *tally }
)

// minimal hides all optional interfaces of a tally.
type minimal struct{ paxos.Machine }

func (m minimal) unwrap() *tally { return m.Machine.(*tally) }

// newMachine returns a state machine with the interfaces that the options or the user's machine
// call for.
func (w *world) newMachine(s *server, binary uint64) paxos.Machine {
	t := &tally{size: w.State, version: 1, w: w, server: s, binary: binary, state: w.root}
	if w.Minimal {
		return minimal{t}
	}
	if s != nil {
		t.oldest = s.oldest
		s.machines++
	}
	snapshots, versioned := w.Snapshots, w.Versions > 1
	if w.Workload != nil {
		t.inner = w.Workload.NewMachine()
		_, versioned = t.inner.(batch.Versioned)
		if _, ok := t.inner.(batch.Streamer); ok {
			snapshots = Streamed
		} else if _, ok := t.inner.(paxos.Forker); ok {
			snapshots = Forked
		} else {
			snapshots = Blocking
		}
	}
	switch {
	case snapshots == Streamed && versioned:
		return &struct {
			streamer
			versioner
		}{streamer{t}, versioner{t}}
	case snapshots == Streamed:
		return streamer{t}
	case snapshots == Blocking && versioned:
		return &struct {
			*tally
			versioner
		}{t, versioner{t}}
	case snapshots == Blocking:
		return t
	case versioned:
		return &struct {
			forker
			versioner
		}{forker{t}, versioner{t}}
	}
	return forker{t}
}

// Close implements io.Closer.
func (t *tally) Close() error {
	t.enter("Close")
	defer t.leave()
	if t.closed = true; t.server != nil {
		t.server.machines--
	}
	if c, ok := t.inner.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

func (t *tally) unwrap() *tally { return t }

func tallyOf(m paxos.Machine) *tally { return m.(interface{ unwrap() *tally }).unwrap() }

// tally returns the state machine that serves the node's clients, or nil.
func (n *node) tally() *tally {
	if n.replica() == nil {
		return nil
	}
	if machine, _ := n.server.probe.Machine(); machine != nil {
		return tallyOf(machine)
	}
	return nil
}

// A name with one of these prefixes has a special effect, on all nodes.
const (
	poison  = "poison"  // Apply and Read panic
	mimic   = "mimic"   // Apply returns the text that stands for a panic
	verbose = "verbose" // verboseOutput bytes of padding precede the output

	verboseOutput = 1 << 20
)

// Apply returns the number of commands so far, and the name of this one.
func (t *tally) Apply(input string) string {
	t.enter("Apply")
	defer t.leave()
	t.checkApply()
	name, payload, _ := strings.Cut(input, " ")
	if s := t.server; s != nil {
		t.w.checkCommandChosen(s.node, name)
		if t.takeTime(); s.node.machineFaults != (machineFaults{}) && s.node.tally() == t && t.injectFaults(name) {
			return t.output(name)
		}
	}
	t.advance(name, len(input))
	if strings.HasPrefix(name, poison) {
		t.panic(name)
	}
	if t.inner != nil && !t.state.diverged {
		t.applyInner(name, payload)
	}
	switch {
	case strings.HasPrefix(name, mimic):
		return paxos.MachineFailed
	case strings.HasPrefix(name, verbose):
		return padding[:verboseOutput] + t.output(name)
	}
	return t.output(name)
}

func (t *tally) advance(name string, size int) {
	t.count++
	key := strconv.AppendInt(append(make([]byte, 0, 40), name...), int64(size), 10)
	if t.version > 1 {
		t.coupons++
		key = append(key, byte(t.version))
	}
	t.sum = crc32.Update(t.sum, castagnoli, key)
	if t.w != nil {
		t.state = t.w.successor(t, name)
	}
}

const divergedSuffix = " diverged"

func (t *tally) output(name string) string {
	if t.state != nil && t.state.diverged {
		name += divergedSuffix
	}
	return strconv.FormatUint(t.count, 10) + " " + name
}

// panic counts a panic that Status.Panics must report, and raises it.
func (t *tally) panic(reason any) {
	if t.server != nil && !t.w.running.snapshotTask {
		t.server.panics++
		if r := t.server.node.replica(); r != nil && t.inMethod == "Apply" {
			t.server.doubtedSlot = r.Slot + 1
		}
	}
	panic(reason)
}

// injectFaults reports whether the command is to be skipped.
func (t *tally) injectFaults(name string) (skip bool) {
	w, n := t.w, t.server.node
	if n.stalledUntil > w.now+time.Second {
		t.server.replayedSlot = n.replica().Slot
	}
	t.stall()
	switch {
	case n.halt:
		n.halt, t.server.mayStop = false, true
		w.stats.Did[Halt]++
		member.Halt(errMachine)
	case n.diverge:
		n.diverge = false
		w.stats.Did[Diverge]++
		if t.advance(skipped, 0); n.silently {
			return true
		}
		if c := w.commands[name]; c != nil {
			c.mayPanic = true
		}
		t.panic(errMachine)
	}
	return false
}

func (t *tally) stall() {
	if s := t.server; s != nil && t.w.running.owner == s && s.node.stalledUntil > t.w.now {
		s.slowWaits++
		s.occupyMachine(s.node.stalledUntil - t.w.now)
	}
}

// takeTime takes the time of a call to Apply or Read.
func (t *tally) takeTime() {
	if w := t.w; w.ApplyTime > 0 && t.server != nil && !w.running.snapshotTask && w.random.IntN(8) == 0 {
		t.server.occupyMachine(w.upTo(w.ApplyTime))
	}
}

// occupyMachine suspends a call to the state machine that serves clients.
func (s *server) occupyMachine(d time.Duration) {
	if s.probe.Node() == nil { // the replay at a start is no job
		s.w.work(d)
		return
	}
	s.applyingAt = s.w.now
	s.w.work(d)
	s.applyingAt, s.longestWait = 0, max(s.longestWait, d)
}

// Read returns the number of executed commands, and the name of the query.
func (t *tally) Read(query string) string {
	t.enter("Read")
	defer t.leave()
	name, payload, _ := strings.Cut(query, " ")
	if t.w == nil {
		return t.output(name)
	}
	if t.w.noteQuery(t, name); t.server != nil {
		t.server.reads++
	}
	t.takeTime()
	t.stall()
	if strings.HasPrefix(name, poison) {
		t.panic(name)
	}
	if r, ok := t.inner.(paxos.Reader); ok && payload != "" && !t.state.diverged {
		r.Read(payload)
		t.checkInner("Read")
	}
	return t.output(name)
}

func (t *tally) header() string {
	header := fmt.Sprint(t.count, " ", t.sum, " ", t.size, " ")
	if t.version > 1 {
		return fmt.Sprint("v2 ", t.coupons, " ", header)
	}
	return header
}

func (t *tally) Snapshot() string {
	t.enter("Snapshot")
	defer t.leave()
	t.checkBlockingCall("Snapshot", t.w != nil && t.w.Snapshots != Blocking)
	t.injectPanic()
	if t.inner != nil {
		return t.padded(t.header(), t.size) + t.inner.Snapshot()
	}
	return t.padded(t.header(), t.size)
}

// padded returns a header with padding. Replicas often take snapshots of the same state, and
// copying a large one is expensive, so a run keeps the latest few.
func (t *tally) padded(header string, size int) string {
	if t.w == nil {
		return header + pad(size)
	}
	recent := &t.w.recentSnapshots
	for _, s := range recent {
		if len(s) == len(header)+size && strings.HasPrefix(s, header) {
			return s
		}
	}
	copy(recent[1:], recent[:])
	recent[0] = header + pad(size)
	return recent[0]
}

func pad(size int) string {
	if size > len(padding) {
		return strings.Repeat(padding[:1], size)
	}
	return padding[:size]
}

func (f forker) Fork() func() string {
	f.enter("Fork")
	defer f.leave()
	header, size, inner := f.header(), f.size, func() string { return "" }
	if f.inner != nil {
		if inner = paxos.Fork(f.inner); inner == nil {
			return nil
		}
	}
	return f.onlyOnce(func() string { return f.padded(header, size) + inner() })
}

func (s streamer) Stream() func(io.Writer) error {
	s.enter("Stream")
	defer s.leave()
	s.injectPanic()
	header, size, inner := s.header(), s.size, func(io.Writer) error { return nil }
	if s.inner != nil {
		if inner = batch.Stream(s.inner); inner == nil {
			return nil
		}
	}
	return func(w io.Writer) error {
		if _, err := io.WriteString(w, header); err != nil {
			return err
		}
		if err := s.injectSnapshotFault(); err != nil {
			return err
		}
		if err := batch.WriteText(w, pad(size)); err != nil {
			return err
		}
		return inner(w)
	}
}

func (t *tally) injectSnapshotFault() error {
	if t.server == nil || !t.server.node.failSnapshot {
		return nil
	}
	t.server.node.failSnapshot = false
	t.server.noteFailure()
	t.w.stats.Did[SnapshotError]++
	switch t.w.random.IntN(4) {
	case 0:
		panic(errMachine)
	case 1:
		member.Halt(errMachine)
	}
	return errMachine
}

// injectPanic lets some SnapshotError faults strike a method that cannot return an error.
func (t *tally) injectPanic() {
	if t.server != nil && t.server.node.failSnapshot && t.w.random.IntN(3) == 0 {
		panic(t.injectSnapshotFault())
	}
}

func (t *tally) Restore(snapshot string) error {
	t.checkBlockingCall("Restore", t.w != nil && t.w.Snapshots == Streamed && len(snapshot) >= 1<<20)
	return t.restore(strings.NewReader(snapshot), func(rest io.Reader) error {
		text, _ := io.ReadAll(rest) // from memory
		return t.inner.Restore(string(text))
	})
}

func (s streamer) RestoreFrom(snapshot io.Reader) error {
	err := s.restore(snapshot, func(rest io.Reader) error { return batch.RestoreFrom(s.inner, rest) })
	s.broken = err != nil
	return err
}

// restore reads the snapshot of any version.
func (t *tally) restore(snapshot io.Reader, restoreInner func(io.Reader) error) error {
	t.enter("Restore")
	defer t.leave()
	t.awaitsRestore = false
	if s := t.server; s != nil && s.probe != nil && !t.w.running.snapshotTask && t.w.running.owner == s && s.turns > 0 {
		t.w.beginRestore(s)
	}
	if t.server != nil && t.server.node.backup != nil && t.server.node.backup.state == nil {
		// Many state machines accept a truncated snapshot, or stop reading after their last record.
		// So the member has to notice the damage.
		if t.w.random.IntN(2) == 0 {
			snapshot = io.LimitReader(snapshot, 5)
		}
		_, err := io.Copy(io.Discard, snapshot)
		return err
	}
	if err := t.injectSnapshotFault(); err != nil {
		return err
	}
	next, r := *t, bufio.NewReaderSize(snapshot, 16<<10)
	next.coupons = 0
	if prefix, _ := r.Peek(1); string(prefix) == "v" {
		if _, err := fmt.Fscanf(r, "v2 %d", &next.coupons); err != nil {
			return fmt.Errorf("invalid snapshot: %w", err)
		}
	}
	if _, err := fmt.Fscan(r, &next.count, &next.sum, &next.size); err != nil {
		return fmt.Errorf("invalid snapshot: %w", err)
	}
	if space, err := r.ReadByte(); err != nil || space != ' ' {
		return errors.Join(errors.New("invalid snapshot header"), err)
	}
	intact := true // like most state machines, this one accepts any content
	for rest := next.size; rest > 0; {
		b, err := r.Peek(min(rest, r.Size()))
		if err != nil {
			return fmt.Errorf("truncated snapshot: %w", err)
		}
		intact = intact && string(b) == padding[:len(b)]
		n, _ := r.Discard(len(b)) // they are buffered
		rest -= n
	}
	if t.inner != nil {
		if err := restoreInner(r); err != nil {
			return err
		}
	} else if n, err := io.Copy(io.Discard, r); err != nil || n > 0 && !t.anyTail {
		return errors.Join(errors.New("snapshot does not end after its padding"), err)
	}
	if *t = next; t.w != nil {
		t.state = t.w.restored(t, intact)
		t.checkInner("Restore")
	}
	return nil
}

func (v versioner) Versions() (lowest, highest uint64) {
	lowest, highest = 1, v.t.binary
	if v.t.inner != nil {
		lowest, highest = batch.VersionsOf(v.t.inner)
	}
	return max(lowest, v.t.oldest), min(highest, lowest+v.t.binary-1)
}

func (v versioner) Begin(version uint64) {
	v.t.enter("Begin")
	defer v.t.leave()
	v.t.checkBegin(version)
	v.t.injectPanic()
	if v.t.version = version; v.t.server != nil {
		v.t.w.begunVersion = max(v.t.w.begunVersion, version)
	}
	if inner, ok := v.t.inner.(batch.Versioned); ok {
		inner.Begin(version)
	}
}
