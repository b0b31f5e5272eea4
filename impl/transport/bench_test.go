package transport

import (
	"io"
	"log/slog"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// BenchmarkRoundTrip echoes a 400-byte frame. The baseline is a plain TCP connection.
func BenchmarkRoundTrip(b *testing.B) {
	frame := make([]byte, 400)
	b.Run("frames", func(b *testing.B) {
		all, at := tcpListeners(b, 2)
		back := make(chan struct{}, 1)
		var two *Transport
		o := Options{Cluster: "test", Self: 1, Members: at, Listener: all[1], Log: slog.New(slog.DiscardHandler)}
		one, err := Start(o, func(paxos.NodeID, []byte) { back <- struct{}{} })
		require.NoError(b, err)
		defer one.Close()
		o.Self, o.Listener = 2, all[2]
		ready := make(chan struct{})
		two, err = Start(o, func(from paxos.NodeID, frame []byte) { <-ready; two.Send(from, frame, false) })
		require.NoError(b, err)
		defer two.Close()
		close(ready)
		await.Until(b, "connections", func() bool { return one.Status()[0].Connected && two.Status()[0].Connected })
		for b.Loop() {
			one.Send(2, frame, false)
			<-back
		}
	})
	b.Run("bare", func(b *testing.B) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(b, err)
		defer l.Close()
		go func() {
			if c, err := l.Accept(); err == nil {
				io.Copy(struct{ io.Writer }{c}, struct{ io.Reader }{c})
			}
		}()
		c, err := net.Dial("tcp", l.Addr().String())
		require.NoError(b, err)
		defer c.Close()
		echo := make([]byte, len(frame))
		for b.Loop() {
			c.Write(frame)
			io.ReadFull(c, echo)
		}
	})
}
