package usage

import (
	"syscall"
	"time"
)

// Self returns the usage of this process so far. Peak is not measured on Windows.
func Self() Usage {
	var created, exited, kernel, user syscall.Filetime
	self, err := syscall.GetCurrentProcess()
	if err != nil || syscall.GetProcessTimes(self, &created, &exited, &kernel, &user) != nil {
		return Usage{}
	}
	return Usage{CPU: duration(kernel) + duration(user)}
}

// Children returns the zero Usage: Windows keeps no total for child processes.
func Children() Usage { return Usage{} }

// duration converts a Filetime that holds a time span in units of 100 ns.
func duration(t syscall.Filetime) time.Duration {
	return time.Duration(int64(t.HighDateTime)<<32|int64(t.LowDateTime)) * 100
}
