package disk

import (
	"os"
	"syscall"
)

// datasync makes the file's content durable. Unlike fsync, it does not write the file's timestamps.
func datasync(f *os.File) error {
	for {
		if err := syscall.Fdatasync(int(f.Fd())); err == nil {
			return nil
		} else if err != syscall.EINTR {
			return os.NewSyscallError("fdatasync "+f.Name(), err)
		}
	}
}
