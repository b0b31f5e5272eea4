package journal

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestListLeavesOutFilesWithoutHeader(t *testing.T) {
	dir := t.TempDir()
	recorder, err := Create(dir, header, 0)
	require.NoError(t, err)
	require.NoError(t, recorder.Close())
	whole, cut := onlyFile(t, dir), filepath.Join(dir, "cut"+Suffix)
	data, err := os.ReadFile(whole)
	require.NoError(t, err)

	for size := range data {
		require.NoError(t, os.WriteFile(cut, data[:size], 0o600))
		paths, err := List(dir)
		require.NoError(t, err, "%d bytes", size)
		require.Equal(t, []string{whole}, paths)
	}

	require.NoError(t, os.Remove(whole))
	_, err = List(dir)
	require.ErrorContains(t, err, "it has no header", "nothing is left to check")

	require.NoError(t, os.WriteFile(whole, data, 0o600))
	require.NoError(t, os.WriteFile(cut, []byte("text"), 0o600))
	_, err = List(dir)
	require.ErrorContains(t, err, "not a journal")
}
