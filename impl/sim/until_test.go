package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestUntilContinuesAfterInvariantViolations(t *testing.T) {
	w := newWorld(Options{Nodes: 1, Until: func() bool { return false }}, nil)
	w.verdict.violate("Agreement", "first")
	w.verdict.violate("OneValuePerBallot", "second")
	assert.False(t, w.verdict.halted)
	w.verdict.violate("Liveness", "third")
	assert.True(t, w.verdict.halted)
	assert.EqualError(t, w.verdict.violation, "Agreement: first")

	w = newWorld(Options{Nodes: 1}, nil)
	w.verdict.violate("Agreement", "first")
	assert.True(t, w.verdict.halted)
}
