package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestUntilContinuesAfterInvariantViolations(t *testing.T) {
	w := newWorld(Options{Nodes: 1, Until: func() bool { return false }}, nil)
	w.violate("Agreement", "first")
	w.violate("OneValuePerBallot", "second")
	assert.False(t, w.halted)
	w.violate("Liveness", "third")
	assert.True(t, w.halted)
	assert.EqualError(t, w.violation, "Agreement: first")

	w = newWorld(Options{Nodes: 1}, nil)
	w.violate("Agreement", "first")
	assert.True(t, w.halted)
}
