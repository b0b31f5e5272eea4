package command

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/fuzz/runs"
)

func TestSoakRunsNewFaults(t *testing.T) {
	defer func(before []string) { runs.NewFaultClasses = before }(runs.NewFaultClasses)
	runs.NewFaultClasses = []string{"Far", "Deaf"}
	code, stdout, stderr := check(t, "soak", "--seeds", "1")
	assert.Zero(t, code, stderr)
	assert.Contains(t, stdout, "also 2 runs with new faults: Far, Deaf\n")

	runs.NewFaultClasses = []string{"Unlisted"}
	code, _, stderr = check(t, "soak", "--seeds", "1")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "Unlisted has no name")
}
