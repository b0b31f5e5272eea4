package env

import (
	"io"
	"io/fs"
	"slices"
	"strconv"
	"time"

	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/paxos"
)

// A StoreDir is the directory of one store. What a power failure leaves of it is independent of
// what it leaves of the write-ahead log.
type StoreDir struct {
	Disk   *Disk
	Number uint64
	User   *Server // the last server that has opened it and not closed it, or nil

	Current StoreImage // what a process reads
	Durable StoreImage // what a power failure may fall back to
	Synced  bool       // its name is durable, and so are the names of its files
	Removed bool       // a power failure may undo the removal

	Unreadable bool // a page that no command touches is damaged, so each pass over a view fails
}

// A StoreImage is the contents of a store's directory. The zero value is empty.
type StoreImage struct {
	Mark  string
	Slot  paxos.Slot // the slot in the mark, or 0 if the mark is invalid
	State *State

	sum     uint32
	coupons uint64
}

// StoreDir returns the directory with a number, or nil.
func (d *Disk) StoreDir(number uint64) *StoreDir {
	for _, dir := range d.stores {
		if dir.Number == number && !dir.Removed {
			return dir
		}
	}
	return nil
}

// StoreNumbers returns the numbers of all directories of stores.
func (d *Disk) StoreNumbers() (numbers []uint64) {
	for _, dir := range d.stores {
		if !dir.Removed {
			numbers = append(numbers, dir.Number)
		}
	}
	return numbers
}

// SyncedStore returns the directory to which the synced checkpoint refers, or nil.
func (d *Disk) SyncedStore() *StoreDir {
	number, _ := store.Referred(d.Synced.State.Machine) // no directory has the number 0
	return d.StoreDir(number)
}

// RefersToStore reports whether the synced checkpoint is in a store.
func (d *Disk) RefersToStore() bool {
	_, ok := store.Referred(d.Synced.State.Machine)
	return ok
}

func (d *Disk) lookUpStore(path string) (*StoreDir, error) {
	if err := d.injectError(); err != nil {
		return nil, err
	}
	number, _ := strconv.ParseUint(path, 10, 64) // no directory has the number 0
	if dir := d.StoreDir(number); dir != nil {
		return dir, nil
	}
	return nil, &fs.PathError{Op: "open", Path: path, Err: fs.ErrNotExist}
}

// storeDirs implements store.Dirs.
type storeDirs struct{ d *Disk }

func (s storeDirs) Lock() (io.Closer, error)  { return s.d.newHandle(), nil }
func (s storeDirs) Path(number uint64) string { return strconv.FormatUint(number, 10) }

func (s storeDirs) List() ([]uint64, error) {
	if err := s.d.injectError(); err != nil {
		return nil, err
	}
	return s.d.StoreNumbers(), nil
}

func (s storeDirs) Make(number uint64) error {
	d := s.d
	if err := d.operate(time.Microsecond); err != nil {
		return err
	}
	switch {
	case d.Erased:
		return &fs.PathError{Op: "mkdir", Path: s.Path(number), Err: fs.ErrNotExist}
	case d.StoreDir(number) != nil:
		return &fs.PathError{Op: "mkdir", Path: s.Path(number), Err: fs.ErrExist}
	}
	d.stores = append(d.stores, &StoreDir{Disk: d, Number: number})
	d.HadStore = true
	return nil
}

// Sync also makes earlier removals durable, since it syncs the parent directory.
func (s storeDirs) Sync(number uint64) error {
	d := s.d
	dir, err := d.lookUpStore(s.Path(number))
	if err != nil {
		return err
	}

	removed := slices.DeleteFunc(slices.Clone(d.stores), func(dir *StoreDir) bool { return !dir.Removed })
	if err := d.operate(d.syncTime(0)); err != nil {
		return err
	}
	dir.Synced = true
	d.stores = slices.DeleteFunc(d.stores, func(dir *StoreDir) bool { return slices.Contains(removed, dir) })
	return nil
}

func (s storeDirs) Missing(number uint64) bool { return s.d.StoreDir(number) == nil }

func (s storeDirs) Remove(number uint64) error {
	d := s.d
	d.w.alive()
	dir := d.StoreDir(number)
	if dir == nil {
		return nil
	}
	d.w.On.StoreRemoved.emit(dir)
	dir.Removed = true
	return d.operate(time.Microsecond)
}

// loseStorePower changes the directories of stores as a power failure may.
func (d *Disk) loseStorePower() {
	for _, dir := range d.stores {
		if d.random.IntN(2) == 0 {
			dir.Current = dir.Durable
		}
		if isUncertain := dir.Removed || !dir.Synced; isUncertain {
			if d.random.IntN(2) == 0 {
				dir.Current = StoreImage{}
			}
			isReplaced := dir.Removed && d.StoreDir(dir.Number) != nil
			dir.Removed = isReplaced || d.random.IntN(2) == 0
		}
		dir.Durable = dir.Current
		dir.Synced = true
	}
	d.stores = slices.DeleteFunc(d.stores, func(dir *StoreDir) bool { return dir.Removed })
}
