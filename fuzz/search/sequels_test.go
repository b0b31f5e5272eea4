package search

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/search/plan"
	"multipaxos/impl/sim"
)

// runUpTo runs the first acts of a hint with all checks, and nothing after them.
func runUpTo(t *testing.T, hint *niche, acts int) *runs.Outcome {
	s := hint.plan.Cluster
	s.Acts, s.SkipValidation, s.SkipLinearizability = s.Acts[:acts], false, true
	r, err := plan.Plan{Cluster: s, SkipRecovery: true}.Run()
	require.NoError(t, err)
	return r.Outcome
}

func TestHintEndsWithTheWrongStep(t *testing.T) {
	s := newMixed(Options{HarmOnly: true, Roles: faultyroles.Plants["forgetful"]}, nil).sequels
	for range 5 {
		require.NoError(t, s.findHint())
	}
	require.NotEmpty(t, s.hints.niches)
	for _, hint := range s.hints.niches {
		acts := len(hint.plan.Cluster.Acts)
		assert.NotNil(t, runUpTo(t, hint, acts).WrongStep(), hint.hint)
		assert.Nil(t, runUpTo(t, hint, acts-1).WrongStep(), hint.hint)
	}
}

func TestHintEndsWithTheBrokenRule(t *testing.T) {
	m := newMixed(Options{HarmOnly: true, Roles: faultyroles.Plants["pliant"]}, rand.New(rand.NewPCG(1, 0)))
	checked := 0
	for range 60 {
		_, err := m.runNext()
		require.NoError(t, err)
	}
	for _, hint := range m.sequels.hints.niches {
		if acts := len(hint.plan.Cluster.Acts); runs.IsRule(hint.hint) {
			assert.Contains(t, runUpTo(t, hint, acts).BrokenAt, sim.BrokenAt{Rule: hint.hint, Acts: acts})
			checked++
		}
	}
	assert.Positive(t, checked)
}
