package transport

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSendBufferKeepsOnlyOnePiece(t *testing.T) {
	const fillsPiece = writeSize - frameHeaderSize
	for _, size := range []int{1, fillsPiece - 1, fillsPiece, fillsPiece + 1, 3 * writeSize} {
		var b sendBuffer
		var want, got []byte
		for i := range byte(3) {
			frame := bytes.Repeat([]byte{i, 7, 9}, size)[:size]
			b.appendFrame(frame)
			want = appendFrame(want, frame)
			require.Equal(t, len(want), b.len())
		}

		const offset = 5
		require.NoError(t, b.drain(offset, func(piece []byte) error {
			require.LessOrEqual(t, len(piece), writeSize)
			got = append(got, piece...)
			return nil
		}))
		require.True(t, bytes.Equal(want[offset:], got), "frames of %d bytes", size)
		require.Empty(t, bytes.Join(b.tail, nil))
	}
}
