package smallfile

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
)

func TestFailedWriteKeepsTheOldFileAndLeavesNoOther(t *testing.T) {
	files := disk.Dir(t.TempDir())
	require.NoError(t, Replace(files, "name", "old"))
	require.ErrorIs(t, Write(files, "name", func(io.Writer) error { return io.ErrShortWrite }), io.ErrShortWrite)

	names, err := files.List()
	require.NoError(t, err)
	require.Equal(t, []string{"name"}, names)
	text, err := files.Read("name")
	require.NoError(t, err)
	require.Equal(t, "old", string(text), "no zeros follow")
}
