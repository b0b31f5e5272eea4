package hunt

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/search"
	"multipaxos/fuzz/zoo"
)

// A search that found nothing counts as infinitely long.
func TestMedianTreatsMissesAsInfinite(t *testing.T) {
	found := func(seconds ...float64) (list []search.Report) {
		for _, s := range seconds {
			list = append(list, search.Report{Found: "x", Seconds: s})
		}
		return list
	}
	assert.Equal(t, "2.00", median(found(3, 1, 2), time.Second))
	assert.Equal(t, "3.00 (3)",
		median(append(found(3, 1, 2), search.Report{Seconds: 9}, search.Report{Seconds: 9}), time.Second))
	assert.Equal(t, "> 1s (1)", median(append(found(1), search.Report{}, search.Report{}), time.Second))
}

// Outside the module root no mutant can be built. The first error ends the measurement.
func TestErrorEndsMeasurement(t *testing.T) {
	bugs := zoo.Bugs()[:2]
	err := eachMutant(t.Context(), bugs, 1, nil)
	require.ErrorContains(t, err, bugs[0].ID+": ")
	require.NotContains(t, err.Error(), bugs[1].ID+": ")
}
