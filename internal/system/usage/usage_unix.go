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
	return Usage{time.Duration(u.Utime.Nano() + u.Stime.Nano()), peakMB(int64(u.Maxrss), runtime.GOOS)}
}

// peakMB converts the field Maxrss, which macOS gives in bytes and other systems in kB.
func peakMB(maxRSS int64, system string) int64 {
	if system == "darwin" {
		return maxRSS >> 20
	}
	return maxRSS >> 10
}
