package peermsg

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMessagesKeepTheirReleasedBytes(t *testing.T) {
	require.Equal(t, []byte{4}, AppendHeader(nil))
	for _, s := range samples {
		require.Equal(t, s.golden, hex.EncodeToString(s.message.Append(nil)), "%s %+v", s.message.Kind(), s.message)
	}
}

func TestChunkFrameEncodesAChunk(t *testing.T) {
	piece, ok := snapshotState.Piece(snapshotWant)
	require.True(t, ok)
	want := Chunk{piece}.Append(AppendHeader(nil))
	require.Equal(t, want, ChunkFrame([]byte("an earlier frame"), snapshotState, snapshotWant))
}
