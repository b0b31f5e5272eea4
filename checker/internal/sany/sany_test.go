package sany

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// The programs true and false stand for a jar whose export prints nothing, or fails.
func TestFailedExportIsAnError(t *testing.T) {
	module := filepath.Join(t.TempDir(), "Mine.tla")
	require.NoError(t, os.WriteFile(module, []byte("---- MODULE Mine ----\nFine == TRUE\n====\n"), 0o644))
	for _, name := range []string{"true", "false"} {
		program := testenv.NeedProgram(t, name)
		_, err := Find(t.Context(), "../../../spec", module, func() (string, string, error) { return program, "", nil })
		require.ErrorContains(t, err, "Mine.tla: TLC cannot list the definitions")
	}
}

func TestExportInAnotherFormatIsAnError(t *testing.T) {
	_, err := definitions([]byte("<modules><entry/></modules>"))
	require.Error(t, err)
}
