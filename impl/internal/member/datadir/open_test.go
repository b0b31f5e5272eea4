package datadir_test

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/datadir"
	"multipaxos/impl/internal/member/identity"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/backup"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/paxos"
)

var (
	joining       = datadir.Config{Join: true}
	bootstrapping = datadir.Config{Bootstrap: true}
	largeState    = strings.Repeat("x", 1<<20) // needs a file of its own
)

// An empty directory may be that of a member that has lost its data, and a member is often
// restarted with the options of its first start.
func TestOptionsMatterOnlyUntilTheNodeHasJoined(t *testing.T) {
	obstacle := errors.New("not an initial member")
	for _, stage := range []string{"empty", "started", "joined"} {
		for name, test := range map[string]struct {
			datadir.Config
			refusal string
		}{
			"neither":   {refusal: "not initialized"},
			"join":      {Config: datadir.Config{Join: true, CannotBootstrap: obstacle}},
			"bootstrap": {Config: bootstrapping},
			"restore":   {Config: restoring("backup")},
			"hindered":  {datadir.Config{Bootstrap: true, CannotBootstrap: obstacle}, obstacle.Error()},
		} {
			t.Run(stage+"/"+name, func(t *testing.T) {
				h, isNew := &host{t: t}, stage != "joined"
				if stage != "empty" {
					d := h.mustOpen(bootstrapping)
					if !isNew {
						require.NoError(t, d.WriteCheckpoint(checkpointAt(5, "data")))
					}
				}

				d, err := h.open(test.Config)
				if isNew && test.refusal != "" {
					require.ErrorContains(t, err, test.refusal)
					return
				}
				require.NoError(t, err)
				require.Equal(t, !isNew, d.RecoveredState(nil).State.Machine == "data")
				require.Equal(t, !isNew, d.RecoverableSlot() == 5)
				require.Equal(t, isNew && name == "restore", d.IsRestoring())
				require.Equal(t, isNew && test.Bootstrap, isInitial(d.NewMachine()))
				require.Equal(t, isNew, isInitial(d.InitialMachine()))
				d.FinishBootstrap()
				require.False(t, isInitial(d.NewMachine()), "a snapshot must not be restored into the live machine")
			})
		}
	}
}

func TestStartReportsEachFailure(t *testing.T) {
	for _, isRestart := range []bool{false, true} {
		for n := 1; ; n++ {
			h := &host{t: t}
			if isRestart {
				h.mustOpen(bootstrapping)
			}
			var calls []string
			h.fails = func(operation, name string) bool {
				calls = append(calls, operation+" "+name)
				return len(calls) == n
			}
			d, err := h.open(restoring("backup"))
			if len(calls) < n {
				require.NoError(t, err)
				h.fail("sync")
				require.ErrorIs(t, d.WriteCheckpoint(checkpointAt(1, "")), base.ErrDisk)
				require.True(t, d.IsRestoring())
				break
			}
			require.ErrorIs(t, err, errInjected, calls[n-1])
			h.fails = nil
			require.Equal(t, "backup", stateOf(h.mustOpen(restoring("backup")).NewMachine()), calls[n-1])
		}
	}
}

type brokenBegin struct{ text }

func (*brokenBegin) Begin(uint64) { batch.Halt(errInjected) }

func TestStartReportsABrokenStateMachine(t *testing.T) {
	for _, m := range []paxos.StateMachine{&viewedText{closeErr: errInjected}, &brokenBegin{}} {
		c := datadir.Config{Bootstrap: true, NewMachine: func() paxos.StateMachine { return batch.New(m) }}
		_, err := (&host{t: t}).open(c)
		require.ErrorIs(t, err, errInjected)
	}
}

// A restart that forgot the restore would bootstrap an empty cluster in place of the restored one.
func TestInterruptedRestoreIsNotForgotten(t *testing.T) {
	for _, failing := range []string{"", "restoring"} {
		h := &host{t: t}
		first := h.mustOpen(restoring("backup"))
		first.HandleSynced()
		_, err := h.open(bootstrapping)
		require.ErrorContains(t, err, "an earlier restore did not finish")
		require.True(t, h.mustOpen(joining).IsRestoring())

		d := h.mustOpen(restoring("backup"))
		require.NotEqual(t, first.Seed(), d.Seed(), "each bootstrap makes another cluster")
		h.fails = func(_, name string) bool { return failing != "" && name == failing }
		require.NoError(t, d.WriteCheckpoint(checkpointAt(1, "backup")))
		d.HandleSynced()
		require.False(t, d.IsRestoring())
		require.Equal(t, failing != "", h.has("restoring"))
		require.Equal(t, failing != "", strings.Count(h.log.String(), "cannot remove") == 1)
		h.mustOpen(bootstrapping)
	}
}

func TestBackupIsRestoredWholeUnderItsVersion(t *testing.T) {
	for _, test := range []struct {
		header       backup.Header
		state        string
		option, want uint64
		warning      string
	}{
		{header: backup.Header{Version: 2, Generation: 4}, state: "1", want: 2},
		{header: backup.Header{Version: 2, Local: true}, state: "12", option: 2, want: 2, warning: "without a quorum"},
		{state: "1", option: 3, want: 3},
		{state: "123", want: 3},
	} {
		h, c := &host{t: t}, restoring(backupOf(t, test.header, test.state))
		c.NewMachine, c.BackupVersion = machines(text{upgrades: 2}), test.option
		m := h.mustOpen(c).NewMachine().(*batch.Machine)
		require.Equal(t, test.state, stateOf(m))
		require.Equal(t, test.want, m.Version())
		require.Equal(t, test.header.Generation+1, identity.GenerationOf(m))
		require.Contains(t, h.log.String(), test.warning)
		require.Equal(t, test.warning != "", strings.Contains(h.log.String(), "level=WARN"))
	}
}

func TestUnusableBackupIsRefused(t *testing.T) {
	v1 := backup.Header{Version: 1}
	corrupt := func(h backup.Header) string { return strings.Replace(backupOf(t, h, "good"), "good", "evil", 1) }
	for _, test := range []struct {
		input, want      string
		option, upgrades uint64
		hasStore         bool
	}{
		{input: "", want: "backup is empty"},
		{input: backupOf(t, backup.Header{Machine: "bank"}, ""), want: "another state machine"},
		{input: backupOf(t, v1, ""), option: 2, upgrades: 1, want: "got 1, want 2"},
		{input: backupOf(t, v1, "!"), want: "exclamation mark"},
		{input: corrupt(v1), hasStore: true, want: "restore: backup is corrupt"},
		{input: corrupt(backup.Header{}), upgrades: 1, want: "backup is corrupt"},
		{input: "123", upgrades: 1, want: "reproduces it: set RestoreVersion"},
		{input: "12", upgrades: 2, want: "the versions [2 3] all reproduce it: set RestoreVersion"},
		{input: "!", upgrades: 1, want: "exclamation mark"},
		{input: "1", upgrades: 1, hasStore: true, want: "set RestoreVersion"},
		{input: "!", hasStore: true, want: "no backup header"},
		{input: backupOf(t, v1, "!"), hasStore: true, want: "cannot load the backup"},
	} {
		c, m := restoring(test.input), text{upgrades: test.upgrades}
		c.NewMachine, c.BackupVersion = machines(m), test.option
		if test.hasStore {
			c = withStores(t, c, storedirs.In(t.TempDir()), m)
		}
		_, err := (&host{t: t}).open(c)
		require.ErrorContains(t, err, test.want)
	}
}

func TestLargeSnapshotIsReadWholeOrNotAtAll(t *testing.T) {
	h := &host{t: t}
	d := h.mustOpen(joining)
	held := h.held
	reference := h.wal.Keep(func(w io.Writer) error { return batch.WriteText(w, largeState) })
	for snapshot, want := range map[string]string{"small": "small", reference: largeState} {
		got, err := d.SnapshotForNode(snapshot)
		require.NoError(t, err)
		require.True(t, got == want && d.SnapshotForJournal(snapshot) == want)
		require.NoError(t, d.CheckSnapshots([]paxos.Write{paxos.Promised{}, checkpointAt(1, snapshot)}))
	}
	for _, operation := range []string{"read", "open"} {
		h.fail(operation)
		_, err := d.SnapshotForNode(reference)
		require.ErrorIs(t, err, errInjected)
	}
	require.Empty(t, d.SnapshotForJournal(reference))
	require.Contains(t, h.log.String(), "cannot read snapshot")
	require.ErrorIs(t, d.CheckSnapshots([]paxos.Write{checkpointAt(1, reference)}), base.ErrDisk)
	require.Equal(t, held, h.held, "a file stays open")
}

func TestSnapshotOfAViewerStaysOutOfMemory(t *testing.T) {
	h, c := &host{t: t}, restoring(largeState)
	c.NewMachine = func() paxos.StateMachine { return batch.New(&viewedText{}) }
	d := h.mustOpen(c)
	require.NoError(t, d.WriteCheckpoint(checkpointAt(1, d.NewMachine().Snapshot())))

	d = h.mustOpen(c)
	snapshot, err := d.SnapshotForNode(d.RecoveredState(nil).State.Machine)
	require.NoError(t, err)
	require.Less(t, len(snapshot), len(largeState))
	m := d.NewMachine()
	require.NoError(t, m.Restore(snapshot))
	require.True(t, stateOf(m) == largeState)
	require.GreaterOrEqual(t, d.RestoredBytes(), uint64(len(largeState)), "a long restore must show progress")

	require.NoError(t, d.NewMachine().Restore(d.NewMachine().Snapshot()), "a small one has no file")
	h.fail("open")
	require.ErrorIs(t, d.NewMachine().Restore(snapshot), errInjected)
}

// A member that has never joined still counts toward the size of a quorum.
func TestRecoveredStateHasAllInitialMembers(t *testing.T) {
	h := &host{t: t}
	d, initial := h.mustOpen(joining), membertest.ThreeMembers
	require.Empty(t, d.RecoveredState(initial.List()).State.Voters)
	c := checkpointAt(1, "")
	c.State.Voters = slices.Grow(append(c.State.Voters, paxos.Voter{Address: 3, Disk: 3}), 1)
	stored := slices.Clone(c.State.Voters)
	require.NoError(t, d.WriteCheckpoint(c))
	require.Equal(t, initial, d.RecoveredState(initial.List()).State.Voters.Members(1))
	require.Equal(t, stored, h.wal.Durable().State.Voters)
}

// With session protocol 1, the cluster would have no ID, and would not notice a reused key.
func TestNodeThatHasTriedToJoinBootstrapsTheCurrentSessionProtocol(t *testing.T) {
	h := &host{t: t}
	h.mustOpen(joining)
	require.True(t, isInitial(h.mustOpen(bootstrapping).NewMachine()))
}

func TestStoreIsKeptUntilTheLogRefersToAnother(t *testing.T) {
	h, dirs := &host{t: t}, storedirs.In(t.TempDir())
	d := h.mustOpen(withStores(t, restoring("backup"), dirs, text{}))
	commit := func(slot paxos.Slot) *store.Machine {
		m := store.Of(d.NewMachine().(*batch.Machine).Inner())
		m.Commit(slot, paxos.State{})
		require.NoError(t, errors.Join(m.Err(), m.Close()))
		return m
	}
	stores := func() int {
		d.RemoveObsolete(func(task func() func()) { task()() })
		d.RemoveObsolete(func(func() func()) { t.Error("an idle node keeps starting tasks") })
		numbers, err := dirs.List()
		require.NoError(t, err)
		return len(numbers)
	}
	old := commit(1)
	require.NoError(t, d.WriteCheckpoint(checkpointAt(1, old.Reference())))
	d.FinishBootstrap()

	received := h.wal.Keep(func(w io.Writer) error { return batch.WriteText(w, largeState) })
	snapshot, err := d.SnapshotForNode(received)
	require.NoError(t, err)
	require.Less(t, len(snapshot), len(largeState), "the state may not fit in memory")
	next := commit(10)
	old.Retire()
	require.NoError(t, d.WriteCheckpoint(checkpointAt(9, received)))
	h.fail("remove")
	require.Equal(t, 2, stores())
	require.Contains(t, h.log.String(), "cannot remove obsolete files")
	h.fails = nil
	require.True(t, h.has("state-1"))
	require.NoError(t, d.WriteCheckpoint(checkpointAt(10, next.Reference())))
	require.Equal(t, 1, stores())
	require.False(t, h.has("state-1"))
	require.NoError(t, d.Stores().Close())

	_, err = h.open(joining)
	require.ErrorContains(t, err, "Options.Store is not set")
	_, err = (&host{t: t}).open(withStores(t, joining, dirs, text{}))
	require.ErrorContains(t, err, "has no write-ahead log")
	d = h.mustOpen(withStores(t, joining, dirs, text{}))
	require.Equal(t, 1, stores())
}
