package store_test

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/store"
)

// A volume is a store.Dirs and a store.Source in memory. It can fail any one call of itself or of
// its databases, and fails the test if a database is misused.
type volume struct {
	t      *testing.T
	dirs   map[uint64]*directory
	locked bool
	open   int // databases and views

	calls  []string
	failAt int // the call that fails, counted from 1
	panics any // unless it is nil, a database fails by panicking with it
}

type directory struct {
	state, mark string // as committed
	synced      bool
}

const errInjected = syscall.EIO

func newVolume(t *testing.T) *volume { return &volume{t: t, dirs: map[uint64]*directory{}} }

func (v *volume) call(name string) error {
	v.calls = append(v.calls, name)
	if len(v.calls) == v.failAt {
		return errInjected
	}
	return nil
}

// do has an effect unless the call fails.
func (v *volume) do(name string, effect func()) error {
	err := v.call(name)
	if err == nil {
		effect()
	}
	return err
}

func (v *volume) numbers() []uint64 { return slices.Sorted(maps.Keys(v.dirs)) }

func (v *volume) Lock() (io.Closer, error) {
	if err := v.call("Lock"); err != nil {
		return nil, err
	}
	v.locked = true
	return v, nil
}

func (v *volume) Close() error {
	v.locked = false
	return v.call("Unlock")
}

func (v *volume) List() ([]uint64, error) {
	numbers := v.numbers()
	slices.Reverse(numbers) // any order is allowed
	return numbers, v.call("List")
}

func (v *volume) Path(n uint64) string  { return fmt.Sprint(n) }
func (v *volume) Missing(n uint64) bool { return v.dirs[n] == nil }
func (v *volume) Make(n uint64) error   { return v.do("Make", func() { v.dirs[n] = &directory{} }) }
func (v *volume) Sync(n uint64) error   { return v.do("Sync", func() { v.dirs[n].synced = true }) }
func (v *volume) Remove(n uint64) error { return v.do("Remove", func() { delete(v.dirs, n) }) }

func (v *volume) Copy(n uint64) (open func() (store.Store, error), remove func() error, err error) {
	const copied = 1000
	err = v.do("Copy", func() { v.dirs[copied] = new(*cmp.Or(v.dirs[n], &directory{})) })
	open = func() (store.Store, error) { return v.openStore(v.Path(copied)) }
	return open, func() error { return v.Remove(copied) }, err
}

func (v *volume) openStore(path string) (store.Store, error) {
	if err := v.call("Open"); err != nil {
		return (*database)(nil), err
	}
	n, err := strconv.ParseUint(path, 10, 64)
	v.open++
	return &database{volume: v, dir: v.dirs[n], state: v.dirs[n].state}, err
}

// A database appends its commands to a text.
type database struct {
	volume *volume
	dir    *directory
	state  string
	begun  []uint64
	failed bool
}

func (d *database) checkUsable(name string) {
	if d.failed {
		d.volume.t.Errorf("%s is called after a failure: %v", name, d.volume.calls)
	}
}

func (d *database) do(name string, effect func()) error {
	d.checkUsable(name)
	err := d.volume.do(name, effect)
	if d.failed = err != nil; d.failed && d.volume.panics != nil {
		panic(d.volume.panics)
	}
	return err
}

func (d *database) Apply(input string) string {
	d.state += input
	return d.state
}

func (d *database) Read(string) string                 { return d.state }
func (d *database) Versions() (lowest, highest uint64) { return 1, 3 }

func (d *database) Begin(version uint64) {
	d.checkUsable("Begin")
	d.begun = append(d.begun, version)
}

func (d *database) Commit(mark string) error {
	if mark == d.dir.mark {
		return nil // as a database may, if nothing seems to have changed
	}
	return d.do("Commit", func() { d.dir.state, d.dir.mark = d.state, mark })
}

func (d *database) Mark() (string, error) { return d.dir.mark, d.do("Mark", func() {}) }

func (d *database) RestoreFrom(r io.Reader) error {
	text, err := io.ReadAll(r)
	return cmp.Or(err, d.do("RestoreFrom", func() { d.state = string(text) }))
}

func (d *database) View() (batch.View, error) {
	return view{d.volume, d.dir.state}, d.do("View", func() { d.volume.open++ })
}

func (d *database) Close() error {
	d.volume.open--
	d.failed = false
	return d.do("Close", func() {})
}

type view struct {
	volume *volume
	state  string
}

func (v view) WriteSnapshot(w io.Writer) error {
	return cmp.Or(v.volume.call("WriteSnapshot"), batch.WriteText(w, v.state))
}

func (v view) Close() error {
	v.volume.open--
	return v.volume.call("CloseView")
}

// failEachCall runs a scenario once for each call that it makes and each way to fail, and then
// without a failure. The scenario must report the failure, and leave nothing open.
func failEachCall(t *testing.T, prepare func(*testing.T) *volume, scenario func(*volume) error) {
	for _, panics := range []any{nil, errInjected, errInjected.Error()} {
		for n := 1; ; n++ {
			v := prepare(t)
			v.calls, v.failAt, v.panics = nil, n, panics
			err := scenario(v)
			require.Zero(t, v.open, "call %d of %v", n, v.calls)
			require.False(t, v.locked, "call %d of %v", n, v.calls)
			if len(v.calls) < n {
				require.NoError(t, err)
				break
			}
			require.ErrorContains(t, err, errInjected.Error(), "call %d of %v", n, v.calls)
		}
	}
}
