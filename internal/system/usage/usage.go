// Package usage measures the processor time and memory of processes.
package usage

import "time"

// Usage is the resources that one or more processes have used.
type Usage struct {
	CPU  time.Duration // processor time
	Peak int64         // the most memory that a single process had, in MB
}
