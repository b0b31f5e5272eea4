package session

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/checker/refine"
)

// If the specification breaks an invariant too, then the code does not depart from it.
func TestFindingNamesTheBrokenInvariant(t *testing.T) {
	v := &refine.Verdict{Action: "ReceivePrepare", Conjunct: "AcceptorsTellTruth", IsInvariant: true,
		Expected: "Report all votes.", Found: "N2 omits its vote"}
	assert.Equal(t, "The step violates the invariant AcceptorsTellTruth. N2 omits its vote. "+
		"The rule: Report all votes. "+
		"The specification takes this step too, and the mistake may lie in an earlier step.", explainVerdict(v))
}
