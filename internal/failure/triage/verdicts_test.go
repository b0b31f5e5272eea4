package triage

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/search"
	"multipaxos/fuzz/testkit"
)

func TestVerdictsSeparateDifferenceFromHarm(t *testing.T) {
	for properties, want := range map[string]string{
		"Refinement":           `the code differs.*\nharm: +none in this run\nnext: .*make try`,
		"Refinement Agreement": `the code differs.*\nharm: +found: Agreement\nnext: +fix the code`,
		"Agreement":            `no step .*\nharm: +found: Agreement\nnext: .*same mistake`,
	} {
		assert.Regexp(t, want, verdicts(strings.Fields(properties)))
	}
}

func TestPassedSaysWhetherCodeDiffers(t *testing.T) {
	o := search.Options{Method: search.Mixed}
	report, err := Passed(t.Context(), o, search.Result{Runs: 3})
	require.NoError(t, err)
	assert.Regexp(t, `(?s)no step of the first 3 runs differs.*only the proof`, report)

	o.Roles = testkit.Plants["forgetful"]
	report, err = Passed(t.Context(), o, search.Result{Runs: 3})
	require.NoError(t, err)
	assert.Contains(t, report, "the code differs from it: event")
}
