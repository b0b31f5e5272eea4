//go:build unix

// Package filelock locks an open file or directory against other processes. The kernel releases
// the lock when the file is closed, even if its process is killed. A file system without locks is
// no error: nothing is ever locked there.
package filelock

import (
	"errors"
	"os"
	"syscall"
)

// Try tries to take the lock, and reports whether another process holds it.
func Try(file *os.File) (taken bool) { return isRefused(file, syscall.LOCK_EX) }

// IsTaken reports whether another process holds the lock. The probe takes a shared lock, so a
// simultaneous call of [Try] may fail.
func IsTaken(file *os.File) bool {
	defer Release(file)
	return isRefused(file, syscall.LOCK_SH)
}

// Release releases the lock at once. After a mere Close, a child process that is being started
// would still hold it for a moment.
func Release(file *os.File) { _ = syscall.Flock(int(file.Fd()), syscall.LOCK_UN) }

func isRefused(file *os.File, how int) bool {
	return errors.Is(syscall.Flock(int(file.Fd()), how|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
