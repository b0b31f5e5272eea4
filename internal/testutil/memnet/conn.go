package memnet

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// window is the number of unread bytes at which a writer blocks.
const window = 256 << 10

// A conn is one end of a connection. The network's mutex guards all fields.
type conn struct {
	network *Network
	addr    netip.AddrPort
	peer    *conn
	changed sync.Cond

	inbound  []segment
	buffered int // bytes in inbound

	readDeadline, writeDeadline time.Time
	closed, writeClosed         bool
	wasReset, forgotten         bool
}

// A segment is the data of one write. Nil data marks the end of the stream.
type segment struct {
	data    []byte
	arrival time.Time
}

func (n *Network) newConn(addr netip.AddrPort) *conn {
	c := &conn{network: n, addr: addr}
	c.changed.L = &n.mu
	n.conns[c] = struct{}{}
	return c
}

func (c *conn) Read(b []byte) (int, error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	for {
		if err := c.check("read", c.readDeadline); err != nil {
			return 0, err
		}
		if len(c.inbound) == 0 || c.forgotten || c.network.blocked[link{c.peer.addr.Addr(), c.addr.Addr()}] {
			c.wait(c.readDeadline)
			continue
		}
		next := &c.inbound[0]
		if next.arrival.After(time.Now()) {
			c.wait(c.readDeadline, next.arrival)
			continue
		}
		if next.data == nil {
			return 0, io.EOF
		}
		n := copy(b, next.data)
		if next.data = next.data[n:]; len(next.data) == 0 {
			c.inbound = c.inbound[1:]
		}
		c.buffered -= n
		c.peer.changed.Broadcast()
		return n, nil
	}
}

func (c *conn) Write(b []byte) (written int, err error) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	for written < len(b) {
		if err := c.check("write", c.writeDeadline); err != nil {
			return written, err
		}
		n := min(len(b)-written, window-c.peer.buffered)
		switch {
		case c.writeClosed, n == 0 && c.peer.closed && !c.forgotten:
			return written, &net.OpError{Op: "write", Net: "tcp", Err: syscall.EPIPE}
		case n == 0:
			c.wait(c.writeDeadline)
		default:
			c.send(bytes.Clone(b[written : written+n]))
			written += n
		}
	}
	return written, nil
}

func (c *conn) send(data []byte) {
	c.peer.inbound = append(c.peer.inbound, segment{data, time.Now().Add(c.network.latency)})
	c.peer.buffered += len(data)
	c.peer.changed.Broadcast()
}

// check returns the error, if any, that fails an operation with the given deadline.
func (c *conn) check(op string, deadline time.Time) error {
	var err error
	switch {
	case c.closed:
		err = net.ErrClosed
	case c.wasReset:
		err = syscall.ECONNRESET
	case !deadline.IsZero() && !deadline.After(time.Now()):
		err = os.ErrDeadlineExceeded
	default:
		return nil
	}
	return &net.OpError{Op: op, Net: "tcp", Err: err}
}

// wait blocks until the connection changes or one of the nonzero times is reached.
func (c *conn) wait(until ...time.Time) {
	for _, t := range until {
		if !t.IsZero() {
			defer time.AfterFunc(time.Until(t), func() { c.update(func() {}) }).Stop()
		}
	}
	c.changed.Wait()
}

// update applies a change and wakes blocked reads and writes.
func (c *conn) update(change func()) {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	change()
	c.changed.Broadcast()
}

func (c *conn) reset() {
	c.wasReset, c.inbound = true, nil
	c.changed.Broadcast()
}

// CloseWrite ends the stream to the peer, like the method of net.TCPConn.
func (c *conn) CloseWrite() error {
	c.update(func() {
		if !c.writeClosed {
			c.writeClosed = true
			c.send(nil)
		}
	})
	return nil
}

func (c *conn) Close() error {
	c.update(func() {
		c.closed = true
		delete(c.network.conns, c)
	})
	return c.CloseWrite()
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.addr) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.peer.addr) }

func (c *conn) SetDeadline(t time.Time) error {
	c.update(func() { c.readDeadline, c.writeDeadline = t, t })
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.update(func() { c.readDeadline = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.update(func() { c.writeDeadline = t })
	return nil
}
