//go:build darwin || freebsd

package disk

import "syscall"

// blockSize returns the size in bytes of the blocks that statfs counts, for Dir.FreeSpace.
func blockSize(s *syscall.Statfs_t) uint64 { return uint64(s.Bsize) }
