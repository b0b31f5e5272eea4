//go:build unix

package usage

import (
	"runtime"
	"syscall"
	"time"
)

// Self returns the usage of this process so far.
func Self() Usage { return of(syscall.RUSAGE_SELF) }

// Children returns the usage of the child processes that this one has waited for.
func Children() Usage { return of(syscall.RUSAGE_CHILDREN) }

func of(who int) Usage {
	var u syscall.Rusage
	if err := syscall.Getrusage(who, &u); err != nil {
		panic(err) // it fails only for another who, or a bad address
	}
	peak := int64(u.Maxrss) >> 10 // from kB, in 32 bits on some machines
	if runtime.GOOS == "darwin" {
		peak >>= 10 // from bytes
	}
	return Usage{time.Duration(u.Utime.Nano() + u.Stime.Nano()), peak}
}
