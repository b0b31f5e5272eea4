package textfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// WriteWith follows a symbolic link, keeps the file's permissions, and leaves the old content if
// writing fails.
func TestWriteFileKeepsLinks(t *testing.T) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "file"), filepath.Join(dir, "link")
	require.NoError(t, os.Symlink(file, link))
	require.NoError(t, Write(link, "hello"))
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, "hello", string(text))

	require.NoError(t, os.Chmod(file, 0o640))
	require.NoError(t, Write(file, "hello"))
	info, err := os.Stat(file)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o640), info.Mode().Perm(), "permissions must be preserved")

	broken := errors.New("broken")
	require.ErrorIs(t, WriteWith(file, func(io.Writer) error { return broken }), broken)
	text, err = os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, "hello", string(text), "a failed write must leave the old content")
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, entries, 2)
}
