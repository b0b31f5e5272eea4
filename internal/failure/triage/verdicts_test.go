package triage

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/refine"
	"multipaxos/fuzz/filed"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/testkit"
)

func TestVerdictsSeparateDifferenceFromHarm(t *testing.T) {
	refinement := func(conjunct string) string {
		return runs.Refinement + ": " + (&refine.Verdict{Action: "ReceiveAccept", Conjunct: conjunct}).Error()
	}
	for _, c := range []struct{ failure, then, want string }{
		{refinement(refine.Messages), "", `the code differs.*\nharm: +none in this run\nnext: .*make try`},
		{refinement(refine.Messages), "Agreement: x", `the code differs.*\nharm: +found: Agreement\nnext: +fix`},
		{refinement("DecidedChosen"), "", `no step .*\nharm: +found: DecidedChosen\nnext: .*same mistake`},
		{"Agreement: x", "", `no step .*\nharm: +found: Agreement\nnext: .*same mistake`},
	} {
		assert.Regexp(t, c.want, verdicts(&filed.File{Meta: filed.Meta{Failure: c.failure, Then: c.then}}))
	}
}

func TestPassedSaysWhetherCodeDiffers(t *testing.T) {
	o := search.Options{Method: search.Mixed}
	report, _, err := Passed(t.Context(), o, search.Result{Runs: 3})
	require.NoError(t, err)
	assert.Regexp(t, `(?s)no step of the first 3 runs differs.*only the proof`, report)

	o.Roles = testkit.Plants["forgetful"]
	report, _, err = Passed(t.Context(), o, search.Result{Runs: 3})
	require.NoError(t, err)
	assert.Contains(t, report, "the code differs from it: event")
}
