package env

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestSimulatedFilesMatchByteSlices compares simulated files, and copies that share their memory,
// with byte slices.
func TestSimulatedFilesMatchByteSlices(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	files, want := make([]contents, 3), make([][]byte, 3)
	for step := range 2000 {
		i, other := random.IntN(3), random.IntN(3)
		switch size := random.IntN(3 * block); random.IntN(4) {
		case 0:
			files[i].append([]byte(Padding[:size]))
			want[i] = append(want[i], Padding[:size]...)
		case 1:
			b := bytes.Repeat([]byte{byte(step)}, size)
			files[i].append(b)
			want[i] = append(want[i], b...)
		case 2:
			size = random.IntN(files[other].size + 1)
			files[i], want[i] = files[other].prefix(size), slices.Clone(want[other][:size])
		case 3:
			from := random.IntN(files[i].size + 1)
			files[i].rewrite(from, func(b []byte) []byte {
				slices.Reverse(b)
				return b
			})
			slices.Reverse(want[i][from:])
		}
		for i := range files {
			from := random.IntN(len(want[i]) + 1)
			require.True(t, bytes.Equal(want[i][from:], files[i].bytes(from)), "step %d", step)
		}
	}
}
