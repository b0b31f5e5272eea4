package disk

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	gofuzz "github.com/google/gofuzz"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

var node = Identity{Cluster: "bank", Config: 7, Address: 2, Disk: 5}

// steps generates the writes that a node's steps might make.
func steps(seed int64) func() []paxos.Write {
	slot, first, ballot := paxos.Slot(1), paxos.Slot(1), paxos.Ballot{N: 1, Leader: 1}
	f := gofuzz.NewWithSeed(seed).Funcs(func(w *paxos.Write, c gofuzz.Continue) {
		p := paxos.Proposal{Caller: 1, ClientID: paxos.ClientID(1 + c.Intn(3)), Seq: uint64(slot),
			Input: strings.Repeat("x", c.Intn(40))}
		switch c.Intn(12) {
		case 0:
			ballot.N++
			*w = paxos.Promised{BallotNum: ballot}
		case 1:
			*w = paxos.Scouted{BallotNum: ballot}
		case 2:
			state := paxos.State{Machine: strings.Repeat(strconv.Itoa(int(slot)), 9),
				Voters: paxos.Voters{{Address: 2, Disk: 5}}}
			state.Sessions.Put(paxos.Session{ClientID: p.ClientID, Seq: p.Seq, Slot: slot, Output: p.Input})
			first = max(first, slot-min(slot, 3))
			*w = paxos.Checkpointed{Slot: slot, First: first, State: state}
		default:
			*w = paxos.Voted{Slot: slot, Vote: paxos.Vote{BallotNum: ballot, Proposal: p}}
			slot++
		}
	})
	return func() []paxos.Write {
		writes := make([]paxos.Write, 1+slot%3)
		for i := range writes {
			f.Fuzz(&writes[i])
		}
		return writes
	}
}

// requireDurable compares the contents of two disks.
func requireDurable(t *testing.T, want, found paxos.Durable, explanation ...any) {
	t.Helper()
	require.Equal(t, wire.AppendDurable(nil, &want), wire.AppendDurable(nil, &found), explanation...)
}

func TestSyncedWritesAreRecovered(t *testing.T) {
	for name, files := range map[string]Files{"directory": Dir(filepath.Join(t.TempDir(), "new", "disk")),
		"memory": &Memory{}} {
		t.Run(name, func(t *testing.T) {
			log, err := Create(files, node)
			require.NoError(t, err)
			want := paxos.Durable{Disk: 5}
			next := steps(1)
			for range 10 {
				requireDurable(t, want, log.Durable())
				for range 15 {
					writes := next()
					log.Append(writes)
					for _, w := range writes {
						want.Apply(w)
					}
					if len(writes) > 1 {
						require.NoError(t, log.Sync())
					}
				}
				require.NoError(t, log.Close())
				log, err = Open(files, node)
				require.NoError(t, err)
				names, err := files.List()
				require.NoError(t, err)
				require.Subset(t, []string{"lock", headName(log.number), segmentName(log.number)}, names,
					"old segments are removed")
			}
			require.NoError(t, log.Close())
		})
	}
}

// TestSegmentsArePreallocated checks that a segment does not grow with each fsync, which would be
// slow.
func TestSegmentsArePreallocated(t *testing.T) {
	dir := t.TempDir()
	l, err := Create(Dir(dir), node)
	require.NoError(t, err)
	size := func() int64 {
		info, err := os.Stat(filepath.Join(dir, segmentName(l.Segment())))
		require.NoError(t, err)
		return info.Size()
	}
	before := size()
	for i := range 5 {
		l.Append([]paxos.Write{paxos.Promised{BallotNum: paxos.Ballot{N: uint64(i + 1), Leader: 1}}})
		require.NoError(t, l.Sync())
	}
	require.Equal(t, before, size())
	require.NoError(t, l.Close())
}

// TestNoZerosAheadOfLargeWrites mixes small writes among the large ones, as a real log does.
func TestNoZerosAheadOfLargeWrites(t *testing.T) {
	file, err := Dir(t.TempDir()).Create("log-1")
	require.NoError(t, err)
	defer file.Close()
	f := file.(*dirFile)
	for range 100 {
		for _, size := range []int{64 << 10, 100} {
			_, err := f.Write(make([]byte, size))
			require.NoError(t, err)
			if f.size > maxRoom/2 {
				require.Equal(t, f.size, f.ready)
			}
		}
	}
}

// The directory must be synced after a rename, and an error of that fsync must be returned.
func TestRenameSyncsDirectory(t *testing.T) {
	dir := Dir(t.TempDir())
	f, err := dir.Create("log-1.new")
	require.NoError(t, err)
	require.NoError(t, f.Close())
	var synced []string
	t.Cleanup(func() { fsync = (*os.File).Sync })
	fsync = func(f *os.File) error {
		synced, err = f.Readdirnames(-1)
		require.NoError(t, err)
		return errDisk
	}
	require.ErrorIs(t, dir.Rename("log-1.new", "log-1"), errDisk)
	require.Equal(t, []string{"log-1"}, synced)
}

// Every new directory must be durable before the log is created, also if the path ends in a slash.
func TestNewDirectoriesAreSynced(t *testing.T) {
	dir := t.TempDir()
	var synced []string
	t.Cleanup(func() { fsync = (*os.File).Sync })
	fsync = func(f *os.File) error {
		synced = append(synced, f.Name())
		return nil
	}
	require.NoError(t, Dir(dir+"/data/bank/N1/").Make())
	require.Equal(t, []string{dir + "/data/bank", dir + "/data", dir}, synced)
	synced = nil
	require.NoError(t, Dir(dir+"/data/bank/N2").Make())
	require.Equal(t, []string{dir + "/data/bank"}, synced)
	t.Chdir(dir)
	synced = nil
	require.NoError(t, Dir("n2/").Make())
	require.Equal(t, []string{"."}, synced)
}

// A log can be reopened at once, even if a child process has inherited the lock's file descriptor.
func TestLockIsReleasedDespiteInheritedDescriptor(t *testing.T) {
	dir := Dir(t.TempDir())
	lock, err := dir.Lock()
	require.NoError(t, err)
	copied, err := syscall.Dup(int(lock.(dirLock).Fd()))
	require.NoError(t, err)
	defer func() { _ = syscall.Close(copied) }()
	require.NoError(t, lock.Close())
	lock, err = dir.Lock()
	require.NoError(t, err)
	require.NoError(t, lock.Close())
}

// Open removes the segments that a crash left behind, and no other files.
func TestOpenRemovesLeftoverSegments(t *testing.T) {
	for name, files := range map[string]Files{"directory": Dir(t.TempDir()), "memory": &Memory{}} {
		t.Run(name, func(t *testing.T) {
			log, err := Create(files, node)
			require.NoError(t, err)
			require.NoError(t, log.Close())
			for _, name := range []string{"log-0", "log-2.new", "log-7.new", "log-old", "log-01", "notes"} {
				f, err := files.Create(name)
				require.NoError(t, err)
				require.NoError(t, f.Close())
			}
			log, err = Open(files, node)
			require.NoError(t, err)
			require.NoError(t, log.Close())
			names, err := files.List()
			require.NoError(t, err)
			names = slices.DeleteFunc(names, func(name string) bool { return name == "lock" })
			require.ElementsMatch(t, []string{"log-2", "closed-2-48", "log-old", "log-01", "notes"}, names)
		})
	}
}

func TestCheckpointResetsLogSize(t *testing.T) {
	log, err := Create(&Memory{}, node)
	require.NoError(t, err)
	vote := paxos.Voted{Slot: 1, Vote: paxos.Vote{Proposal: paxos.Proposal{Input: strings.Repeat("x", 1000)}}}
	log.Append([]paxos.Write{vote})
	require.Zero(t, log.Size())
	require.NoError(t, log.Sync())
	require.InDelta(t, 1000, log.Size(), 50)
	log.Append([]paxos.Write{paxos.Checkpointed{Slot: 2, First: 2}, vote})
	require.NoError(t, log.Sync())
	require.Zero(t, log.Size())
}

func TestUnusableDirectoryErrors(t *testing.T) {
	dir := t.TempDir()
	_, err := Open(Dir(filepath.Join(dir, "missing")), node)
	require.ErrorIs(t, err, fs.ErrNotExist)
	_, err = Open(Dir(dir), node)
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.EqualError(t, err, dir+": no write-ahead log: file does not exist")

	drawn := node
	drawn.Disk = 0
	log, err := Create(Dir(dir), drawn)
	require.NoError(t, err)
	require.NotZero(t, log.Durable().Disk)
	_, err = Open(Dir(dir), drawn)
	require.EqualError(t, err, dir+": data directory is locked by process "+
		strconv.Itoa(os.Getpid()))
	require.NoError(t, log.Close())

	_, err = Create(Dir(dir), node)
	require.EqualError(t, err, dir+": data directory already contains log-1")
	drawn.Address = 3
	_, err = Open(Dir(dir), drawn)
	require.ErrorContains(t, err, `of N2, cluster "bank", configuration 7, want disk`)
	drawn.Address = 2
	log, err = Open(Dir(dir), drawn)
	require.NoError(t, err)
	require.NoError(t, log.Close())
}

func TestSizeCountsFromTheLastCheckpoint(t *testing.T) {
	log, err := Create(&Memory{}, node)
	require.NoError(t, err)
	log.Append([]paxos.Write{paxos.Promised{BallotNum: paxos.Ballot{N: 1, Leader: 1}}})
	require.Equal(t, 1, log.Unsynced())
	require.NoError(t, log.Sync())
	require.Zero(t, log.Unsynced())
	size, segment := log.Size(), log.Segment()
	require.NotZero(t, size)

	log.Rotate()
	require.NoError(t, log.Sync())
	require.Equal(t, segment+1, log.Segment())
	require.Equal(t, size, log.Size())

	log.Append([]paxos.Write{paxos.Checkpointed{Slot: 1, First: 1}})
	require.NoError(t, log.Sync())
	require.Zero(t, log.Size())
}

// Otherwise each restart would put off the checkpoint that a large log makes due.
func TestSizeSurvivesRestarts(t *testing.T) {
	for _, inputBytes := range []int{1000, large} { // A new segment repeats few votes, and refers to many.
		files := new(Memory)
		log := must(Create(files, node))
		write := func(w paxos.Write) {
			log.Append([]paxos.Write{w})
			require.NoError(t, log.Sync())
		}
		v := paxos.Vote{BallotNum: paxos.Ballot{N: 1, Leader: 1},
			Proposal: paxos.Proposal{Caller: 1, Input: strings.Repeat("x", inputBytes)}}
		for slot := paxos.Slot(1); slot < 10; slot++ {
			if slot == 5 { // The checkpoint retains the votes that it covers.
				write(paxos.Checkpointed{Slot: slot, First: 1})
			}
			write(paxos.Voted{Slot: slot, Vote: v})
		}

		size := log.Size()
		for range 3 {
			require.NoError(t, log.Close())
			log = must(Open(files, node))
			require.InEpsilon(t, size, log.Size(), 0.1)
		}
		write(paxos.Checkpointed{Slot: 10, First: 1})
		require.Zero(t, log.Size())
		require.NoError(t, log.Close())
	}
}

func TestNewDisksDiffer(t *testing.T) {
	draw := func() paxos.DiskID { return must(Create(&Memory{}, Identity{Address: 1})).Durable().Disk }
	require.NotEqual(t, draw(), draw())
}
