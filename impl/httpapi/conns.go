package httpapi

import (
	"container/list"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"time"
)

// minIdleTime is how long a connection may stay idle before it can be evicted.
const minIdleTime = 2 * time.Second

// A connLimiter bounds the number of connections, each of which costs a file descriptor. To admit a
// new connection, it evicts the one that has been idle longest. If none can be evicted yet, the new
// connection waits.
type connLimiter struct {
	limit int

	mu      sync.Mutex
	changed sync.Cond
	conns   map[net.Conn]*list.Element // the element in idle, or nil during a request
	idle    list.List                  // holds idleConn, oldest first
	closed  bool
}

type idleConn struct {
	net.Conn
	since time.Time
}

func newConnLimiter(limit int) *connLimiter {
	l := &connLimiter{limit: limit, conns: map[net.Conn]*list.Element{}}
	l.changed.L = &l.mu
	return l
}

// track is the server's ConnState hook. Blocking on a new connection pauses the accept loop.
func (l *connLimiter) track(conn net.Conn, state http.ConnState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	element, tracked := l.conns[conn]
	if element != nil {
		l.idle.Remove(element)
	}
	switch {
	case state == http.StateNew:
		l.waitForRoom()
		l.conns[conn] = l.idle.PushBack(idleConn{conn, time.Now()})
		if l.closed {
			l.evictOldest()
		}
	case !tracked: // It was evicted.
	case state == http.StateActive:
		l.conns[conn] = nil
	case state == http.StateIdle:
		l.conns[conn] = l.idle.PushBack(idleConn{conn, time.Now()})
		l.changed.Signal()
	default:
		delete(l.conns, conn)
		l.changed.Signal()
	}
}

func (l *connLimiter) waitForRoom() {
	for len(l.conns) >= l.limit && !l.closed {
		oldest := l.idle.Front()
		if oldest == nil {
			l.changed.Wait()
			continue
		}
		remaining := minIdleTime - time.Since(oldest.Value.(idleConn).since)
		if remaining <= 0 {
			l.evictOldest()
			continue
		}
		timer := time.AfterFunc(remaining, func() {
			l.mu.Lock() // Without the lock, the signal could precede the wait and be lost.
			defer l.mu.Unlock()
			l.changed.Signal()
		})
		l.changed.Wait()
		timer.Stop()
	}
}

func (l *connLimiter) evictOldest() {
	conn := l.idle.Remove(l.idle.Front()).(idleConn).Conn
	delete(l.conns, conn)
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn() // Sending the TLS close alert can block for seconds.
	}
	conn.Close()
}

// shutdown closes all idle and future connections. http.Server alone would wait five seconds for
// the first request on a new connection.
func (l *connLimiter) shutdown() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for l.idle.Len() > 0 {
		l.evictOldest()
	}
	l.changed.Signal()
}
