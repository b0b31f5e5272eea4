package outbox

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
)

func TestChunkIsSentAgainUnlessItIsKnownToBeInFlight(t *testing.T) {
	frame := frameOf(commandOfSize(100_000))
	for slot, isOfFrame := range map[paxos.Slot]bool{0: true, 5: false} {
		l, want := newLink(t), chunked.Want{Slot: slot, Size: 1 << 20}
		l.refusals = 1
		l.SendChunk(2, want, frame)
		require.False(t, l.WithholdsChunkRequest(2, want), "the network has refused it")

		l.SendChunk(2, want, frame)
		require.Equal(t, isOfFrame, l.IsSendingFrameChunks(2))
		require.True(t, l.WithholdsChunkRequest(2, want))
		require.Equal(t, peermsg.ChunkInFlight{Slot: slot}, l.turn().urgent[0].Message)
		l.MarkDrained(2, l.env.Now)
		require.False(t, l.WithholdsChunkRequest(2, want), "it is lost")
	}
}
