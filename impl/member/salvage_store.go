package member

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/divergence"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/paxos"
)

// A salvage recovers the state of a cluster that has lost its quorum for good: it takes the newest
// snapshot in the remaining data directories, and executes the decisions in their logs. Here a
// node's database, its Store, takes the place of the snapshot. The slot, the sessions and the
// voters of that state are in the store's mark, which the member saves with each commit.

// SalvageOptions configure [SalvageStores]. Only Store is required.
type SalvageOptions struct {
	// Store is as in Options.Store.
	Store func(dir string) (Store, error)
	// State and Likely receive the snapshots that SalvageDisks returns in the fields of those
	// names, since a store may be larger than memory.
	State, Likely io.Writer
	// TempDir holds the copies of the stores, two at a time. The default is os.TempDir.
	TempDir string
	// Log reports the progress.
	Log *slog.Logger
}

// SalvageStores is [SalvageDisks] for a cluster in which some or all nodes have a [Store]. Those
// nodes must be stopped. It opens a copy of each store, takes the latest one that it can read
// entirely, and executes the log from its mark on. It also uses a store whose log is lost.
func SalvageStores(folders []string, o SalvageOptions) (*Salvaged, error) {
	if o.Store == nil {
		return nil, errors.New("SalvageOptions.Store is required")
	}
	var files []disk.Files
	var sources []store.Source
	for _, f := range folders {
		files = append(files, disk.Dir(f))
		sources = append(sources, storeSource{storedirs.In(f), &o})
	}
	return salvageStores(files, sources, o, base.DefaultLimits)
}

// A storeSource makes temporary copies of the numbered stores in one data directory, because even
// opening a database changes its files. Number 0 stands for a new, empty store.
type storeSource struct {
	storedirs.Dirs
	options *SalvageOptions
}

func (s storeSource) Copy(number uint64) (open func() (store.Store, error), remove func() error, err error) {
	dir, err := os.MkdirTemp(s.options.TempDir, "store")
	if err != nil {
		return nil, nil, err
	}
	remove = func() error { return os.RemoveAll(dir) }
	if number != 0 {
		if err := s.Dirs.Copy(number, dir); err != nil {
			return nil, nil, errors.Join(err, remove())
		}
	}
	return func() (store.Store, error) { return s.options.Store(dir) }, remove, nil
}

// A storeSalvager keeps the latest state that the directories have shown so far.
type storeSalvager struct {
	salvager
	latest *store.Copy // nil unless that state is in a store
}

func salvageStores(files []disk.Files, sources []store.Source, o SalvageOptions,
	limits base.Limits) (*Salvaged, error) {
	log := cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	s := &storeSalvager{decided: map[paxos.Slot]recordedDecision{}}
	defer func() { _ = s.latest.Close() }() // The result does not depend on that.
	for i, f := range files {
		log.Info("reading data directory", "dir", fmt.Sprint(f))
		if err := s.readWithStore(f, sources[i]); err != nil {
			return nil, err
		}
	}

	from, err := s.newestSnapshot()
	if err != nil {
		return nil, err
	}
	if s.latest == nil {
		if s.latest, err = store.OpenCopy(sources[0], 0, "for "+from.Folder); err != nil {
			return nil, err
		}
	}

	log.Info("executing the log", "dir", from.Folder, "slot", from.Durable.Slot)
	return s.replay(from, storeTarget{s.latest, o}, limits)
}

// readWithStore adds a data directory, with the mark of its store in the place of its checkpoint.
func (s *storeSalvager) readWithStore(files disk.Files, source store.Source) error {
	r, numbers, err := inspectWithStores(files, source)
	if err != nil {
		return err
	}
	opened, err := openIntactStore(&r, source, numbers)
	if err != nil {
		return err
	}
	defer func() { _ = opened.Close() }()

	// The log's own checkpoint says which of its votes are decisions, so the mark comes second.
	if err := s.add(files, r); err != nil {
		return err
	}
	from := &s.From[len(s.From)-1]
	if opened != nil {
		mark, _ := opened.Recovered()
		if err := s.adoptMark(files, from, mark); err != nil {
			return err
		}
	}

	if newest, _ := s.newestSnapshot(); newest == from {
		s.latest, opened = opened, s.latest
	}
	return nil
}

// inspectWithStores reads a data directory, and returns the numbers of the stores that may have its
// state, the latest first: the store that the log refers to or, if the log is lost, all stores.
func inspectWithStores(files disk.Files, source store.Source) (r disk.Report, numbers []uint64, err error) {
	r, err = disk.Inspect(files)
	if number, ok := store.Referred(r.Durable.State.Machine); ok {
		r.Durable.State.Machine = ""
		return r, []uint64{number}, err
	}
	if hasLog := r.Identity.Address != 0; hasLog {
		return r, nil, err
	}

	numbers, listErr := source.List()
	if len(numbers) > 0 && errors.Is(err, os.ErrNotExist) {
		r.Damage, err = append(r.Damage, err), nil
	}
	slices.Sort(numbers)
	slices.Reverse(numbers)
	return r, numbers, cmp.Or(err, listErr)
}

// openIntactStore returns a copy of the first store that can be used, or nil. It adds the others to
// the report's damage.
func openIntactStore(r *disk.Report, source store.Source, numbers []uint64) (*store.Copy, error) {
	for _, number := range numbers {
		opened, err := store.OpenCopy(source, number, fmt.Sprint(number))
		if err != nil && !errors.Is(err, storedirs.ErrUnreadable) {
			return nil, err // An older state must not win because the temporary directory is full.
		}
		if err == nil {
			err = checkCopy(opened, &r.Durable)
		}
		if err == nil {
			return opened, nil
		}
		r.Damage = append(r.Damage, err)
		_ = opened.Close()
	}
	return nil, nil
}

func checkCopy(c *store.Copy, log *paxos.Durable) error {
	switch mark, _ := c.Recovered(); {
	case c.Err() != nil:
		return c.Err()
	case log.Disk != 0 && mark.Disk != log.Disk:
		return fmt.Errorf("the store belongs to disk %x, and the log to disk %x", uint64(mark.Disk), uint64(log.Disk))
	case len(mark.State.Voters) == 0 && mark.Slot != log.Slot:
		return errors.New("the store has only the cluster's initial state, which needs the first checkpoint")
	}
	return nil
}

// adoptMark makes a store the snapshot of its directory, unless the node was quarantined.
func (s *storeSalvager) adoptMark(files disk.Files, from *Salvage, mark store.Mark) error {
	d := &from.Durable
	quarantine, err := divergence.ReadQuarantineState(files, mark.Disk)
	if err != nil {
		return err
	}
	if quarantine.Quarantined {
		if !slices.Contains(from.Damage, errWasQuarantined) {
			from.Damage = append(from.Damage, errWasQuarantined)
		}
		return nil
	}

	if mark.Slot < d.Slot {
		from.Damage = append(from.Damage, fmt.Errorf("the store has lost the commits after slot %d", mark.Slot-1))
	}
	if mark.Slot == d.Slot { // the first mark of a cluster lacks the voters
		mark.State.Voters = d.State.Voters
	}
	d.Slot, d.State = mark.Slot, mark.State
	from.Known = max(from.Known, mark.Slot)
	return s.checkSameCluster(files, &from.Report)
}

// A storeTarget executes the log on the copy of a store, and writes out the results.
type storeTarget struct {
	copy    *store.Copy
	options SalvageOptions
}

func (t storeTarget) machine() paxos.StateMachine { return t.copy.Machine }
func (t storeTarget) beforeSlot() error           { return t.copy.CommitIfDue() }
func (t storeTarget) saveCertain(*Salvaged) error { return t.write(t.options.State) }

func (t storeTarget) saveLikely(_ *Salvaged, failure error) error {
	if failure != nil && t.options.Likely != nil {
		return fmt.Errorf("cannot execute what is perhaps decided: %w", failure)
	}
	return t.write(t.options.Likely)
}

func (t storeTarget) write(w io.Writer) error {
	if w == nil {
		return nil
	}
	return t.copy.WriteSnapshot(w)
}
