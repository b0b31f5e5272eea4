package search

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/sim/probe"
)

// A probe that counted a removal before it is decided would blame the correct protocol here.
func TestTurnoversChangeTheMembersWithoutFalseAlarms(t *testing.T) {
	o := Options{CheckArgument: true}
	changes := &turnovers{mixed: newMixed(o, nil), random: rand.New(rand.NewPCG(1, 0))}
	var removed, wiped int
	var probes probe.Tally
	const count = 100
	for i := range count {
		run := changes.run
		if i%3 == 0 {
			run = changes.runWithProbes
		}
		outcome, err := run()
		require.NoError(t, err)
		require.Empty(t, outcome.Failure(), outcome.Run)
		removed, wiped = removed+outcome.Removed, wiped+outcome.Wiped
		probes.Add(outcome.Probes)
	}
	assert.Greater(t, removed, count/2)
	assert.Greater(t, wiped, count/4)
	assert.Greater(t, probes.Changing, 10, "probes during a change")
	assert.Greater(t, probes.Ended-probes.Changing, 10, "probes between changes")
}

func TestCheckingTheArgumentChangesNoRun(t *testing.T) {
	without, err := Search(t.Context(), Options{Method: Mixed, HarmOnly: true, Runs: 60})
	require.NoError(t, err)
	with, err := Search(t.Context(), Options{Method: Mixed, HarmOnly: true, Runs: 60, CheckArgument: true})
	require.NoError(t, err)
	assert.Equal(t, []any{without.Steps, without.Kinds}, []any{with.Steps, with.Kinds})
	assert.Empty(t, with.Rules)
	assert.Zero(t, without.Argued)
	assert.Less(t, with.Argued, with.Runs/2)
	assert.Positive(t, with.Argued)
}
