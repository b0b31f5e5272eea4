package realcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestUpgradeFailsAfterThreeStalls(t *testing.T) {
	u := &upgrade{uniformStall: 250 * time.Millisecond, excessive: map[string]int{}}
	short, long := 700*time.Millisecond, 800*time.Millisecond
	for i, stall := range []time.Duration{short, long, long, short, long, long} {
		excessive, err := u.checkStall("a restart", stall)
		assert.Equal(t, stall == long, excessive, i)
		assert.NoError(t, err, i)
	}
	_, err := u.checkStall("a restart", long)
	assert.EqualError(t, err,
		"clients stalled for more than 750ms after a restart, 3 times in a row; the last stall took 800ms")
}
