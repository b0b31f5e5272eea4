package episode

import (
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/impl/sim"
	"multipaxos/internal/testutil/testenv"
)

func runWalk(t *testing.T, w Walk) *runs.Outcome {
	o, err := w.AsRun().Do(nil)
	require.NoError(t, err)
	return o
}

func TestWalksPassAndUseEachFault(t *testing.T) {
	walks := uint64(200)
	if !testenv.AtLeast(testenv.Release) {
		walks = 20
	}
	totals := map[string]int{}
	for seed := range walks {
		o := runWalk(t, Walk{Seed: seed, Machine: []string{"bank", "kv"}[seed%2]})
		require.Empty(t, o.Failure(), "seed %d", seed)
		require.Less(t, len(o.Acts), runs.MaxActs-1, "seed %d is cut short", seed)
		for name, n := range map[string]int{
			"reads": o.Stats.Reads, "elections": o.Elections, "crashes": o.Crashes, "lost disks": o.Wiped,
			"returned disks": o.Returned, "removals": o.Removed, "snapshots": o.Welcomes, "retries": o.Retried,
			"abandoned calls": o.Abandoned, "duplicates": o.Duplicated, "lost messages": o.Lost,
		} {
			totals[name] += n
		}
	}
	for name, n := range totals {
		assert.Positive(t, n, name)
	}
}

func TestScheduleRepeatsFailingWalk(t *testing.T) {
	for name, roles := range faultyroles.Plants {
		o := runWalk(t, Walk{Seed: 1, Roles: roles})
		require.NotNil(t, o.WrongStep(), name)

		s, err := runs.ParseSchedule(name, o.Run.String())
		require.NoError(t, err)
		s.Roles = roles
		again, err := s.Do(nil)
		require.NoError(t, err)
		assert.Equal(t, o.WrongStep().Error(), again.WrongStep().Error(), name)
	}
}

func TestChangedPhaseKeepsEarlierRun(t *testing.T) {
	const changed = WalkPhases / 2
	w := Walk{Seed: 2}
	before := runWalk(t, w).Acts
	w.Phases[changed] = 1
	after := runWalk(t, w).Acts

	kept := 0
	for kept < min(len(before), len(after)) && before[kept] == after[kept] {
		kept++
	}
	assert.InDelta(t, len(before)/2, kept, float64(len(before))/8)
}

// A saved input of the fuzzer names a walk by its seed, so the seed must keep its run. To change
// walks, give the new ones another tag. Only a change of the protocol may change the checksum.
func TestWalksKeepTheirRuns(t *testing.T) {
	var acts []sim.Act
	for seed := range uint64(4) {
		acts = slices.Concat(acts, runWalk(t, Walk{Seed: seed, Phases: [WalkPhases]byte{3: 1}}).Acts)
	}
	testenv.Compatibility(t)
	assert.Equal(t, "83cc35df", fmt.Sprintf("%08x", crc32.ChecksumIEEE(fmt.Append(nil, acts))))
}
