package disk

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFreeBlocksAreCountedInFragments(t *testing.T) {
	require.EqualValues(t, 4096, blockSize(&syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096}))
	require.EqualValues(t, 512, blockSize(&syscall.Statfs_t{Bsize: 512}))
}
