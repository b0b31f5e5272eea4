package smallseq

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestNumbersBecomeSmallAndKeepTheirOrder(t *testing.T) {
	const firstProcess, secondProcess = 1<<32 + 900_000_002, 3<<32 + 7_000_002
	var table Table
	for _, step := range []struct{ client, seq, want uint64 }{
		{1, firstProcess, 2},
		{1, firstProcess + 2, 4},
		{1, firstProcess + 1, 3},
		{2, secondProcess, 2},
		{1, secondProcess, 6},
		{1, firstProcess + 3, 5},
		{1, firstProcess, 2},
		{1, secondProcess - 1, 0},
		{3, 9, 9},
	} {
		assert.Equal(t, step.want, table.Small(step.client, step.seq), "%+v", step)
	}
	assert.Equal(t, uint64(9), table.Max())
}
