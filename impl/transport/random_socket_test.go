package transport

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/testutil/seeded"
)

// TestRandomSocketWrites covers what an in-memory connection cannot: Send writes to a socket
// itself, and the kernel may accept any part of a frame. The test takes the steps of the stream's
// goroutine at random times. No property depends on how much the kernel accepts.
func TestRandomSocketWrites(t *testing.T) {
	seeded.Test{First: *firstSeed, Seeds: 20, Short: 4}.Run(t, func(t *testing.T, r *seeded.Run) {
		listener, err := Listen(pick(r, "127.0.0.1:0", "localhost:0"), slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		defer listener.Close()
		require.Regexp(t, `^127\.0\.0\.1:`, listener.Addr())
		s := &socketTest{t: t, Run: r, q: newSendQueue(pick(r, 1000, 100<<10, 1<<20))}
		for _, secure := range []bool{false, true, true, false} {
			s.useConnection(listener, secure)
		}
	})
}

type socketTest struct {
	*seeded.Run
	t *testing.T
	q *sendQueue

	offered uint64 // frames passed to put
	batch   sendBatch
	taken   bool // batch has not been written yet
}

func (s *socketTest) dial(listener net.Listener) net.Conn {
	o := Options{Silence: time.Hour}
	c, err := o.dial(s.t.Context(), listener.Addr().String())
	require.NoError(s.t, err)
	return c
}

func (s *socketTest) useConnection(listener net.Listener, secure bool) {
	t, q := s.t, s.q
	c := s.dial(listener)
	defer c.Close()
	peer, err := listener.Accept()
	require.NoError(t, err)
	defer peer.Close()
	require.NoError(t, c.(*net.TCPConn).SetWriteBuffer(128<<10))
	dialed := c
	if secure {
		dialed, peer = secureBothEnds(t, c, peer)
	}

	// The peer starts to read only when a write would otherwise block for good.
	var received []byte
	var reader sync.WaitGroup
	startReading := sync.OnceFunc(func() { reader.Go(func() { received, _ = io.ReadAll(peer) }) })
	advanceStream := func() bool {
		if s.taken {
			startReading()
			require.NoError(t, q.write(c, s.batch))
			q.finishWrite()
			s.taken = false
			return true
		}
		select {
		case <-q.ready:
			s.batch, s.taken = q.take(s.batch), true
		default:
		}
		return s.taken
	}

	sentBefore, _ := q.counts()
	q.setConn(dialed)
	var frames [][]byte
	for i, idle := 0, s.IntN(40); i < 60; i++ {
		switch n := s.IntN(10); {
		case n < 3 && i > idle:
			advanceStream()
		case n == 3 && i > idle:
			q.putHeartbeat()
		default:
			if frame := s.put(); frame != nil {
				frames = append(frames, frame)
			}
		}
	}
	complete := s.IntN(2) == 0
	for complete && advanceStream() {
	}
	q.setConn(nil)
	sent, dropped := q.counts()
	assert.Equal(t, s.offered, sent+dropped, "each frame is either sent or dropped")
	startReading()
	require.NoError(t, c.Close())
	reader.Wait()

	arrived := 0
	for stream := bytes.NewReader(received); stream.Len() > 0; {
		frame, err := readFrame(stream, nil, DefaultMaxFrame)
		if err != nil {
			require.ErrorContains(t, err, "truncated")
		} else if len(frame) > 0 {
			require.True(t, arrived < len(frames) && bytes.Equal(frame, frames[arrived]), "frame %d differs", arrived)
			arrived++
		}
	}
	assert.True(t, !complete || arrived == len(frames), "%d of %d frames have arrived", arrived, len(frames))
	assert.True(t, s.taken || sent-sentBefore == uint64(arrived), "%d frames count as sent, and %d have arrived",
		sent-sentBefore, arrived)
	s.taken = false
}

// put offers the queue a frame, and returns it if it was accepted.
func (s *socketTest) put() []byte {
	size := pick(s, 1, 100, 900, 1+s.IntN(maxDirectWrite), 1+s.IntN(maxDirectWrite), maxDirectWrite)
	if s.IntN(40) == 0 {
		size = maxDirectWrite + 1
	}
	s.offered++
	frame := bytes.Repeat([]byte{byte(s.offered), 1, 2, 3, 4, 5, 6}, size/7+1)[:size]
	queued := s.q.pending.len()
	if s.taken {
		queued += s.batch.bytes.len()
	}
	fits := queued == 0 || queued+frameHeaderSize+size <= s.q.limit
	require.Equal(s.t, fits, s.q.put(frame), "%d bytes with %d of %d queued", size, queued, s.q.limit)
	if !fits {
		return nil
	}
	return frame
}
