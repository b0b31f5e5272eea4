package disk

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

var update = flag.Bool("update", false,
	"write the golden files of today's version: only if no disk of that version exists yet")

// goldenSteps returns the writes in the golden files of a format version. They never change: a
// later version adds its own files.
func goldenSteps(version int) [][]paxos.Write {
	ballot := paxos.Ballot{N: 3, Leader: 2}
	state := paxos.State{
		Machine: "änne 5", Sessions: paxos.Sessions{{ClientID: 8, Seq: 2, Slot: 3, Output: "ok"}},
		Voters: paxos.Voters{{Address: 2, Disk: 5}},
	}
	if version >= 3 { // members can be added and removed, and replace their disks
		state.Voters = append(state.Voters, paxos.Voter{Address: 2, Disk: 6, From: 300}, paxos.Voter{Address: 3},
			paxos.Voter{Address: 3, From: 9})
	}
	command := paxos.Proposal{Caller: 2, ClientID: 8, Seq: 3, Input: "deposit 5 to änne"}
	steps := [][]paxos.Write{
		{paxos.Checkpointed{Slot: 4, First: 2, State: state}},
		{paxos.Scouted{BallotNum: ballot}, paxos.Promised{BallotNum: ballot}},
		{paxos.Voted{Slot: 4, Vote: paxos.Vote{BallotNum: ballot, Proposal: command}}},
		{paxos.Voted{Slot: 5, Vote: paxos.Vote{BallotNum: ballot}}},
	}
	if version >= 5 { // votes become decisions
		steps = append(steps, []paxos.Write{paxos.Voted{Slot: 5, Vote: paxos.Vote{Proposal: command}, Decided: 6}})
	}
	return steps
}

// TestGolden opens a data directory of every format version, and checks that the current version
// still writes the same bytes.
func TestGolden(t *testing.T) {
	for _, golden := range []struct {
		folder  string
		version int
		stored  bool // the snapshot has its own file
	}{{"v1", 1, false}, {"v2", 2, false}, {"v3", 3, false}, {"v4", 4, false}, {"v4-state", 4, true}, {"v5", 5, false},
		{"v5-state", 5, true}, {"v5-head", 5, false}, {"v5-state-head", 5, true}} {
		t.Run(golden.folder, func(t *testing.T) {
			folder := filepath.Join("testdata", golden.folder)
			if golden.version == Version && strings.HasSuffix(folder, "-head") { // the others lack flagHasHead
				compareGolden(t, folder, golden.stored)
			}
			old := &Memory{}
			paths, err := filepath.Glob(filepath.Join(folder, "[^.]*"))
			require.NoError(t, err)
			for _, path := range paths {
				bytes, err := os.ReadFile(path)
				require.NoError(t, err)
				old.files = append(old.files, &memoryFile{name: filepath.Base(path), bytes: bytes})
			}
			log, err := Open(old, node)
			require.NoError(t, err)
			want := paxos.Durable{Disk: node.Disk}
			for _, w := range slices.Concat(goldenSteps(golden.version)...) {
				want.Apply(w)
			}
			requireDurable(t, want, log.Durable())
		})
	}
}

// compareGolden writes the steps, and compares all files.
func compareGolden(t *testing.T, folder string, stored bool) {
	files := &Memory{}
	log, err := Create(files, node)
	require.NoError(t, err)
	if stored {
		setLarge(t, 1)
		checkpoint := goldenSteps(Version)[0][0].(paxos.Checkpointed)
		require.NoError(t, log.Store(checkpoint.Slot, checkpoint.State.Machine))
	}
	for _, writes := range goldenSteps(Version) {
		log.Append(writes)
		require.NoError(t, log.Sync())
	}
	if stored { // once more: the next segment leaves the votes where they are
		log.Append(goldenSteps(Version)[0])
		require.NoError(t, log.Sync())
	}
	require.NoError(t, log.clean())
	if *update {
		require.NoError(t, os.MkdirAll(folder, 0o755))
	}
	for _, f := range files.files {
		name := filepath.Join(folder, f.name)
		if *update {
			require.NoError(t, os.WriteFile(name, f.bytes, 0o644))
		}
		want, err := os.ReadFile(name)
		require.NoError(t, err)
		require.Equal(t, string(want), string(f.bytes), f.name)
	}
}

// TestOldFormatIsKeptUntilRenew appends to a log of release 2. Until Renew, that release must
// be able to read it, so the log omits the data that the release does not know.
func TestOldFormatIsKeptUntilRenew(t *testing.T) {
	t.Run("few votes", testOldFormatIsKeptUntilRenew)
	t.Run("votes that stay in their segments", func(t *testing.T) {
		setLarge(t, 1)
		testOldFormatIsKeptUntilRenew(t)
	})
}

func testOldFormatIsKeptUntilRenew(t *testing.T) {
	files := &Memory{}
	bytes, err := os.ReadFile("testdata/v4/log-2")
	require.NoError(t, err)
	files.files = append(files.files, &memoryFile{name: "log-2", bytes: bytes})
	log, err := Open(files, node)
	require.NoError(t, err)
	want := log.Durable()
	vote := paxos.Vote{BallotNum: paxos.Ballot{N: 4, Leader: 1},
		Proposal: paxos.Proposal{Caller: 1, ClientID: 9, Seq: 1}}
	learned := paxos.Voted{Slot: 7, Vote: paxos.Vote{Proposal: vote.Proposal}, Decided: 8}

	open := func(aged bool, version string) {
		t.Helper()
		latest := log.Latest()
		require.NoError(t, log.Close())
		name := segmentName(log.number)
		content, _, ok := (&segment{bytes: must(files.Read(name))}).record(0)
		require.True(t, ok)
		require.Equal(t, version, fmt.Sprint(content[:2]))
		log, err = Open(files, node)
		require.NoError(t, err)
		require.Equal(t, aged, log.Aged())
		require.Equal(t, latest, log.Latest(), "others refuse a disk that has gone back")
		requireDurable(t, want, log.Durable())
	}
	log.Append([]paxos.Write{paxos.Voted{Slot: 6, Vote: vote, Decided: 6}, learned})
	require.NoError(t, log.Sync())
	want.Apply(paxos.Voted{Slot: 6, Vote: vote})
	open(true, "[4 3]")
	next := paxos.Voted{Slot: 8, Vote: vote, Decided: 8}
	log.Append([]paxos.Write{learned, next})
	require.NoError(t, log.Sync())
	log.Renew()
	require.NoError(t, log.Sync())
	want.Apply(learned)
	want.Apply(next)
	open(false, "[5 4]")
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
