package identity

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlySimulatedSeedsRepeat(t *testing.T) {
	require.NotEqual(t, DrawSeed(0, 1), DrawSeed(0, 1))
	require.Equal(t, DrawSeed(7, 1), DrawSeed(7, 1))
}
