//go:build unix

package usage

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPeakIsInMBOnEachSystem(t *testing.T) {
	assert.EqualValues(t, 5, peakMB(5<<10, "linux"))
	assert.EqualValues(t, 5, peakMB(5<<20, "darwin"))
}
