package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestVectorsRefusesFileInPlaceOfRuns(t *testing.T) {
	dir := t.TempDir()
	runs := filepath.Join(dir, "runs")
	require.NoError(t, os.WriteFile(runs, nil, 0o644))
	code, _, stderr := check(t, "vectors", "--out", dir)
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "vectors: --out: mkdir "+runs, "only the check before generating names the flag")
}
