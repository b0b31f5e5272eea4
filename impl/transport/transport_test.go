package transport

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

func TestFullMesh(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		nodes := n.startAll(3)
		for _, from := range nodes {
			for _, to := range nodes {
				if from != to {
					requireDelivery(t, from, to, "small", false)
					requireDelivery(t, from, to, strings.Repeat("bulk", 1<<19), true)
					requireDelivery(t, from, to, "small again", false)
					assert.True(t, from.Connected(to.options.Self))
					assert.Greater(t, to.Received(from.options.Self), uint64(2<<20))
				}
			}
		}
		for _, m := range nodes {
			require.Len(t, m.Status(), 2)
			for _, p := range m.Status() {
				assert.True(t, p.Connected && p.Receiving, p)
				assert.EqualValues(t, 3, p.Sent)
				assert.False(t, p.Since.IsZero())
			}
		}
		assert.False(t, nodes[0].Send(1, []byte("frame"), false), "to itself")
		assert.False(t, nodes[0].Send(9, []byte("frame"), false), "to an unknown node")
		assert.False(t, nodes[0].Send(2, nil, false), "an empty frame")
	})
}

func TestFramesArriveInOrder(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		nodes := n.startAll(2)
		for i := range 500 {
			require.True(t, nodes[0].Send(2, fmt.Append(nil, i), false))
		}
		for i := range 500 {
			require.Equal(t, fmt.Sprint("N1 ", i), <-nodes[1].received)
		}
	})
}

// tcpListeners listens on a loopback port for each of n members.
func tcpListeners(t testing.TB, n paxos.NodeID) (map[paxos.NodeID]net.Listener, map[paxos.NodeID]string) {
	listeners, addresses := map[paxos.NodeID]net.Listener{}, map[paxos.NodeID]string{}
	for a := range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { l.Close() })
		listeners[a+1], addresses[a+1] = l, l.Addr().String()
	}
	return listeners, addresses
}

// Send writes to a real socket itself until the kernel accepts only part of a frame. The stream's
// goroutine must then write the rest.
func TestPartialDirectWriteKeepsOrder(t *testing.T) {
	listeners, addresses := tcpListeners(t, 2)
	o := Options{Cluster: "test", Self: 1, Members: addresses, Listener: listeners[1], Silence: time.Hour}
	sender := startNode(t, o)
	o.Self, o.Listener = 2, listeners[2]
	receiver := startNode(t, o)
	await.Until(t, "a connection", func() bool { return sender.Connected(2) })
	send := func(frame string) { require.True(t, sender.Send(2, []byte(frame), false)) }
	full := cap(receiver.received)
	for range full {
		send("small")
	}
	await.Until(t, "a blocked receiver", func() bool { return len(receiver.received) == full })
	frame := func(i int) string { return fmt.Sprint(i, strings.Repeat("x", maxDirectWrite-10)) }
	for i := range 300 {
		send(frame(i))
	}
	for range full {
		require.Equal(t, "N1 small", await.Receive(t, "a frame", receiver.received))
	}
	for i := range 300 {
		got := await.Receive(t, "a frame", receiver.received)
		require.True(t, got == "N1 "+frame(i), "frame %d begins with %.20q", i, got)
	}
}

func TestEmptyQueueAcceptsOversizedFrame(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		nodes := n.startAll(2, func(o *Options) { o.MaxQueue = 1 << 20 })
		for _, size := range []int{600 << 10, 600 << 10, 3 << 20, 600 << 10} {
			requireDelivery(t, nodes[0], nodes[1], strings.Repeat("x", size), true)
		}
	})
}

func TestInvalidHandshakesAreRejectedAndLogged(t *testing.T) {
	encode := func(change func(h *hello)) []byte {
		h, b := helloFromN2, &bytes.Buffer{}
		change(&h)
		require.NoError(t, writeMessage(b, h))
		return b.Bytes()
	}
	newNode := func(at string) []byte { return encode(func(h *hello) { h.From, h.At = 3, at }) }
	oldVersion := encode(func(*hello) {})
	binary.BigEndian.PutUint16(oldVersion[len(magic):], 1)
	corrupt := encode(func(*hello) {})
	corrupt[len(corrupt)-1] ^= 1
	for want, sent := range map[string][]byte{
		`cluster name mismatch: got "other", want "test"`: encode(func(h *hello) { h.Cluster = "other" }),
		"configuration mismatch: got 8, want 7":           encode(func(h *hello) { h.Config = 8 }),
		"connection for N2 reached N1":                    encode(func(h *hello) { h.To = 2 }),
		"invalid peer ID: N1":                             encode(func(h *hello) { h.From = 1 }),
		"invalid peer ID: nobody":                         encode(func(h *hello) { h.From = 0 }),
		`N3: address "" is not host:port`:                 newNode(""),
		`N3: "0.0.0.0:0": a non-loopback address`:         newNode("0.0.0.0:0"),
		"N3: peers cannot dial the wildcard address":      newNode("127.0.0.1:0"),
		"N3: address of 304 bytes exceeds the limit":      newNode(strings.Repeat("x", 300) + ":700"),
		"protocol version mismatch: got 1, want 4":        oldVersion,
		"frame checksum mismatch":                         corrupt,
		`invalid handshake "GET / HT"`:                    []byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"),
		`invalid handshake "?"`:                           appendFrame([]byte("mpaxos\x00\x04"), []byte("?")),
		"frame of 4097 bytes exceeds the limit of 4096":   appendFrame([]byte("mpaxos\x00\x04"), make([]byte, 4097)),
		"EOF": nil,
	} {
		withNet(t, func(t *testing.T, n testNet) {
			m := n.start(1, 2)
			c := n.dial(m)
			_, err := c.Write(sent)
			require.NoError(t, err)
			closeWrite(c)
			require.ErrorContains(t, replyError(c), "rejected by peer: "+want)
			require.Contains(t, m.log.String(), want)
			require.Empty(t, m.received)
			require.Len(t, m.Status(), 1, "the dialer must not become a peer")
		})
	}
}

func closeWrite(c net.Conn) { c.(interface{ CloseWrite() error }).CloseWrite() }

func TestInvalidFramesEndTheConnection(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		m := n.start(1, 2, func(o *Options) { o.MaxFrame = 100 })
		frame := appendFrame(nil, []byte("frame"))
		corrupt := bytes.Clone(frame)
		corrupt[frameHeaderSize] ^= 1
		for want, sent := range map[string][]byte{
			"frame of 101 bytes exceeds the limit of 100":        appendFrame(nil, make([]byte, 101)),
			"frame of 4294967295 bytes exceeds the limit of 100": bytes.Repeat([]byte{255}, 1<<20),
			"frame checksum mismatch":                            corrupt,
			"frame truncated after 12 of 13 bytes":               frame[:12],
			"frame truncated after 3 of 8 bytes":                 frame[:3],
		} {
			c := n.handshake(m, helloFromN2)
			_, err := c.Write(append(bytes.Clone(frame), sent...))
			require.NoError(t, err)
			closeWrite(c)
			require.ErrorContains(t, replyError(c), "rejected by peer: "+want)
			require.Equal(t, "N2 frame", <-m.received)
			require.Empty(t, m.received)
			require.Contains(t, m.log.String(), want)
		}
		synctest.Wait()
		assert.False(t, m.Send(2, make([]byte, 101), false))
		assert.Equal(t, "frame of 101 bytes exceeds the limit of 100", m.Status()[0].LastError)
	})
}

func TestBlockedBulkStreamDoesNotDelaySmallFrames(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		small := make(chan string, 1)
		n.fakePeer(func(c net.Conn, h hello) {
			for !h.Bulk {
				frame, err := readFrame(c, nil, 100)
				if err != nil {
					return
				}
				small <- string(frame)
			}
		})
		m := n.start(1, 2, func(o *Options) { o.MaxQueue = 1 << 20 })
		for i := range 10 {
			synctest.Wait()
			require.Equal(t, i < 3, m.Send(2, make([]byte, 300<<10), true), "the queue holds three frames")
			require.True(t, m.Send(2, []byte("heartbeat"), false))
			require.Equal(t, "heartbeat", <-small)
		}
		assert.EqualValues(t, 7, m.Status()[0].Dropped)
	})
}

// N2 completes handshakes and then neither writes nor closes, as if its machine had frozen.
func TestSilentPeerTimesOut(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		var heartbeats atomic.Int32
		n.fakePeer(func(c net.Conn, _ hello) {
			if frame, err := readFrame(c, nil, 100); err == nil && len(frame) == 0 {
				heartbeats.Add(1)
			}
		})
		m := n.start(1, 2)
		c := n.handshake(m, helloFromN2)
		require.NoError(t, replyError(c), "the listener sends heartbeats")
		require.True(t, m.Status()[0].Receiving)
		time.Sleep(20 * defaultSilence)
		assert.False(t, m.Status()[0].Receiving)
		assert.GreaterOrEqual(t, heartbeats.Load(), int32(4), "both streams reconnect")
		assert.Contains(t, m.Status()[0].LastError, "i/o timeout")
	})
}

func TestDialBackoff(t *testing.T) {
	var backoffs []time.Duration
	backoff := time.Duration(0)
	for _, lasted := range []time.Duration{0, 0, 0, 0, 0, 0, 0, 0, 0, maxBackoff, time.Hour, 0} {
		backoff = nextBackoff(backoff, lasted)
		backoffs = append(backoffs, backoff/time.Millisecond)
	}
	require.Equal(t, []time.Duration{20, 40, 80, 160, 320, 640, 1000, 1000, 1000, 1000, 20, 40}, backoffs)
}

func TestReconnectsAtOnceToRestartedPeer(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		one := n.start(1, 2)
		for range 5 {
			synctest.Wait()
			logged := one.log.String()
			settle()
			assert.Equal(t, logged, one.log.String(), "repeated dial errors are not logged")
			two := n.start(2, 2)
			synctest.Wait()
			requireDelivery(t, one, two, "ping", false)
			requireDelivery(t, two, one, "pong", false)
			require.NoError(t, two.Close())
			synctest.Wait()
			requireDisconnected(t, one)
			assert.False(t, one.Send(2, []byte("lost"), false))
		}
		assert.NotEmpty(t, one.Status()[0].LastError)
		assert.EqualValues(t, 5, one.Status()[0].Dropped)
		assert.GreaterOrEqual(t, strings.Count(one.log.String(), "no connection"), 6, "each outage is logged")
	})
}

func TestLearnsAddressOfUnlistedNode(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		old := n.startAll(2)
		assert.False(t, old[0].Send(3, []byte("lost"), false))
		for _, at := range []string{address(3), host(3) + ":0"} {
			three := n.start(3, 3, func(o *Options) { o.Members[3] = at })
			settle()
			for _, m := range old {
				requireDelivery(t, m, three, "ping", false)
				requireDelivery(t, three, m, "pong", true)
				assert.Equal(t, three.Addr().String(), m.Status()[1].At)
			}
			require.NoError(t, three.Close())
			settle()
			for _, m := range old {
				assert.Len(t, m.Status(), 1, "a disconnected non-member is not listed")
			}
		}
	})
}

func TestUnlistedNonMemberIsDialedOnlyWhileConnected(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		nodes := []*node{n.start(1, 1), n.start(2, 2)}
		settle()
		requireDelivery(t, nodes[0], nodes[1], "still connected", false)
		require.NoError(t, nodes[1].Close())
		settle()
		require.Empty(t, nodes[0].Status())
		var dials atomic.Int32
		n.fakePeer(func(net.Conn, hello) { dials.Add(1) })
		time.Sleep(time.Minute)
		require.Zero(t, dials.Load())
		nodes[0].SetMembers(paxos.AddressesOf(1, 2))
		synctest.Wait()
		require.EqualValues(t, 2, dials.Load())
	})
}

func TestBothSidesLogRejection(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		nodes := n.startAll(2, func(o *Options) { o.Config = paxos.ConfigID(o.Self) })
		for i, m := range nodes {
			reason := fmt.Sprintf("configuration mismatch: got %d, want %d", 2-i, i+1)
			assert.Contains(t, m.log.String(), reason)
			assert.Contains(t, nodes[1-i].log.String(), "rejected by peer: "+reason)
		}
		requireDisconnected(t, nodes...)
	})
}

// synctest.Test fails if a goroutine is left.
func TestCloseReleasesEverything(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		nodes := n.startAll(3)
		silent := n.dial(nodes[0])
		synctest.Wait()
		start := time.Now()
		for _, m := range nodes {
			require.NoError(t, m.Close())
			require.NoError(t, m.Close())
			assert.False(t, m.Send(m.options.Self%3+1, []byte("frame"), false))
		}
		assert.Zero(t, time.Since(start), "Close waits for no timeout")
		silent.Close()
		assert.Zero(t, n.OpenConns())
	})
}

func TestReconnectsAfterNetworkForgetsConnections(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		nodes := n.startAll(2)
		n.Forget(host(1))
		time.Sleep(2 * defaultSilence)
		requireDelivery(t, nodes[0], nodes[1], "ping", false)
		requireDelivery(t, nodes[1], nodes[0], "pong", true)
	})
}

func TestLateHandshakeDoesNotReplaceNewerConnection(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		m := n.start(1, 2)
		first := n.dial(m)
		second := n.handshake(m, helloFromN2)
		synctest.Wait()
		require.NoError(t, writeMessage(first, helloFromN2))
		_, err := io.Copy(io.Discard, first)
		require.NoError(t, err, "the listener closes the older connection")
		_, err = second.Write(appendFrame(nil, []byte("frame")))
		require.NoError(t, err)
		require.Equal(t, "N2 frame", <-m.received)
		require.True(t, m.Status()[0].Receiving)
	})
}

func TestReadTimeoutBackoff(t *testing.T) {
	silent := &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}
	unreachable := &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}
	timeout := time.Second
	for _, test := range []struct {
		lasted time.Duration
		err    error
		next   time.Duration
	}{
		{time.Second, silent, 2 * time.Second},
		{time.Second, unreachable, 2 * time.Second},
		{time.Second, errClosedByPeer, 2 * time.Second},
		{3 * time.Second, silent, 4 * time.Second},
		{5 * time.Second, silent, 8 * time.Second},
		{9 * time.Second, silent, maxReadTimeout},
		{11 * time.Second, silent, maxReadTimeout},
		{2 * time.Minute, silent, time.Second},
	} {
		timeout = nextReadTimeout(timeout, time.Second, test.lasted, test.err)
		require.Equal(t, test.next, timeout, test)
	}
	for i, want := range map[interval]time.Duration{0: maxReadTimeout, -1: maxReadTimeout, 1 << 60: maxReadTimeout,
		10: time.Second, 1000: 3 * time.Second} {
		require.Equal(t, want, i.readTimeout(time.Second))
	}
}

// A pausedConn fails its first read as if the process had slept through the deadline.
type pausedConn struct {
	net.Conn
	resumed, expired bool
}

func (c *pausedConn) SetReadDeadline(time.Time) error {
	c.expired = false
	return nil
}

func (c *pausedConn) Read(b []byte) (int, error) {
	if !c.resumed || c.expired {
		c.resumed, c.expired = true, true
		return 0, os.ErrDeadlineExceeded
	}
	return copy(b, "alive"), nil
}

func TestPausedProcessDoesNotTimeOutItsPeer(t *testing.T) {
	n, err := timeoutReader{&pausedConn{}, time.Minute}.Read(make([]byte, 5))
	require.NoError(t, err)
	require.Equal(t, 5, n)
}

// A statusProbe is a log handler that records whether Status could have answered meanwhile. It must
// hold no lock while it sleeps: virtual time stands still if a second caller waits for a mutex.
type statusProbe struct {
	slog.Handler
	transport atomic.Pointer[Transport]
	lines     atomic.Int32
	blocked   atomic.Bool
}

func (s *statusProbe) WithAttrs([]slog.Attr) slog.Handler { return s }

func (s *statusProbe) Handle(context.Context, slog.Record) error {
	if t := s.transport.Load(); t != nil {
		s.lines.Add(1)
		time.Sleep(time.Nanosecond) // Let other goroutines leave their critical sections.
		if p := t.peer(2); p.mu.TryLock() {
			p.mu.Unlock()
		} else {
			s.blocked.Store(true)
		}
	}
	return nil
}

func TestBlockedLogDoesNotBlockStatus(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		probe := &statusProbe{Handler: slog.NewTextHandler(io.Discard, nil)}
		m := n.start(1, 2, func(o *Options) { o.Log = slog.New(probe) })
		settle()
		probe.transport.Store(m.Transport)
		two := n.start(2, 2)
		settle()
		require.NoError(t, two.Close())
		settle()
		require.GreaterOrEqual(t, probe.lines.Load(), int32(2))
		require.False(t, probe.blocked.Load())
	})
}
