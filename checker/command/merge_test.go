package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Journals of an earlier release cannot be merged. The trace that that release merged must survive
// the attempt.
func TestOutdatedJournalsKeepTheirTrace(t *testing.T) {
	journal, err := os.ReadFile("../../impl/journal/testdata/v2.journal")
	require.NoError(t, err)
	dir := recordRun(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "N1.journal"), journal, 0o644))
	path := filepath.Join(dir, "trace.ndjson")
	before, err := os.ReadFile(path)
	require.NoError(t, err)

	for _, verb := range []string{"merge", "verify"} {
		code, _, stderr := check(t, verb, dir)
		assert.Equal(t, 2, code, verb)
		assert.Contains(t, stderr, "version", verb)
		after, err := os.ReadFile(path)
		require.NoError(t, err, verb)
		assert.Equal(t, string(before), string(after), verb)
	}
}
