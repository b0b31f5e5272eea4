//go:build unix

package host

import (
	"errors"
	"os"
	"syscall"
)

// Lock tries to lock an open directory, and reports whether another process holds the lock. It
// reports false on a file system without locks.
func Lock(dir *os.File) (taken bool) {
	return errors.Is(syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
