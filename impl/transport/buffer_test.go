package transport

import (
	"bytes"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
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

// Otherwise each connection would hold the memory of its largest frame for good.
func TestReceiverReleasesTheMemoryOfALargeFrame(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		const large = 16 << 20
		o, received := n.options(1, 2), make(chan []byte, 1)
		o.Listener, o.Log = n.listen(address(1)), slog.New(slog.DiscardHandler)
		m, err := Start(o, func(_ paxos.NodeID, frame []byte) { received <- frame })
		require.NoError(t, err)
		defer m.Close()
		c := n.handshake(&node{Transport: m}, helloFromN2)
		deliver := func(size int) []byte {
			c.Write(appendFrame(nil, make([]byte, size)))
			synctest.Wait()
			require.Len(t, received, 1)
			return <-received
		}
		deliver(large)
		require.Less(t, cap(deliver(1)), large)
	})
}
