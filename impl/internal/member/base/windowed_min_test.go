package base

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWindowedMinForgetsOldSamples(t *testing.T) {
	var w WindowedMin
	require.Zero(t, w.Get())
	var got []time.Duration
	for _, sample := range []time.Duration{5, 3, 4, 9, 8, 7, 9, 0} {
		w.Add(sample, 3)
		got = append(got, w.Get())
	}
	require.Equal(t, []time.Duration{5, 3, 3, 3, 3, 7, 7, 1}, got)
}
