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
	// Members can be added and removed, and replace their disks.
	state.Voters = append(state.Voters, paxos.Voter{Address: 2, Disk: 6, From: 300}, paxos.Voter{Address: 3},
		paxos.Voter{Address: 3, From: 9})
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
	}{{"v4", 4, false}, {"v4-state", 4, true}, {"v5", 5, false},
		{"v5-state", 5, true}, {"v5-head", 5, false}, {"v5-state-head", 5, true}} {
		t.Run(golden.folder, func(t *testing.T) {
			folder := filepath.Join("testdata", golden.folder)
			if golden.version == formatVersion && strings.HasSuffix(folder, "-head") { // the others lack flagHasHead
				compareGolden(t, folder, golden.stored)
			}
			log, err := Open(readGolden(t, folder), node)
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
		checkpoint := goldenSteps(formatVersion)[0][0].(paxos.Checkpointed)
		require.NoError(t, log.Store(checkpoint.Slot, checkpoint.State.Machine))
	}
	for _, writes := range goldenSteps(formatVersion) {
		log.Append(writes)
		require.NoError(t, log.Sync())
	}
	if stored { // once more: the next segment leaves the votes where they are
		log.Append(goldenSteps(formatVersion)[0])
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

func readGolden(t *testing.T, folder string) *Memory {
	files := &Memory{}
	paths, err := filepath.Glob(filepath.Join(folder, "[^.]*"))
	require.NoError(t, err)
	for _, path := range paths {
		files.files = append(files.files, &memoryFile{name: filepath.Base(path), bytes: must(os.ReadFile(path))})
	}
	return files
}

// Format 4 stores no decisions, so a log that kept it would forget them at each restart.
func TestStartConvertsFormat4(t *testing.T) {
	for _, folder := range []string{"v4", "v4-state"} {
		for _, limit := range []int{large, 1} { // With 1, votes stay in their segments.
			t.Run(fmt.Sprint(folder, "/", limit), func(t *testing.T) {
				setLarge(t, limit)
				files := readGolden(t, filepath.Join("testdata", folder))
				log := must(Open(files, node))
				versions := must(files.Read(segmentName(log.number)))[headerSize:][:2]
				require.Equal(t, []byte{5, 4}, versions)

				decision := paxos.Voted{Slot: 6, Vote: paxos.Vote{Proposal: paxos.NoopProposal}, Decided: 7}
				log.Append([]paxos.Write{decision})
				require.NoError(t, log.Close())
				want := paxos.Durable{Disk: node.Disk}
				for _, w := range append(slices.Concat(goldenSteps(4)...), decision) {
					want.Apply(w)
				}
				log = must(Open(files, node))
				requireDurable(t, want, log.Durable())
				require.EqualValues(t, 6, log.Latest())
			})
		}
	}
}

func TestGuardFileIsNoSegment(t *testing.T) {
	files := readGolden(t, "testdata/v5-head")
	files.files = append(files.files, &memoryFile{name: "log-18446744073709551615", bytes: []byte("guard")})
	require.Empty(t, must(Inspect(files)).Damage)
	log := must(Open(files, node))
	require.EqualValues(t, 5, log.Latest())
	require.NoError(t, log.clean())
	require.NotContains(t, must(files.List()), guardName)
}

func TestFormatsThatNoReleaseWroteAreRefused(t *testing.T) {
	for _, versions := range [][]byte{{3, 3}, {4, 2}} {
		_, err := readStart(versions)
		require.ErrorContains(t, err, "is not supported: the oldest is 4.3", versions)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
