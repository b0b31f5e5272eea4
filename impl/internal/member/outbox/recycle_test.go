package outbox

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
)

func TestLargeBufferIsKeptOnlyWhileItIsNeeded(t *testing.T) {
	const large, small = 2 << 20, 64 << 10
	var p peerOutbox
	flush := func(size int) (kept int) {
		p.bulk = append(p.bulk, make([]byte, size)...)
		p.bulk = p.recycleBulk()
		return cap(p.bulk)
	}
	for range 2 {
		flush(large)
		for range base.MaxProposals {
			require.GreaterOrEqual(t, flush(small), large)
		}
	}
	require.Zero(t, flush(small))
	require.GreaterOrEqual(t, flush(small), small)
}
