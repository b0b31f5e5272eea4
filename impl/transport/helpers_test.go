package transport

import (
	"bytes"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/memnet"
)

// A testNet runs transports on an in-memory network and a virtual clock.
type testNet struct {
	*memnet.Network
	t *testing.T
}

func withNet(t *testing.T, test func(t *testing.T, n testNet)) {
	synctest.Test(t, func(t *testing.T) { test(t, testNet{memnet.New(), t}) })
}

func host(a paxos.NodeID) string    { return fmt.Sprintf("127.0.0.%d", a) }
func address(a paxos.NodeID) string { return host(a) + ":7000" }

// settle lets every pending backoff and heartbeat happen.
func settle() {
	synctest.Sleep(2 * maxBackoff)
}

// A node is a transport under test, with its received frames and its log.
type node struct {
	*Transport
	log      syncBuffer
	received chan string
}

type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.ReplaceAll(s.b.String(), `\"`, `"`)
}

func startNode(t *testing.T, o Options) *node {
	t.Helper()
	m := &node{received: make(chan string, 1000)}
	if o.Log == nil {
		o.Log = slog.New(slog.NewTextHandler(&m.log, nil))
	}
	var err error
	m.Transport, err = Start(o, func(from paxos.NodeID, frame []byte) {
		select {
		case m.received <- fmt.Sprint(from, " ", string(frame)):
		case <-t.Context().Done():
		}
	})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, m.Close()) })
	return m
}

// options returns those of member self in a cluster of the given size.
func (n testNet) options(self, size paxos.NodeID) Options {
	o := Options{Cluster: "test", Config: 7, Self: self, Members: map[paxos.NodeID]string{}, Dial: n.Dialer(host(self))}
	for a := range size {
		o.Members[a+1] = address(a + 1)
	}
	return o
}

func (n testNet) start(self, size paxos.NodeID, changes ...func(*Options)) *node {
	n.t.Helper()
	o := n.options(self, size)
	for _, change := range changes {
		change(&o)
	}
	o.Listener = n.listen(o.Members[self])
	return startNode(n.t, o)
}

func (n testNet) startAll(size paxos.NodeID, changes ...func(*Options)) (nodes []*node) {
	for a := range size {
		nodes = append(nodes, n.start(a+1, size, changes...))
	}
	settle()
	return nodes
}

func (n testNet) listen(address string) net.Listener {
	l, err := n.Listen(address)
	require.NoError(n.t, err)
	n.t.Cleanup(func() { l.Close() })
	return l
}

// dial opens a raw connection to a node.
func (n testNet) dial(to *node) net.Conn {
	c, err := n.Dialer("127.0.0.99")(n.t.Context(), "tcp", to.Addr().String())
	require.NoError(n.t, err)
	n.t.Cleanup(func() { c.Close() })
	return c
}

var helloFromN2 = hello{Cluster: "test", Config: 7, From: 2, To: 1, Interval: 10, Release: oldestRelease,
	claim: claim{Process: 1}}

var acceptance = reply{Interval: 10, Release: oldestRelease, claim: claim{Process: 1}}

// handshake opens a connection on which h is accepted.
func (n testNet) handshake(to *node, h hello) net.Conn {
	c := n.dial(to)
	require.NoError(n.t, writeMessage(c, h))
	require.NoError(n.t, replyError(c))
	return c
}

// fakePeer accepts handshakes as N2 and passes each connection to serve.
func (n testNet) fakePeer(serve func(net.Conn, hello)) {
	l := n.listen(address(2))
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			var h hello
			if readMessage(c, &h) == nil && writeMessage(c, acceptance) == nil {
				go serve(c, h)
			}
		}
	}()
}

func replyError(c net.Conn) error {
	_, err := readReply(c)
	return err
}

// requireDelivery sends one frame over an established connection.
func requireDelivery(t *testing.T, from, to *node, frame string, bulk bool) {
	t.Helper()
	require.True(t, from.Send(to.options.Self, []byte(frame), bulk), "%s", &from.log)
	synctest.Wait()
	require.Len(t, to.received, 1)
	require.True(t, fmt.Sprint(from.options.Self, " ", frame) == <-to.received)
}

func requireDisconnected(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, m := range nodes {
		require.False(t, m.Status()[0].Connected || m.Status()[0].Receiving, "%s", &m.log)
	}
}
