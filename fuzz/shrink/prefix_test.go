package shrink

import (
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/search/plan"
	"multipaxos/impl/sim"
)

// Another client changes the rank of every pending event. Prefix must repeat the faults all the
// same.
func TestPrefixRepeatsFaultsOnAnotherCluster(t *testing.T) {
	s := runs.Run{Machine: "kv", Nodes: 5, Clients: 1, Operations: 120, Acts: make([]sim.Act, 1700)}
	s.Acts[1299], s.Acts[1300] = sim.Act{Kind: sim.Wipe, Which: 4}, sim.Act{Kind: sim.Restart}
	s.Acts[1499], s.Acts[1500] = sim.Act{Kind: sim.Return}, sim.Act{Kind: sim.Restart}
	s.Acts[1699] = sim.Act{Kind: sim.Mend}
	want, err := s.Do(nil)
	require.NoError(t, err)
	require.Equal(t, 1, want.Wiped)
	require.Positive(t, want.Returned)

	cluster := s
	cluster.Clients, cluster.Acts = 2, nil
	prefix, err := Prefix(s, math.MaxUint64, cluster)
	require.NoError(t, err)
	got, err := prefix.Do(nil)
	require.NoError(t, err)
	assert.Empty(t, got.Failure())
	assert.Equal(t, want.Wiped, got.Wiped)
	assert.Equal(t, want.Returned, got.Returned)
}

// An adversary keeps Promises that differ only in their ballots and votes. A run can be shrunk only
// if its script tells them apart.
func TestScriptRepeatsAdversarialRun(t *testing.T) {
	for seed := range uint64(40) {
		p := plan.Decode(faultyroles.RandomBytes(seed, 4*8))
		p.Challenge, p.Cluster.SkipLinearizability, p.Cluster.SkipValidation = 1, true, true
		want, err := p.Run()
		require.NoError(t, err)
		script, _, err := scriptOf(want.Run)
		require.NoError(t, err)
		// The calls of the recovery are not part of a schedule.
		script = script[:min(len(script), len(want.Acts)*9/10)]

		again := &scripted{script: script}
		_, err = want.Trial(again, runs.Budget).Do(nil)
		require.NoError(t, err)
		assert.Equal(t, countMessages(script), countMessages(again.used), "plan %d", seed)
	}
}

func countMessages(script []event) (n int) {
	for _, ev := range script {
		n += toInt(ev.isMessage())
	}
	return n
}
