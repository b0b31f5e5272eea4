package triage

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
)

// The search for a line meets the wrong responses of any bug in the code. Such a run becomes the
// report, so the user would lose the failure of their own predicate.
func TestWrongResponseDoesNotReplaceAPredicate(t *testing.T) {
	for _, isPredicate := range []bool{false, true} {
		var o runs.Outcome
		o.Roles = faultyroles.Plants["forgetful"]
		o.Failures = []runs.Failure{runs.StepFailure(&refine.Verdict{IsPredicate: isPredicate})}
		found, err := Failure{Outcome: &o, HarmBudget: 400_000}.findLine(t.Context())
		require.NoError(t, err)
		assert.Equal(t, isPredicate, found.Harm == nil)
	}
}
