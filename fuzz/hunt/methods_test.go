package hunt

import (
	"errors"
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

func TestErrorEndsMeasurement(t *testing.T) {
	bugs := zoo.Bugs()[:2]
	err := eachBug(t.Context(), bugs, 1, func(string) error { return errors.New("no space") })
	require.EqualError(t, err, bugs[0].ID+": no space")
}

func TestMeasurementNeedsTheModuleRoot(t *testing.T) {
	require.ErrorContains(t, eachMutant(t.Context(), zoo.Bugs(), 1, nil), "run this in the project's root directory")
}
