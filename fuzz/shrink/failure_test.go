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
		o := &runs.Outcome{Refinement: &v}
		assert.Equal(t, want, Result{Outcome: o}.Title(o, "by chance"))
	}
}
