package env

import (
	"io"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/member"
)

// A Store is a [Machine] that lives in a database: it implements member.Store. The Machine is the
// open transaction, and the directory holds the last commit.
type Store struct {
	m   *Machine
	Dir *StoreDir

	// How it has been called.
	Commands, Bytes int  // the number and size of the commands since the last commit
	Commits         int  // how often this instance has committed
	Reopened        bool // its directory had a mark
	Restored        bool // RestoreFrom has been called
	Failed          bool // a method has returned an error, or has called Halt

	quickUntil time.Duration // slow commits take a tenth of the time at most
}

// These types give a Store the optional methods.
type (
	readableStore  struct{ *Store }
	versionedStore struct {
		readableStore
		versioner
	}
)

func (s readableStore) Read(query string) string { return s.m.Read(query) }

func (s *Store) unwrap() *Machine { return s.m }

// openStore is the member.Options.Store of a server.
func (s *Server) openStore(path string) (member.Store, error) {
	w := s.w
	dir, err := s.Node.Disk.lookUpStore(path)
	if err != nil {
		return nil, err
	}

	m := w.newMachine(s, s.Binary)
	opened := &Store{m: m, Dir: dir, Reopened: dir.Current.Mark != ""}
	m.Store = opened
	m.load(dir.Current)
	s.OpenMachines++
	w.On.StoreOpened.emit(opened)
	dir.User = s

	switch {
	case w.Minimal:
		return opened, nil
	case w.Versions > 1:
		return &versionedStore{readableStore{opened}, versioner{m}}, nil
	}
	return readableStore{opened}, nil
}

func (m *Machine) load(image StoreImage) {
	if image.State != nil {
		m.Count, m.sum, m.Coupons, m.State = image.State.Count, image.sum, image.coupons, image.State
	}
}

// Apply implements member.Store.
func (s *Store) Apply(input string) string {
	defer func() { // also after a panic
		s.Commands++
		s.Bytes += len(input)
	}()
	return s.m.Apply(input)
}

// Commit implements member.Store. If it fails, or the process ends meanwhile, the directory has the
// old image or the new one. The new one is not durable then: a later power failure may undo it.
func (s *Store) Commit(mark string) error {
	m, dir := s.m, s.Dir
	w, d := m.w, dir.Disk
	w.alive()
	m.enter("Commit", "")
	defer m.leave()

	decoded, _ := store.DecodeMark(mark) // an invalid one has slot 0
	next := StoreImage{Mark: mark, Slot: decoded.Slot, State: m.State, sum: m.sum, coupons: m.Coupons}
	w.On.Committing.emit(Commit{m, next.Slot})

	if d.overtakesLog() {
		dir.Current, dir.Durable = next, next
		d.failPower()
	}
	d.enterPhase(CommitPhase)
	s.takeCommitTime()

	if w.OneIn(2) {
		dir.Current = next
	}
	if err := s.write(s.Bytes + len(mark)); err != nil {
		return err
	}

	dir.Current, dir.Durable = next, next
	s.Commands, s.Bytes = 0, 0
	s.Commits++
	return nil
}

// takeCommitTime makes some commits slow. Unlike other slow work, that is no trouble for the
// cluster: it must keep its leader. The first commit is exempt, because it may be the bootstrap's,
// for which the event loop has to wait.
func (s *Store) takeCommitTime() {
	w := s.m.w
	if s.Commits == 0 || w.CommitTime == 0 || w.Now < s.quickUntil || w.OneIn(2) {
		return
	}
	took := w.UpTo(plan.CommitTimeOf(&w.Options, s.m.Server.Node.ID))
	s.quickUntil = w.Now + 10*took
	w.noteBusy(w.Now + took)
	s.m.Server.occupyStore(func() { w.Wait(took) })
}

// write syncs so many bytes, with the faults of the disk.
func (s *Store) write(size int) (err error) {
	d := s.Dir.Disk
	s.m.Server.occupyStore(func() { err = d.operate(d.syncTime(size)) })
	s.Failed = s.Failed || err != nil
	return err
}

// occupyStore is like occupyMachine, for a wait whose duration is not known in advance.
func (s *Server) occupyStore(wait func()) {
	w, began := s.w, s.w.Now
	s.ApplyingAt = began
	wait()
	s.ApplyingAt = 0
	if w.Now-began > w.ShortestTimeout()/4 {
		s.SlowWaits++
	}
}

// Mark implements member.Store.
func (s *Store) Mark() (string, error) {
	s.m.enter("Mark", "")
	defer s.m.leave()

	if err := s.Dir.Disk.injectError(); err != nil {
		s.Failed = true
		return "", err
	}
	return s.Dir.Current.Mark, nil
}

// View implements member.Store.
func (s *Store) View() (batch.View, error) { return viewer{s.m}.View() }

// RestoreFrom implements member.Store. It is not atomic: until the next commit, the directory holds
// a part of the snapshot, and no mark.
func (s *Store) RestoreFrom(snapshot io.Reader) error {
	m, dir := s.m, s.Dir
	w, d := m.w, dir.Disk
	w.alive()
	m.enter("RestoreFrom", "")
	defer m.leave()

	s.Restored = true
	partial := StoreImage{State: &State{Count: 1, Forged: true}}
	dir.Current, dir.Durable = partial, partial

	d.enterPhase(RestorePhase)
	s.Failed = true // until the snapshot is read, which may panic
	if err := m.restore(snapshot, nil); err != nil {
		return err
	}
	if w.Now < d.TightUntil && w.State >= plan.LargeState {
		return d.fail(errFull)
	}
	s.Failed = false
	return s.write(w.State)
}

// Close implements member.Store.
func (s *Store) Close() error {
	s.Dir.User = nil
	return s.m.Close()
}
