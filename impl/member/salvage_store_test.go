package member

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/divergence"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/paxos"
)

// fiveVoters are those of the directories that disks returns.
func fiveVoters() (voters paxos.Voters) {
	for a := range paxos.NodeID(5) {
		voters.Put(a+1, paxos.DiskID(a+11))
	}
	return voters
}

// remains are the data directory of N1, which has a tape in store 1. That holds "s" before slot 2.
// The log has the decision "a" there, and then a vote for "b".
type remains struct {
	t       *testing.T
	dir     string
	others  []string // are salvaged first
	options SalvageOptions
}

func newRemains(t *testing.T) *remains {
	checkpoint := paxos.Checkpointed{Slot: 2, First: 2,
		State: paxos.State{Machine: store.Reference(1), Voters: fiveVoters()}}
	r := &remains{t: t, dir: folderWith(t, 1, checkpoint, voted(2, 1, "a", 2), voted(3, 1, "b", 3))}
	r.options.TempDir = t.TempDir()
	r.haltAt("nothing")
	r.putStore(1, "s", 11, 2, fiveVoters())
	return r
}

// folderWith is like disks, but returns one real directory.
func folderWith(t *testing.T, a paxos.NodeID, writes ...paxos.Write) string {
	dir, files := t.TempDir(), disks(t, map[paxos.NodeID][]paxos.Write{a: writes})[a-1]
	names, err := files.List()
	require.NoError(t, err)
	for _, name := range names {
		data, err := files.Read(name)
		require.NoError(t, errors.Join(err, os.WriteFile(filepath.Join(dir, name), data, 0o600)))
	}
	return dir
}

func tapeThatHaltsAt(command string) paxos.StateMachine {
	return &hookedLedger{newTape(), func(method, input string) error {
		if method == "Apply" && input == command {
			return errStoreFull
		}
		return nil
	}}
}

func (r *remains) haltAt(command string) {
	r.options.Store = func(dir string) (Store, error) { return membertest.OpenFileStore(dir, tapeThatHaltsAt(command)) }
}

func (r *remains) putStore(number uint64, text string, id paxos.DiskID, slot paxos.Slot, voters paxos.Voters) {
	dir := storedirs.In(r.dir).Path(number)
	require.NoError(r.t, os.MkdirAll(dir, 0o700))
	s, err := membertest.OpenFileStore(dir, newTape())
	require.NoError(r.t, err)
	mark := store.Mark{Disk: id, Number: number, Slot: slot,
		State: paxos.State{Machine: batch.New(newTape()).Head(), Voters: voters}}
	require.NoError(r.t, errors.Join(s.Restore(text), s.Commit(mark.Encode())))
}

func (r *remains) remove(pattern string) {
	paths, _ := filepath.Glob(filepath.Join(r.dir, pattern))
	for _, path := range paths {
		require.NoError(r.t, os.RemoveAll(path))
	}
}

// quarantine relies on the rule that an empty file is a quarantine.
func (r *remains) quarantine() {
	require.NoError(r.t, os.WriteFile(filepath.Join(r.dir, divergence.QuarantineStateFile), nil, 0o600))
}

// addOlder adds a directory without a store, whose log leads to "O" before slot 2.
func (r *remains) addOlder() { r.others = []string{folderWith(r.t, 2, voted(1, 1, "O", 2))} }

// An operator must get the latest state that is certain, and learn of all that could not be used.
func TestSalvageOfDamagedStores(t *testing.T) {
	strangers := paxos.Voters{{Address: 1, Disk: 11}, {Address: 2, Disk: 99}}
	for _, test := range []struct {
		name                       string
		change                     func(*remains)
		state, likely, damage, err string
	}{
		{name: "intact", change: (*remains).addOlder, state: "sa", likely: "sab"},
		{name: "ahead of the log", state: "t", likely: "t",
			change: func(r *remains) { r.putStore(1, "t", 11, 9, fiveVoters()) }},
		{name: "behind the log", state: "t", likely: "t", damage: "lost the commits",
			change: func(r *remains) { r.putStore(1, "t", 11, 1, fiveVoters()) }},
		{name: "first commit", state: "ta", likely: "tab", change: func(r *remains) { r.putStore(1, "t", 11, 2, nil) }},
		{name: "first commit without its checkpoint", err: "initial state",
			change: func(r *remains) { r.putStore(1, "t", 11, 1, nil) }},
		{name: "of another disk", err: "belongs to disk",
			change: func(r *remains) { r.putStore(1, "t", 12, 2, fiveVoters()) }},
		{name: "of another cluster", err: "different clusters",
			change: func(r *remains) { r.addOlder(); r.putStore(1, "t", 11, 9, strangers) }},
		{name: "contradicting logs", err: "contradicts",
			change: func(r *remains) { r.others = []string{folderWith(r.t, 2, voted(2, 1, "x", 3))} }},
		{name: "no log", state: "10", likely: "10", damage: "no write-ahead log", change: func(r *remains) {
			r.remove("*")
			r.putStore(9, "9", 11, 5, fiveVoters())
			r.putStore(10, "10", 11, 6, fiveVoters())
		}},
		{name: "no store", state: "Oa", likely: "Oab", damage: "stores",
			change: func(r *remains) { r.addOlder(); r.remove("stores") }},
		{name: "empty directory", err: "no write-ahead log", change: func(r *remains) { r.addOlder(); r.remove("*") }},
		{name: "quarantined", state: "Oa", likely: "Oab", damage: "quarantined",
			change: func(r *remains) { r.addOlder(); r.quarantine() }},
		{name: "cannot commit", err: errStoreFull.Error(), change: func(r *remains) {
			open := r.options.Store
			r.options.State, r.options.Likely = nil, nil
			r.options.Store = func(dir string) (Store, error) {
				s, err := open(dir)
				return uncommittableStore{s}, err
			}
		}},
		{name: "corrupt mark", err: "mark is corrupt", change: func(r *remains) {
			require.NoError(r.t, os.WriteFile(storedirs.In(r.dir).Path(1)+"/state", []byte(`"bad"`), 0o600))
		}},
		{name: "no room for a copy", err: "absent",
			change: func(r *remains) { r.addOlder(); r.options.TempDir += "/absent" }},
		{name: "no room for a new store", err: "absent",
			change: func(r *remains) { r.dir = folderWith(r.t, 1); r.options.TempDir += "/absent" }},
		{name: "no room for the state", err: "no space",
			change: func(r *remains) { r.options.State = &journalFile{full: true} }},
		{name: "halts at a vote", err: "perhaps decided", change: func(r *remains) { r.haltAt("b") }},
		{name: "halts at a vote that is not wanted", state: "sa",
			change: func(r *remains) { r.haltAt("b"); r.options.Likely = nil }},
		{name: "no Store", err: "Store is required", change: func(r *remains) { r.options.Store = nil }},
	} {
		t.Run(test.name, func(t *testing.T) {
			var state, likely strings.Builder
			r := newRemains(t)
			r.options.State, r.options.Likely = &state, &likely
			temp := r.options.TempDir
			test.change(r)

			s, err := SalvageStores(append(r.others, r.dir), r.options)
			require.NoError(t, os.Remove(temp), "no copy is left")
			if test.err != "" {
				require.ErrorContains(t, err, test.err)
				return
			}
			require.NoError(t, err)
			require.Equal(t, []string{test.state, test.likely}, []string{state.String(), likely.String()})
			from := s.From[len(r.others)]
			require.GreaterOrEqual(t, from.Known, s.Slot)
			if test.damage == "" {
				require.Empty(t, from.Damage)
			} else {
				require.Len(t, from.Damage, 1)
				require.ErrorContains(t, from.Damage[0], test.damage)
			}
		})
	}
}

func TestSalvageDisksRefusesAStore(t *testing.T) {
	_, err := SalvageDisks([]string{newRemains(t).dir}, newTape)
	require.ErrorContains(t, err, "SalvageStores")
}

// The state of the first directory must not win because the second did not fit.
func TestSalvageFailsIfOnlySomeStoresCanBeCopied(t *testing.T) {
	a, b := newRemains(t), newRemains(t)
	b.options.TempDir += "/absent"
	sources := []store.Source{storeSource{storedirs.In(a.dir), &a.options},
		storeSource{storedirs.In(b.dir), &b.options}}
	_, err := salvageStores([]disk.Files{disk.Dir(a.dir), disk.Dir(b.dir)}, sources, a.options, base.DefaultLimits)
	require.ErrorIs(t, err, fs.ErrNotExist)
}

type uncommittableStore struct{ Store }

func (uncommittableStore) Commit(string) error { return errStoreFull }

// Without the log, only the store's mark says to which disk the quarantine applies.
func TestSalvageReportsTheQuarantineOfAStoreWithoutALog(t *testing.T) {
	const line = "disk b quarantined true source 0 slot 0"
	r := newRemains(t)
	r.remove("*")
	r.putStore(1, "t", 11, 9, fiveVoters())
	text := fmt.Appendf(nil, "%s crc %08x\n", line, crc32.Checksum([]byte(line), base.Castagnoli))
	require.NoError(t, os.WriteFile(filepath.Join(r.dir, divergence.QuarantineStateFile), text, 0o600))

	s, err := SalvageStores([]string{r.dir, folderWith(t, 2)}, r.options)
	require.NoError(t, err)
	require.EqualValues(t, 1, s.Slot)
	require.ErrorContains(t, errors.Join(s.From[0].Damage...), "quarantined")
}

// A wearingDir can be listed only so often.
type wearingDir struct {
	disk.Files
	listings int
}

func (d *wearingDir) List() ([]string, error) {
	if d.listings--; d.listings < 0 {
		return nil, fs.ErrPermission
	}
	return d.Files.List()
}

// A salvage that went on would ignore a log or a quarantine that exists.
func TestSalvageFailsWheneverADirectoryCannotBeRead(t *testing.T) {
	r := newRemains(t)
	sources := []store.Source{storeSource{storedirs.In(r.dir), &r.options}}
	run := func(dir disk.Files) error {
		return errorOf(salvageStores([]disk.Files{dir}, sources, r.options, base.DefaultLimits))
	}
	for n := range 6 {
		dir := &wearingDir{disk.Dir(r.dir), n}
		err := run(dir)
		require.Equal(t, dir.listings < 0, errors.Is(err, fs.ErrPermission), "after %d listings: %v", n, err)
	}
	logs, _ := filepath.Glob(filepath.Join(r.dir, "log-*"))
	dir := &faultyDir{Files: disk.Dir(r.dir), unreadable: filepath.Base(slices.Max(logs))}
	require.ErrorIs(t, run(dir), fs.ErrPermission)
}
