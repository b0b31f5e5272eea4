// Package memnet is an in-memory TCP-like network for tests. All of its waits are durable in the
// sense of testing/synctest, so servers and clients that use it run on a virtual clock.
//
// Addresses are IP:port. Faults apply to hosts, which are the IP part of an address.
package memnet

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

// A Network connects listeners and dialers. Its methods are safe for concurrent use.
type Network struct {
	mu        sync.Mutex
	listeners map[netip.AddrPort]*listener
	conns     map[*conn]struct{}
	blocked   map[link]bool
	latency   time.Duration
	lastPort  uint16
}

// A link is one direction between two hosts.
type link struct{ from, to netip.Addr }

// New returns a network without latency or faults.
func New() *Network {
	return &Network{listeners: map[netip.AddrPort]*listener{}, conns: map[*conn]struct{}{}, blocked: map[link]bool{}}
}

// Listen listens on an address. Port 0 picks an unused port.
func (n *Network) Listen(address string) (net.Listener, error) {
	addr, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if addr.Port() == 0 {
		addr = n.ephemeral(addr.Addr())
	}
	if n.listeners[addr] != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: syscall.EADDRINUSE}
	}
	l := &listener{network: n, addr: addr}
	l.changed.L = &n.mu
	n.listeners[addr] = l
	return l, nil
}

func (n *Network) ephemeral(host netip.Addr) netip.AddrPort {
	n.lastPort++
	return netip.AddrPortFrom(host, 1<<15|n.lastPort)
}

// Dialer returns a function that opens connections from host. Across a blocked link, the function
// waits until ctx is done.
func (n *Network) Dialer(host string) func(ctx context.Context, network, address string) (net.Conn, error) {
	from := netip.MustParseAddr(host)
	return func(ctx context.Context, _, address string) (net.Conn, error) {
		to, err := netip.ParseAddrPort(address)
		if err != nil {
			return nil, err
		}
		c, blocked := n.connect(from, to)
		switch {
		case blocked:
			<-ctx.Done()
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
		case c == nil:
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
		}
		return c, nil
	}
}

// HTTPTransport returns an HTTP transport that dials from host.
func (n *Network) HTTPTransport(host string) *http.Transport {
	dial := n.Dialer(host)
	return &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		// http.Transport lets a dial outlive its request, so the dial needs its own timeout.
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
		defer cancel()
		return dial(ctx, network, address)
	}}
}

func (n *Network) connect(from netip.Addr, to netip.AddrPort) (client *conn, blocked bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.blocked[link{from, to.Addr()}] || n.blocked[link{to.Addr(), from}] {
		return nil, true
	}
	l := n.listeners[to]
	if l == nil {
		return nil, false
	}
	client, server := n.newConn(n.ephemeral(from)), n.newConn(to)
	client.peer, server.peer = server, client
	l.backlog = append(l.backlog, server)
	l.changed.Signal()
	return client, false
}

// SetLatency sets the one-way delay of all data written from now on.
func (n *Network) SetLatency(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.latency = d
}

// Block holds back all data from one host to another until Heal is called.
func (n *Network) Block(from, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked[link{netip.MustParseAddr(from), netip.MustParseAddr(to)}] = true
}

// Heal unblocks all links. As with TCP, the data that was held back then arrives.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.blocked)
	for c := range n.conns {
		c.changed.Broadcast()
	}
}

// Reset breaks all connections of a host. Data in flight is lost, and both ends get an error.
func (n *Network) Reset(host string) {
	n.forEach(host, (*conn).reset)
}

// Forget silently drops all data on the existing connections of a host, as a NAT does after it has
// lost its state. New connections work.
func (n *Network) Forget(host string) {
	n.forEach(host, func(c *conn) { c.forgotten = true })
}

// forEach calls f for both ends of every connection of a host.
func (n *Network) forEach(host string, f func(*conn)) {
	addr := netip.MustParseAddr(host)
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.addr.Addr() == addr || c.peer.addr.Addr() == addr {
			f(c)
		}
	}
}

// OpenConns returns the number of connection ends that have not been closed.
func (n *Network) OpenConns() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.conns)
}

type listener struct {
	network *Network
	addr    netip.AddrPort
	changed sync.Cond
	backlog []*conn
	closed  bool
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }

func (l *listener) Accept() (net.Conn, error) {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	for len(l.backlog) == 0 && !l.closed {
		l.changed.Wait()
	}
	if l.closed {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Err: net.ErrClosed}
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if l.closed {
		return &net.OpError{Op: "close", Net: "tcp", Err: net.ErrClosed}
	}
	l.closed = true
	delete(l.network.listeners, l.addr)
	for _, c := range l.backlog {
		c.peer.reset()
		delete(l.network.conns, c)
	}
	l.changed.Broadcast()
	return nil
}
