package stategraph

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/checker/tlc"
)

// TLC does not always name the violated property. The Go search must still find a counterexample of
// the same length.
func TestUnnamedViolationIsCompared(t *testing.T) {
	inTLC := tlc.Result{Verdict: tlc.PropertyViolated}
	inTLC.Trace = slices.Grow(inTLC.Trace, 3)[:3]
	for states, isEqual := range map[int]bool{0: false, 2: false, 3: true} {
		var inGo row
		if states > 0 {
			inGo.Violated, inGo.Trace = "Stable", slices.Grow(inGo.Trace, states)[:states]
		}
		err := inGo.sameViolation(tlc.Entry{Name: "model"}, inTLC)
		assert.Equal(t, isEqual, err == nil, "%d states: %v", states, err)
	}
}
