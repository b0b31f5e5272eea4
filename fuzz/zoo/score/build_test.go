package score

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/zoo"
)

func TestErrorEndsMeasurement(t *testing.T) {
	bugs := zoo.Bugs()[:2]
	err := eachBug(t.Context(), bugs, 1, func(string) error { return errors.New("no space") })
	require.EqualError(t, err, bugs[0].ID+": no space")
}

func TestMeasurementNeedsTheModuleRoot(t *testing.T) {
	require.ErrorContains(t, eachMutant(t.Context(), zoo.Bugs(), 1, nil), "run this in the project's root directory")
}
