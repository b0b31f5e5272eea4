//go:build unix

package host

import (
	"errors"
	"os"
	"syscall"
)

// Lock locks an open folder, and reports whether another process has the lock. On a file system
// without locks, nobody has it.
func Lock(dir *os.File) (taken bool) {
	return errors.Is(syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
