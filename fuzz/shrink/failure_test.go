package shrink

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/checker/refine"
	"multipaxos/fuzz/runs"
)

// If the specification breaks an invariant too, then the step is not the first wrong one.
func TestTitleNamesTheBrokenInvariant(t *testing.T) {
	for want, v := range map[string]refine.Verdict{
		"first wrong step: ReceivePromise, by chance":       {Conjunct: refine.Messages},
		"ProposalsSafe broken by ReceivePromise, by chance": {Conjunct: "ProposalsSafe", IsInvariant: true},
	} {
		v.Action = "ReceivePromise"
		o := &runs.Outcome{Failures: []runs.Failure{runs.StepFailure(&v)}}
		assert.Equal(t, want, Result{Outcome: o}.Title(o, "by chance"))
	}
}

// A broken rule is not worth a second pass before the first report.
func TestFailureShrinksAgainOnlyToKeepHarm(t *testing.T) {
	for later, want := range map[string][]string{
		"Agreement": {runs.Refinement, "Agreement"}, "PromisesNeverFall": {runs.Refinement},
	} {
		found := &runs.Outcome{Failures: []runs.Failure{runs.StepFailure(new(refine.Verdict)), {Property: later}}}
		var passes []string
		_, err := Failure(found, Options{}, func(o Options) (Result, error) {
			passes = append(passes, o.Property)
			return Result{Outcome: &runs.Outcome{Failures: found.Failures[:1]}}, nil
		})
		assert.NoError(t, err)
		assert.Equal(t, want, passes)
	}
}
