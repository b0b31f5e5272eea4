package runs

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/sim"
	"multipaxos/internal/testutil/testenv"
)

var updateStrength = flag.Bool("update", false, "write testdata/strength.golden")

// faultClasses lists the classes of faults, each with a count that is positive if it had an effect.
var faultClasses = []struct {
	name   string
	faults sim.Faults
	effect func(runs, none sim.Stats) int
}{
	{"none", sim.Faults{}, func(s, _ sim.Stats) int { return s.Answered }},
	{"loss", sim.Faults{Loss: 0.05}, func(s, _ sim.Stats) int { return s.Lost }},
	{"duplicate", sim.Faults{Duplicate: 0.05}, func(s, _ sim.Stats) int { return s.Duplicated }},
	{"straggle", sim.Faults{Straggle: 0.05}, func(s, none sim.Stats) int { return s.Sent - none.Sent }},
	{"partition", sim.Faults{Partition: true}, func(s, _ sim.Stats) int { return s.Partitions }},
	{"oneway", sim.Faults{OneWay: true}, func(s, _ sim.Stats) int { return s.Cut }},
	{"crash", sim.Faults{Crash: true}, func(s, _ sim.Stats) int { return s.Crashes }},
	{"torn", sim.Faults{Crash: true, Torn: true}, func(s, _ sim.Stats) int { return s.TornSteps }},
	{"wipe", sim.Faults{Wipe: true}, func(s, _ sim.Stats) int { return s.Wiped }},
	{"slow, skew", sim.Faults{Slow: true, Skew: true}, func(s, none sim.Stats) int { return s.Sent - none.Sent }},
	{"members", sim.Faults{Members: true}, func(s, _ sim.Stats) int { return s.Removed }},
	{"learners", sim.Faults{Members: true, Learners: true},
		func(s, _ sim.Stats) int { return min(s.Deferred, s.Copied, s.Crashes-s.Wiped) }},
	{"deaf", sim.Faults{Deaf: true}, func(s, _ sim.Stats) int { return s.Replaced }},
	{"mute", sim.Faults{Mute: true}, func(s, _ sim.Stats) int { return s.Replaced }},
	{"flap", sim.Faults{Flap: true}, func(s, _ sim.Stats) int { return s.Cut }},
	{"far", sim.Faults{Far: true}, func(s, _ sim.Stats) int { return s.Lasting }},
}

// strengthSeeds is the number of runs for each class.
const strengthSeeds = 20

func strengthSimulation(faults sim.Faults, seed uint64) Run {
	return Run{Source: FromSeed, Machine: "kv", Nodes: 3 + 2*int(seed%2), Clients: 6, Operations: 300, Faults: faults,
		Seed:                seed,
		SkipLinearizability: true, SkipValidation: true}
}

// TestLongFaultStrength pins the statistics of runs under each class of faults. Without it, a fault
// could lose its effect unnoticed, because all runs would still pass.
func TestLongFaultStrength(t *testing.T) {
	testenv.Need(t, testenv.Release)
	var b strings.Builder
	b.WriteString(
		"fault      |answers elections messages   lost doubled crashes undone wiped removed lasting welcomes silence  time\n")
	var none sim.Stats
	for i, f := range faultClasses {
		runs := SoakResult{Failures: map[string]int{}}
		for seed := range uint64(strengthSeeds) {
			o, err := strengthSimulation(f.faults, seed).Do(nil)
			require.NoError(t, err)
			require.Empty(t, o.Property(), "%s, seed %d", f.name, seed)
			runs.add(o)
		}
		total := runs.Total
		if i == 0 {
			none = total
		}
		assert.Positive(t, f.effect(total, none), f.name)
		fmt.Fprintf(&b, "%-11s|%7d %9d %8d %6d %7d %7d %6d %5d %7d %7d %8d %6.1fs %4.0fs\n", f.name, total.Answered,
			total.Elections, total.Sent, total.Lost+total.Cut+total.Missed, total.Duplicated, total.Crashes,
			total.TornSteps, total.Wiped, total.Removed, total.Lasting, total.Welcomes, total.Silence.Seconds(),
			total.Virtual.Seconds())
	}
	const golden = "testdata/strength.golden"
	if *updateStrength {
		require.NoError(t, os.WriteFile(golden, []byte(b.String()), 0o644))
	}
	want, err := os.ReadFile(golden)
	require.NoError(t, err)
	require.Equal(t, string(want), b.String(),
		"if the protocol or the faults have changed, review the difference and run with -update")
}

// If no node votes from some slot on, the Progress check fails under every class of faults.
func TestProgressCheckDetectsStalls(t *testing.T) {
	for _, f := range faultClasses {
		s := strengthSimulation(f.faults, 1)
		s.Roles = votingBelow(60)
		o, err := s.Do(nil)
		require.NoError(t, err)
		assert.Equal(t, sim.Progress, o.Property(), f.name)

		s.WorstCase = true // The faults may end within this limit, and the stall then fails Liveness.
		o, err = s.Do(nil)
		require.NoError(t, err)
		assert.Contains(t, []string{sim.Progress, "Liveness"}, o.Property(), f.name)
	}
}
