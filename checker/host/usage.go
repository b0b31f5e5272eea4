// Package host is an implementation detail that finds installed programs, measures CPU time,
// and reads and writes text files.
package host

import (
	"time"

	"multipaxos/internal/system/usage"
)

// CPU returns the processor time of this process.
func CPU() time.Duration { return usage.Self().CPU }

// ChildrenCPU returns the processor time of all finished child processes.
func ChildrenCPU() time.Duration { return usage.Children().CPU }
