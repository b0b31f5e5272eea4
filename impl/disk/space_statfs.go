//go:build linux || darwin || freebsd

package disk

import (
	"errors"
	"io/fs"
	"syscall"
)

// FreeSpace returns how many bytes the file system has left for an unprivileged process.
func (d Dir) FreeSpace() (bytes uint64, err error) {
	var s syscall.Statfs_t
	if err := syscall.Statfs(string(d), &s); err != nil {
		return 0, &fs.PathError{Op: "statfs", Path: string(d), Err: err}
	}
	if s.Blocks == 0 { // some virtual file systems report no size
		return 0, errors.ErrUnsupported
	}
	// On FreeBSD, the count is negative while the reserved blocks are in use.
	return uint64(max(int64(s.Bavail), 0)) * blockSize(&s), nil
}
