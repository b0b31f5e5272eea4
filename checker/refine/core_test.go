package refine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/core"
)

// A step that the model allows is still rejected if the proved core does not allow it.
func TestCoreIsChecked(t *testing.T) {
	h, events := recordTrace(t, 2, 40)
	v, err := New(h)
	require.NoError(t, err)
	h.Alpha = 1 // the run has several slots in flight
	v.core = core.New(h)
	for i := range events {
		v.Step(&events[i])
	}
	verdict := v.End()
	require.NotNil(t, verdict)
	require.Equal(t, Core, verdict.Conjunct)
	require.Contains(t, verdict.Field, "guard Near of CommanderSendAccept(")
}
