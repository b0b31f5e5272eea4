package disk

import (
	"cmp"
	"syscall"
)

// blockSize returns the size in bytes of the blocks that statfs counts, for Dir.FreeSpace. On
// Linux, Bsize is only the preferred size of a transfer, and can be far larger.
func blockSize(s *syscall.Statfs_t) uint64 { return uint64(cmp.Or(s.Frsize, s.Bsize)) }
