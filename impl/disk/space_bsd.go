//go:build darwin || freebsd

package disk

import "syscall"

// blockSize returns the unit of the block counts.
func blockSize(s *syscall.Statfs_t) uint64 { return uint64(s.Bsize) }
