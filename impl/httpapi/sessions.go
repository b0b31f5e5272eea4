package httpapi

import (
	"sync"
	"time"
)

// This file keeps a Client's sessions. A session makes retries safe: its commands are numbered, and
// the cluster executes each number at most once. Opening a session costs a command of its own, so
// the Client reuses them.

const (
	// maxSessions limits the commands that a Client has in flight. The cluster keeps only
	// batch.MaxSessions, so a client without a limit could evict those of all others.
	maxSessions = 256
	// spareSessionAge is how long a Client keeps the sessions that only a burst of calls has needed.
	// The cluster evicts unused sessions, and a command in an evicted one has an unknown outcome.
	spareSessionAge = time.Minute
)

// A session carries one command at a time, because once the cluster has executed a command, it no
// longer executes the session's earlier ones.
type session struct {
	id       uint64 // 0 until the session is opened
	seq      uint64 // the sequence number of the last command
	released time.Time
}

// A sessionPool lends each call of Client.Execute a session.
type sessionPool struct {
	mu   sync.Mutex
	idle []*session // in the order of their release
}

// acquire returns the most recently used idle session, or one that is yet to be opened.
func (p *sessionPool) acquire() *session {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return new(session)
	}
	last := len(p.idle) - 1
	s := p.idle[last]
	p.idle = p.idle[:last]
	for len(p.idle) > 0 && time.Since(p.idle[0].released) > spareSessionAge {
		p.idle = p.idle[1:]
	}
	return s
}

// release returns a session to the pool.
func (p *sessionPool) release(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.id != 0 {
		s.released = time.Now()
		p.idle = append(p.idle, s)
	}
}

// expire discards a session that the cluster has forgotten. It also discards the idle ones, which
// have probably met the same fate, and would each fail a command.
func (p *sessionPool) expire(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.id, p.idle = 0, nil
}
