package store_test

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/paxos"
)

// logAt returns a log whose checkpoint refers to a store.
func logAt(number uint64, slot paxos.Slot) *paxos.Durable {
	return &paxos.Durable{Disk: 7, Slot: slot, State: paxos.State{Machine: store.Reference(number)}}
}

// usedVolume has store 2, with the state "a" at slot 5, between the remains of two others.
func usedVolume(t *testing.T) *volume {
	v := newVolume(t)
	mark := store.Mark{Disk: 7, Number: 2, Commits: 1, Slot: 5}
	v.dirs = map[uint64]*directory{1: {}, 2: {state: "a", mark: mark.Encode(), synced: true}, 3: {}}
	return v
}

func start(t *testing.T, v *volume, log *paxos.Durable) (*store.Set, *store.Machine) {
	set := store.NewSet(v, v.openStore)
	require.NoError(t, set.Open(log))
	return set, store.Of(set.NewMachine())
}

// run plays a member that starts, applies "b", installs the snapshot "c", and stops. It updates the
// log, and returns the last state that it was told is durable.
func run(v *volume, log *paxos.Durable) (durable string, err error) {
	set := store.NewSet(v, v.openStore)
	defer func() { err = errors.Join(err, set.Close()) }()
	if err := set.Open(log); err != nil {
		return "", err
	}
	checkpoint := func(m *store.Machine, slot paxos.Slot, state string) error {
		m.Commit(slot, paxos.State{})
		require.Equal(v.t, m.Err() == nil, m.Slot() == slot)
		if m.Err() == nil {
			log.Slot, log.State.Machine, durable = slot, m.Reference(), state
			return nil
		}
		m.Begin(2) // neither call may reach the database
		_, err := m.View()
		require.ErrorIs(v.t, err, base.ErrDisk)
		return err
	}

	old := store.Of(set.NewMachine())
	if err := errors.Join(checkpoint(old, 6, old.Apply("b")), old.Close()); err != nil {
		return durable, err
	}
	next := store.Of(set.NewMachine())
	defer func() { err = errors.Join(err, next.Close()) }()
	if err := errors.Join(next.Restore("c"), checkpoint(next, 9, "c")); err != nil {
		return durable, err
	}
	old.Retire()
	synced, _ := store.Referred(log.State.Machine)
	return durable, set.TakeObsolete(synced)()
}

func TestNoFailureIsHiddenOrLosesTheStoreOfTheLog(t *testing.T) {
	check := func(v *volume, log *paxos.Durable, initial string) error {
		durable, err := run(v, log)
		if number, ok := store.Referred(log.State.Machine); ok {
			require.Contains(t, v.dirs, number, v.calls)
			require.True(t, v.dirs[number].synced, v.calls)
			require.Equal(t, cmp.Or(durable, initial), v.dirs[number].state, v.calls)

			restarted := &volume{t: t, dirs: maps.Clone(v.dirs)}
			_, m := start(t, restarted, log)
			require.Equal(t, log.Slot, m.Slot(), v.calls)
			require.Equal(t, []uint64{number}, restarted.numbers(), "a start removes the others")
		}
		if err == nil {
			require.Len(t, v.dirs, 1)
		}
		return err
	}
	failEachCall(t, newVolume, func(v *volume) error { return check(v, &paxos.Durable{Disk: 7}, "") })
	failEachCall(t, usedVolume, func(v *volume) error { return check(v, logAt(2, 5), "a") })
}

// Any of the directories may have the only copy of the state.
func TestUnusableStoreIsRefusedAndNothingIsRemoved(t *testing.T) {
	for want, damage := range map[string]func(*volume, *paxos.Durable){
		"is missing":       func(v *volume, _ *paxos.Durable) { delete(v.dirs, 2) },
		"has no mark":      func(v *volume, _ *paxos.Durable) { v.dirs[2].mark = "" },
		"is corrupt":       func(v *volume, _ *paxos.Durable) { v.dirs[2].mark = sealed("") },
		"is corrupt: ":     func(v *volume, _ *paxos.Durable) { v.dirs[2].mark = sealed("\x01\x07\x02\x01\x05") },
		"a later release":  func(v *volume, _ *paxos.Durable) { v.dirs[2].mark = sealed("\x7f") },
		"has lost commits": func(_ *volume, log *paxos.Durable) { log.Slot++ },
		"this is disk 8":   func(_ *volume, log *paxos.Durable) { log.Disk++ },
		"it is store 2":    func(v *volume, log *paxos.Durable) { v.dirs[3], *log = v.dirs[2], *logAt(3, 5) },
	} {
		v, log := usedVolume(t), logAt(2, 5)
		damage(v, log)
		before := v.numbers()
		_, err := run(v, log)
		require.ErrorIs(t, err, base.ErrDisk, want)
		require.ErrorContains(t, err, want)
		require.Equal(t, before, v.numbers(), want)
	}
}

// sealed returns a mark with a right checksum.
func sealed(content string) string {
	return string(binary.LittleEndian.AppendUint32(nil, crc32.Checksum([]byte(content), base.Castagnoli))) + content
}

func TestStoreWithoutALogIsNoticed(t *testing.T) {
	check := func(v *volume) error { return store.NewSet(v, v.openStore).CheckEmpty() }
	require.ErrorContains(t, check(usedVolume(t)), "has no write-ahead log")
	failEachCall(t, newVolume, check)
}

func TestRestartKeepsTheStateAndItsVersion(t *testing.T) {
	v := newVolume(t)
	set, m := start(t, v, &paxos.Durable{Disk: 7})
	_, ok := m.Recovered()
	require.False(t, ok)
	machine := batch.New(m)
	require.NoError(t, machine.Bootstrap(1, 2, strings.NewReader("a")))
	m.Commit(5, paxos.State{Machine: machine.Head()})
	require.NoError(t, errors.Join(m.Close(), set.Close()))

	log := logAt(v.numbers()[0], 3)
	_, m = start(t, v, log)
	mark, ok := m.Recovered()
	require.True(t, ok)
	require.Equal(t, m.Reference(), store.Resume(log, mark).State.Machine)
	require.NoError(t, batch.New(m).Restore(mark.State.Machine))
	opened, ok := store.Unwrap(m)
	require.True(t, ok)
	require.Equal(t, []uint64{2}, opened.(*database).begun, "the data is never taken back to version 1")

	m.Apply("b")
	m.Commit(mark.Slot, mark.State)
	require.Equal(t, "ab", v.dirs[mark.Number].state, "no commit can be skipped")
}

func TestCommitToADeletedDirectoryFails(t *testing.T) {
	v := usedVolume(t)
	_, m := start(t, v, logAt(2, 5))
	clear(v.dirs)
	m.Commit(6, paxos.State{})
	require.ErrorContains(t, m.Err(), "deleted")
}

func TestReplacedStoreStaysWhileItIsNeeded(t *testing.T) {
	v := usedVolume(t)
	set, old := start(t, v, logAt(2, 5))
	next, _ := store.Referred(store.Of(set.NewMachine()).Reference())
	require.Greater(t, next, uint64(3), "a crash may bring a removed directory back")
	old.Retire()
	require.Nil(t, set.TakeObsolete(next), "it is open")
	require.NoError(t, old.Close())
	require.Nil(t, set.TakeObsolete(2), "a restart would open it")
	require.NoError(t, set.TakeObsolete(next)())
	require.Equal(t, []uint64{next}, v.numbers())
	require.Nil(t, set.TakeObsolete(next))
}

func TestFailedRestoreFreesTheDiskAndNamesTheCulprit(t *testing.T) {
	for cause, rejection := range map[error]error{io.ErrUnexpectedEOF: io.ErrUnexpectedEOF, syscall.ENOSPC: nil} {
		v := newVolume(t)
		_, m := start(t, v, &paxos.Durable{})
		require.ErrorIs(t, m.RestoreFrom(iotest.ErrReader(cause)), cause)
		require.ErrorIs(t, m.Rejection(), rejection)
		require.NoError(t, m.Close())
		require.Empty(t, v.dirs)
	}
}

func TestMachineOffersOnlyWhatItsStoreHas(t *testing.T) {
	open := func(s store.Store) (paxos.StateMachine, error) {
		set := store.NewSet(newVolume(t), func(string) (store.Store, error) { return s, nil })
		err := set.Open(&paxos.Durable{})
		return set.NewMachine(), err
	}
	full, err := open(&database{state: "a"})
	require.NoError(t, err)
	require.Equal(t, "a", full.(paxos.Reader).Read(""))

	plain, err := open(struct{ store.Store }{})
	require.NoError(t, err)
	require.NotImplements(t, (*paxos.Reader)(nil), plain)
	require.NoError(t, batch.New(plain).Err())

	none, err := open(nil)
	require.ErrorContains(t, err, "neither a store nor an error")
	for _, machine := range []paxos.StateMachine{none, membertest.NewLedger()} {
		_, ok := store.Unwrap(machine)
		require.False(t, ok)
	}
	require.NoError(t, (*store.Set)(nil).Close())
}

func TestCopyReportsEachFailureAndLeavesTheOriginal(t *testing.T) {
	for number, want := range map[uint64]string{0: "b", 2: "ab"} {
		failEachCall(t, usedVolume, func(v *volume) (err error) {
			c, err := store.OpenCopy(v, number, "copy")
			defer func() { err = errors.Join(err, c.Close()) }()
			if err != nil {
				return err
			} else if c.Err() != nil {
				return c.Err()
			}
			_, hasMark := c.Recovered()
			require.Equal(t, number != 0, hasMark)
			require.Equal(t, number != 0, slices.Contains(v.calls, "WriteSnapshot"), "damage must show at once")

			c.Apply("b")
			var snapshot strings.Builder
			if err = c.WriteSnapshot(&snapshot); err == nil {
				require.Equal(t, want, snapshot.String())
			}
			require.Equal(t, "a", v.dirs[2].state)
			return err
		})
	}
}

// A store may rely on a commit between RestoreFrom and Apply, and a transaction must fit in memory.
func TestCopyCommitsWhereAMemberWould(t *testing.T) {
	v := newVolume(t)
	c, err := store.OpenCopy(v, 0, "copy")
	require.NoError(t, err)
	commits := func() bool {
		v.calls = nil
		require.NoError(t, c.CommitIfDue())
		return slices.Contains(v.calls, "Commit")
	}
	require.True(t, commits(), "before the first command")
	c.Apply("a")
	require.False(t, commits())
	c.Apply(strings.Repeat("a", store.NewPacer(math.MaxInt).Budget()))
	require.True(t, commits(), "the transaction is full")
	require.False(t, commits())
}
