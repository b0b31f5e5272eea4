package intern

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestEqualListsGetEqualCodes adds lists, many of them repeatedly, and compares their numbers with
// a map's.
func TestEqualListsGetEqualCodes(t *testing.T) {
	random, codes, want := rand.New(rand.NewPCG(1, 2)), NewCodes(3), map[[3]uint32]uint32{}
	again := 0
	for range 20_000 {
		code := [3]uint32{random.Uint32N(30), random.Uint32N(30), random.Uint32N(30)}
		id, isNew := codes.Add(code[:])
		known, ok := want[code]
		require.Equal(t, !ok, isNew)
		if ok {
			again++
			require.Equal(t, known, id)
		}
		want[code] = id
		require.Equal(t, len(want), codes.Len())
	}
	for code, id := range want {
		require.Equal(t, code[:], codes.At(id))
	}
	require.Greater(t, again, 1000)
}
