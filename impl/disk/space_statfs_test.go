//go:build linux || darwin || freebsd

package disk

import (
	"errors"
	"io/fs"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFreeSpaceIsKnownOnlyForADirectory(t *testing.T) {
	free, err := (&Log{files: Dir(t.TempDir())}).FreeSpace()
	require.NoError(t, err)
	require.Greater(t, free, uint64(1<<20))

	_, err = Dir(filepath.Join(t.TempDir(), "missing")).FreeSpace()
	require.ErrorIs(t, err, fs.ErrNotExist)
	_, err = (&Log{files: &Memory{}}).FreeSpace()
	require.ErrorIs(t, err, errors.ErrUnsupported)
}
