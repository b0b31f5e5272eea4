//go:build unix

// Package dirlock locks a directory against other processes, until the directory is closed.
package dirlock

import (
	"errors"
	"os"
	"syscall"
)

// Try tries to lock an open directory, and reports whether another process holds the lock. It
// reports false on a file system without locks.
func Try(dir *os.File) (taken bool) {
	return errors.Is(syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
