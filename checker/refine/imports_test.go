package refine

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The validator only compares states in memory. It runs in the fuzzer and in browsers, so it must
// not depend on the runner of TLC or on any other code that starts programs.
func TestValidatorStartsNoPrograms(t *testing.T) {
	output, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()
	require.NoError(t, err)
	packages := strings.Fields(string(output))
	require.Contains(t, packages, "multipaxos/checker/model")
	require.NotContains(t, packages, "os/exec")
}
