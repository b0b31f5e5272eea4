package httpapi

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	// maxSessions limits the commands that a Client has in flight. The cluster keeps only
	// batch.MaxSessions, so a client without a limit could evict those of all others.
	maxSessions = 256
	// spareSessionAge is how long a Client keeps the sessions that only a burst of calls has needed.
	// The cluster evicts unused sessions, and a command in an evicted one has an unknown outcome.
	spareSessionAge = time.Minute
)

// A session carries one command at a time, because a later command withdraws the earlier ones.
type session struct {
	id       uint64 // 0 until the session is opened
	seq      uint64 // the sequence number of the last command
	released time.Time
}

// A sessionPool lends each call of Client.Execute a session.
type sessionPool struct {
	calls callLimiter

	mu   sync.Mutex
	idle []*session // in the order of their release
}

func newSessionPool() *sessionPool { return &sessionPool{calls: callLimiter{free: maxSessions}} }

// acquire returns the most recently used idle session, or one that is yet to be opened.
func (p *sessionPool) acquire(ctx context.Context) (*session, error) {
	if !p.calls.enter(ctx) {
		waiting := fmt.Errorf("the client already has %d commands in flight", maxSessions)
		return nil, &clientError{last: waiting, ctxErr: ctx.Err()}
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return new(session), nil
	}
	last := len(p.idle) - 1
	s := p.idle[last]
	p.idle = p.idle[:last]
	for len(p.idle) > 0 && time.Since(p.idle[0].released) > spareSessionAge {
		p.idle = p.idle[1:]
	}
	return s, nil
}

// release returns a session to the pool.
func (p *sessionPool) release(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.id != 0 {
		s.released = time.Now()
		p.idle = append(p.idle, s)
	}
	p.calls.leave()
}

// expire discards a session that the cluster has forgotten. It also discards the idle ones, which
// have probably met the same fate, and would each fail a command.
func (p *sessionPool) expire(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.id, p.idle = 0, nil
}
