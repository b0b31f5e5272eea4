package plan

import (
	"fmt"
	"hash/crc32"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// A saved input of the fuzzer names a split plan by its seed, so the seed must keep its run. Only a
// change of the protocol may change the checksum.
func TestSplitPlansPassAndKeepTheirRuns(t *testing.T) {
	sum, contested := crc32.NewIEEE(), 0
	for seed := range uint64(20) {
		r, err := NewSplit(seed, 2).Run()
		require.NoError(t, err)
		require.Empty(t, r.Failure(), "seed %d", seed)
		fmt.Fprint(sum, r.Run.Acts)
		if r.Elections > 1 {
			contested++
		}
	}
	assert.Greater(t, contested, 5, "the other side should often elect a leader")
	testenv.Compatibility(t)
	assert.Equal(t, "29de97b4", fmt.Sprintf("%08x", sum.Sum32()))
}
