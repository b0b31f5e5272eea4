package transport

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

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

// A connection may last for months, and must not hold the memory of its largest frame that long.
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

// A bufferLog notes the memory of the slices that it is shown.
type bufferLog struct {
	mu         sync.Mutex
	capacities map[*byte]int
}

func (l *bufferLog) add(b []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.capacities == nil {
		l.capacities = map[*byte]int{}
	}
	l.capacities[&b[0]] = cap(b)
}

// take returns the total size of the distinct buffers since the last call.
func (l *bufferLog) take() (size int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, capacity := range l.capacities {
		size += capacity
	}
	l.capacities = nil
	return size
}

type bufferLogConn struct {
	net.Conn
	log *bufferLog
}

func (c bufferLogConn) Write(b []byte) (int, error) {
	c.log.add(b)
	return c.Conn.Write(b)
}

func TestBuffersAreReusedUnderLoadAndReleasedAfterIt(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		const frames, size = 100, 20_000
		var sent, received bufferLog
		o := n.options(2, 2)
		o.Listener, o.Log = n.listen(address(2)), slog.New(slog.DiscardHandler)
		receiver, err := Start(o, func(_ paxos.NodeID, frame []byte) { received.add(frame) })
		require.NoError(t, err)
		defer receiver.Close()
		m := n.start(1, 2, func(o *Options) {
			o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				c, err := n.Dialer(host(1))(ctx, network, address)
				return bufferLogConn{c, &sent}, err
			}
		})
		settle()

		for range frames {
			require.True(t, m.Send(2, make([]byte, size), true))
			time.Sleep(defaultSilence / heartbeatsPerTimeout / 3)
		}
		time.Sleep(10 * defaultSilence)
		require.Less(t, sent.take(), frames*size/10)
		require.Less(t, received.take(), frames*size/10)
		settle()
		require.Less(t, sent.take(), size, "heartbeats need no large buffer")
	})
}

func TestLargeFramesShareTheirPieces(t *testing.T) {
	frame, seen := make([]byte, writeSize), map[*byte]bool{}
	// A pool may drop a piece at any time, so it is enough that one piece is reused.
	for isReused := false; !isReused; {
		require.Less(t, len(seen), 100)
		var b sendBuffer
		b.appendFrame(frame)
		require.NoError(t, b.drain(0, func(piece []byte) error {
			isReused, seen[&piece[0]] = isReused || seen[&piece[0]], true
			return nil
		}))
	}
}
