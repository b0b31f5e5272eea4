package env

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// This file has the snapshots of a Machine: a header, padding, and the user's snapshot.

func (m *Machine) header() string {
	header := fmt.Sprint(m.Count, " ", m.sum, " ", m.size, " ")
	if m.Version > 1 {
		return fmt.Sprint("v", m.Version, " ", m.Coupons, " ", header)
	}
	return header
}

// padded returns a header with padding. Replicas often take snapshots of the same state, and
// copying a large one is expensive, so a run keeps the latest few.
func (m *Machine) padded(header string, size int) string {
	if m.w == nil {
		return header + pad(size)
	}
	recent := &m.w.recentSnapshots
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
	if size > len(Padding) {
		return strings.Repeat(Padding[:1], size)
	}
	return Padding[:size]
}

func (m *Machine) injectSnapshotFault() error {
	if m.Server == nil || !m.Server.Node.FailSnapshot {
		return nil
	}
	m.Server.Node.FailSnapshot = false
	m.Server.Node.Disk.SnapshotErrors++
	m.Server.noteFailure()
	m.w.Stats.Did[plan.SnapshotError]++
	switch m.w.Random.IntN(4) {
	case 0:
		panic(ErrMachine)
	case 1:
		member.Halt(ErrMachine)
	}
	return ErrMachine
}

// injectPanic lets some SnapshotError faults strike a method that cannot return an error.
func (m *Machine) injectPanic() {
	if m.Server != nil && m.Server.Node.FailSnapshot && m.w.Random.IntN(3) == 0 {
		panic(m.injectSnapshotFault())
	}
}

func (m *Machine) Snapshot() string {
	m.enter("Snapshot", "")
	defer m.leave()
	m.injectPanic()

	snapshot := m.padded(m.header(), m.size)
	if m.Inner != nil {
		snapshot += m.Inner.Snapshot()
	}
	return snapshot
}

func (m *Machine) beginPass() {
	if m.Server == nil {
		return
	}
	m.w.On.Serializing.emit(m)
	if p := m.w.Running; p.owesPassTime {
		p.owesPassTime = false
		m.Server.takePassTime()
	}
}

func (f forker) Fork() func() string {
	f.enter("Fork", "")
	defer f.leave()

	inner := func() string { return "" }
	if f.Inner != nil {
		inner = paxos.Fork(f.Inner)
	}
	if inner == nil {
		return nil
	}

	header, size := f.header(), f.size
	called := false
	return func() string {
		if called && f.w != nil {
			f.w.On.ForkReused.emit()
		}
		called = true
		f.beginPass()
		return f.padded(header, size) + inner()
	}
}

func (s streamer) Stream() func(io.Writer) error {
	s.enter("Stream", "")
	defer s.leave()
	s.injectPanic()

	inner := func(io.Writer) error { return nil }
	if s.Inner != nil {
		inner = batch.Stream(s.Inner)
	}
	if inner == nil {
		return nil
	}

	return s.writer(inner)
}

// writer returns a function that writes the current state, and then the user's.
func (m *Machine) writer(inner func(io.Writer) error) func(io.Writer) error {
	header, size := m.header(), m.size
	return func(w io.Writer) error {
		m.beginPass()
		if _, err := io.WriteString(w, header); err != nil {
			return err
		}
		if err := m.injectSnapshotFault(); err != nil {
			return err
		}
		if m.Store != nil && m.Store.Dir.Unreadable {
			m.Server.Failures++
			return ErrMachine
		}
		if err := batch.WriteText(w, pad(size)); err != nil {
			return err
		}
		return inner(w)
	}
}

// A View is a frozen state of a Machine.
type View struct {
	Machine *Machine
	Closed  bool
	write   func(io.Writer) error
	inner   batch.View // nil without a user's state machine
}

func (v viewer) View() (batch.View, error) {
	v.enter("View", "")
	defer v.leave()
	v.injectPanic()
	if s := v.Server; s != nil && s.Status.Joined {
		if _, idle := s.Probe.Machine(); !idle { // the caller of a backup may give up meanwhile
			v.takeTime("")
		}
	}

	view := &View{Machine: v.Machine}
	inner := func(io.Writer) error { return nil }
	if v.Inner != nil {
		view.inner = batch.Freeze(v.Inner)
		inner = view.inner.WriteSnapshot
	}
	view.write = v.writer(inner)
	v.OpenViews++
	return view, nil
}

func (v viewer) RestoreFrom(snapshot io.Reader) error { return streamer(v).RestoreFrom(snapshot) }

// WriteSnapshot implements batch.View.
func (v *View) WriteSnapshot(w io.Writer) error {
	err := v.write(w)
	v.Machine.w.On.ViewUsed.emit(v) // afterwards, in case it was closed meanwhile
	return err
}

// Close implements batch.View.
func (v *View) Close() error {
	v.Machine.w.On.ViewUsed.emit(v)
	v.Closed = true
	v.Machine.OpenViews--
	if v.inner != nil {
		return v.inner.Close()
	}
	return nil
}

func (m *Machine) Restore(snapshot string) error {
	m.enter("Restore", snapshot)
	defer m.leave()
	return m.restore(strings.NewReader(snapshot), func(rest io.Reader) error {
		text, _ := io.ReadAll(rest) // from memory
		return m.Inner.Restore(string(text))
	})
}

func (s streamer) RestoreFrom(snapshot io.Reader) error {
	s.enter("RestoreFrom", "")
	defer s.leave()
	err := s.restore(snapshot, func(rest io.Reader) error { return batch.RestoreFrom(s.Inner, rest) })
	s.Broken = err != nil
	return err
}

// restore reads the snapshot of any version.
func (m *Machine) restore(snapshot io.Reader, restoreInner func(io.Reader) error) error {
	m.Begun = m.Begun[max(0, len(m.Begun)-1):]
	if s := m.Server; s != nil {
		if m.Serves() && s.Turns > 0 {
			s.beginRestore()
		}
		if b := s.Node.Backup; b != nil && b.Machine == nil {
			// Many state machines accept a truncated snapshot, or stop reading after their last
			// record. So the member has to notice the damage.
			if m.w.OneIn(2) {
				snapshot = io.LimitReader(snapshot, 5)
			}
			_, err := io.Copy(io.Discard, snapshot)
			return err
		}
	}
	if err := m.injectSnapshotFault(); err != nil {
		return err
	}

	next := *m
	r := bufio.NewReaderSize(snapshot, 16<<10)
	intact, err := next.decode(r)
	if err != nil {
		return err
	}
	if m.Inner != nil {
		if err := restoreInner(r); err != nil {
			return err
		}
	} else if n, err := io.Copy(io.Discard, r); err != nil || n > 0 && !m.anyTail {
		return errors.Join(errors.New("snapshot does not end after its padding"), err)
	}

	next.OpenViews = m.OpenViews // those of a shared state may have been closed meanwhile
	*m = next
	if m.w != nil {
		m.State = m.restored(intact)
	}
	if m.Inner != nil && !m.State.Diverged {
		m.w.On.InnerReturned.emit(MachineCall{Machine: m, Method: "Restore"})
	}
	return nil
}

// decode reads the header and the padding. Like most state machines, it accepts any content.
func (m *Machine) decode(r *bufio.Reader) (intact bool, err error) {
	m.Coupons = 0
	m.SnapshotVersion = 1
	if prefix, _ := r.Peek(1); string(prefix) == "v" {
		if _, err := fmt.Fscanf(r, "v%d %d", &m.SnapshotVersion, &m.Coupons); err != nil {
			return false, fmt.Errorf("invalid snapshot: %w", err)
		}
	}
	if _, err := fmt.Fscan(r, &m.Count, &m.sum, &m.size); err != nil {
		return false, fmt.Errorf("invalid snapshot: %w", err)
	}
	if space, err := r.ReadByte(); err != nil || space != ' ' {
		return false, errors.Join(errors.New("invalid snapshot header"), err)
	}

	intact = true
	for rest := m.size; rest > 0; {
		b, err := r.Peek(min(rest, r.Size()))
		if err != nil {
			return false, fmt.Errorf("truncated snapshot: %w", err)
		}
		intact = intact && string(b) == Padding[:len(b)]
		n, _ := r.Discard(len(b)) // they are buffered
		rest -= n
	}
	return intact, nil
}

// beginRestore is called when a running member restores a snapshot for its clients. It takes the
// time of a SlowRestore fault.
func (s *Server) beginRestore() {
	w, n := s.w, s.Node
	if r := n.Replica(); r != nil && r.Machine == nil || !w.AnyNode((*Node).Initialized) {
		return // it is bootstrapping, and restores its own initial state
	}
	s.Restores++
	s.RestoredAt = w.Now
	w.On.Restoring.emit(s)

	if n.SlowRestores > 0 {
		n.SlowRestores--
		w.Stats.Did[plan.SlowRestore]++
		s.takeRestoreTime()
		s.isCold = w.OneIn(2)
	}
}

func (s *Server) takeRestoreTime() {
	s.Node.RestoringUntil = s.w.Now + s.Node.RestoreTime
	s.SlowWaits++
	s.occupyMachine(s.Node.RestoreTime)
}
