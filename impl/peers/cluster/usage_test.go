package cluster

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestUsageHasTheSameUnitsOnEachSystem(t *testing.T) {
	assert.Equal(t, usage{Memory: 1.024, Disk: 1024}, usageOf(syscall.Rusage{Maxrss: 1000, Oublock: 2}, "linux"))
	assert.Equal(t, usage{Memory: 1.024}, usageOf(syscall.Rusage{Maxrss: 1_024_000, Oublock: 2}, "darwin"))
}
