package transport

import (
	"crypto/tls"
	"net"
	"sync"
)

// This file lets Transport.Send write to a TLS connection without blocking.
//
// Send writes a small frame straight to the socket if it can, which saves waking a goroutine. A
// tls.Conn does not allow that: its Write may block, and a Write that times out ruins the
// connection. So after the handshake, the tls.Conn of a dialed connection encrypts into memory, and
// the send queue writes the resulting TLS records to the socket itself.
//
// Gain: a seventh of the throughput of writes with 1 client, and a fifth of that of reads.

// A recordConn is the connection below a dialer's tls.Conn. It passes writes on during the
// handshake, and keeps them in records once collects is set.
type recordConn struct {
	net.Conn
	collects bool // set before the connection has a second goroutine

	mu      sync.Mutex // a read of the tls.Conn may write too, for example an alert
	records []byte
}

func newTLSClient(c net.Conn, config *tls.Config) *tls.Conn {
	return tls.Client(&recordConn{Conn: c}, config)
}

func (c *recordConn) Write(b []byte) (int, error) {
	if !c.collects {
		return c.Conn.Write(b)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.records = append(c.records, b...)
	return len(b), nil
}

// takeRecords returns what has been collected. It reuses the memory of its previous result.
func (c *recordConn) takeRecords(previous []byte) (records []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	records, c.records = c.records, previous[:0]
	return records
}

// An encrypter turns frames into the bytes for a socket, without blocking. Only one goroutine may
// use it at a time, and each result must reach the socket whole and in order. The zero value is for
// a connection without TLS.
type encrypter struct {
	conn    *tls.Conn
	records []byte
}

// newEncrypter takes over the writes of a dialed connection, and returns its socket. A tls.Conn
// here is from newTLSClient, because a program's own is inside a customConn.
func newEncrypter(c net.Conn) (e encrypter, raw net.Conn) {
	secure, ok := c.(*tls.Conn)
	if !ok {
		return encrypter{}, c
	}
	below := secure.NetConn().(*recordConn)
	below.collects = true
	return encrypter{conn: secure}, below.Conn
}

// encrypt returns bytes that are valid until the next call. An error is permanent.
func (e *encrypter) encrypt(b []byte) ([]byte, error) {
	if e.conn == nil {
		return b, nil
	}
	_, err := e.conn.Write(b)
	e.records = e.conn.NetConn().(*recordConn).takeRecords(e.records)
	return e.records, err
}
