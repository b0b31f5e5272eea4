package journal

import (
	"fmt"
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
		list, err := List(dir)
		require.NoError(t, err, "%d bytes", size)
		require.Equal(t, []string{whole}, list.Paths)
		require.Len(t, list.LeftOut, 1)
		require.Contains(t, list.LeftOut[0], fmt.Sprintf("ignored all %d bytes", size))
	}

	require.NoError(t, os.Remove(whole))
	_, err = List(dir)
	require.ErrorContains(t, err, "it has no header", "nothing is left to check")

	require.NoError(t, os.WriteFile(whole, data, 0o600))
	require.NoError(t, os.WriteFile(cut, []byte("text"), 0o600))
	_, err = List(dir)
	require.ErrorContains(t, err, "not a journal")
}

func TestListLeavesOutCopies(t *testing.T) {
	original := record(t, 0)
	dir := filepath.Dir(original)
	data, err := os.ReadFile(original)
	require.NoError(t, err)
	require.NoError(t, os.Symlink(original, filepath.Join(dir, "link"+Suffix)))
	for name, content := range map[string][]byte{
		"copy" + Suffix: data, "A copy during the run" + Suffix: data[:len(data)-1],
		filepath.Base(original) + ".gz": []byte("\x1f\x8b"), "._N1" + Suffix: []byte("\x00\x05\x16\x07"),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	list, err := List(dir)
	require.NoError(t, err)
	require.Equal(t, []string{original}, list.Paths)
	require.Len(t, list.LeftOut, 3)

	data[len(data)-1]++
	require.NoError(t, os.WriteFile(filepath.Join(dir, "other"+Suffix), data, 0o600))
	list, err = List(dir)
	require.NoError(t, err)
	require.Len(t, list.Paths, 2, "a file that differs in its last byte is no copy")
}

func TestListKnowsWhetherARecorderIsOpen(t *testing.T) {
	dir := t.TempDir()
	recorder, err := Create(dir, header, 0)
	require.NoError(t, err)
	for range 2 { // The probe must not release the Recorder's lock.
		list, err := List(dir)
		require.NoError(t, err)
		require.Equal(t, onlyFile(t, dir), list.Unfinished)
	}

	require.NoError(t, recorder.Close())
	list, err := List(dir)
	require.NoError(t, err)
	require.Empty(t, list.Unfinished)
}
