package transport

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// This file adapts the connections of a program's own Options.Listener and Options.Dial, so that
// the rest of the package can rely on the behavior of TCP.

// A customConn wraps any connection other than plain TCP. All bytes pass through that connection's
// own Read and Write, since it may encrypt them. The wrapper also keeps a program's tls.Conn from
// being taken for the transport's, and can be a map key even if the connection cannot.
type customConn struct {
	net.Conn
	t         *Transport
	closeOnce sync.Once
	closed    atomic.Bool
}

// adapt wraps a connection unless it is plain TCP. It must be called for each new connection.
func (t *Transport) adapt(c net.Conn) net.Conn {
	if _, ok := c.(*net.TCPConn); ok {
		return c
	}
	return &customConn{Conn: c, t: t}
}

func (c *customConn) Read(b []byte) (int, error) {
	if c.closed.Load() {
		return 0, net.ErrClosed
	}
	n, err := c.Conn.Read(b)
	return n, c.standardError(err)
}

func (c *customConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	return n, c.standardError(err)
}

// standardError replaces a multiplexer's own errors for a closed stream and for a missed deadline.
func (c *customConn) standardError(err error) error {
	switch {
	case err == nil:
	case c.closed.Load() && !errors.Is(err, net.ErrClosed):
		return net.ErrClosed
	case os.IsTimeout(err) && !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, syscall.ETIMEDOUT):
		return os.ErrDeadlineExceeded
	}
	return err
}

// SetDeadline warns of a connection that has no deadlines, such as a channel of SSH.
func (c *customConn) SetDeadline(deadline time.Time) error {
	err := c.Conn.SetDeadline(deadline)
	if err != nil && !c.closed.Load() && !errors.Is(err, net.ErrClosed) && !errors.Is(err, io.ErrClosedPipe) {
		c.t.warn("cannot set a deadline on a connection, so a dead peer may go unnoticed", err)
	}
	return err
}

// Close also ends a pending Read, which a multiplexer's Close may leave waiting for the peer.
func (c *customConn) Close() (err error) {
	c.closed.Store(true)
	c.closeOnce.Do(func() {
		err = c.Conn.Close()
		c.Conn.SetReadDeadline(time.Now())
	})
	return err
}

// closeWithoutWaiting closes c for a caller that holds a lock which the member's event loop needs.
// A tls.Conn or a multiplexer sends a last message when it closes, which can take seconds.
func closeWithoutWaiting(c net.Conn) {
	if custom, ok := c.(*customConn); ok {
		custom.closed.Store(true)
		custom.t.wg.Go(func() { c.Close() })
	} else {
		c.Close()
	}
}
