package probe

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// docs/library/guarantees.md quotes these figures.
func TestDocumentedBounds(t *testing.T) {
	for want, s := range map[float64]Situation{
		12.1: {Nodes: 3, Outside: 1},
		14.2: {Nodes: 5, Outside: 2},
		24.0: {Nodes: 3, Outside: 1, Rivals: 1, Cut: true},
		38.2: {Nodes: 5, Outside: 2, Rivals: 2, Cut: true},
	} {
		s.Delay, s.Trial = BoundedDelay, timeout
		assert.Equal(t, want, Timeouts(s.Limit()), "%+v", s)
	}
}
