package command

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/fuzz/runs"
	"multipaxos/internal/system/stall"
)

// A step that does not return is a violation. The command that reproduces it has a line of its own.
func TestHangingStepIsViolation(t *testing.T) {
	err := &runs.Stalled{Run: "seed 3", Command: runs.SoakSimulation(3).Command(),
		Cause: &stall.Error{Step: 7, Stack: []string{"paxos.F (f.go:1)"}}}
	text := capture(t, &os.Stderr, func() { assert.Equal(t, 1, exitCode(err)) })
	assert.Equal(t,
		"seed 3: Termination: step 7 has not returned after 0.0 s of processor time\n"+
			"  in paxos.F (f.go:1)\nreproduce it with\n  "+
			runs.SoakSimulation(3).Command()+"\n", text)
}
