package disk

import (
	"cmp"
	"syscall"
)

// blockSize returns the unit of the block counts. Bsize is only the preferred size of a transfer,
// and can be far larger.
func blockSize(s *syscall.Statfs_t) uint64 { return uint64(cmp.Or(s.Frsize, s.Bsize)) }
