package httpapi

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/testutil/seeded"
	"multipaxos/impl/member"
)

// The limits of docs/reference/http.md.
const (
	documentedBodyLimit = 6<<20 + 4<<10
	documentedBudget    = 24 << 20
	documentedSmallBody = 4 << 10
)

// TestRandomConnections opens more connections and sends larger bodies than a server admits, with
// clients that are slow or hang up, and a member that responds late. It ends with a shutdown. The
// server must enforce each limit, and may delay, refuse or close nothing without such a cause.
func TestRandomConnections(t *testing.T) {
	seeded.Test{First: *firstSeed, Seeds: 40, Short: 6, Situations: []string{
		"connection waits", "eviction", "first request timeout", "idle timeout", "body timeout", "member timeout",
		"overload", "budget met exactly", "small body during overload", "body too large", "graceful shutdown",
		"aborting shutdown",
	}}.Run(t, func(t *testing.T, r *seeded.Run) {
		withEnv(t, func(t *testing.T, e *env) {
			s := &connTest{env: e, Run: r, limit: pick(r, 1, 2, 3, 7, 8, 9), pending: map[string]*pendingRequest{}}
			var err error
			options := Options{Listener: observedListener{e.listen(), s}, MaxConnections: s.limit, Log: discardLog}
			s.server, err = Open(options, &scriptedMember{call: s.memberCall, status: newBank().Status})
			require.NoError(t, err)
			defer s.cleanUp()
			for range 100 {
				s.step()
				s.sleep(time.Millisecond) // No two steps happen at the same time.
			}
			s.shutDown()
		})
	})
}

type connTest struct {
	*env
	*seeded.Run
	limit    int
	server   *Server
	requests int

	mu       sync.Mutex
	conns    []*observedConn // in the order of their dials
	accepted int
	pending  map[string]*pendingRequest // by input
	shutdown time.Time
	abortAt  time.Time
}

// An observedConn is the server's end of a connection, and what has happened on it.
type observedConn struct {
	net.Conn
	s      *connTest
	client net.Conn

	served, closed time.Time // the server's first read, and its close
	idleSince      time.Time
	ended          time.Time // the client has hung up, or a response has announced the close
	used           bool
	judged         bool // the close has been checked
	request        *pendingRequest
}

type pendingRequest struct {
	start    time.Time
	sendBy   time.Time
	size     int
	reserved int
	refusal  int    // the status code that a limit demands
	head     string // the start of the body, which is followed by white space
	unsent   int
	release  chan struct{}
	ctx      context.Context // once the member has been called
	released bool
	code     int
	end      time.Time
}

type observedListener struct {
	net.Listener
	s *connTest
}

func (l observedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	observed := l.s.conns[l.s.accepted]
	observed.Conn = c
	l.s.accepted++
	return observed, nil
}

func (c *observedConn) Read(b []byte) (int, error) {
	c.s.mu.Lock()
	if c.served.IsZero() {
		c.served, c.idleSince = time.Now(), time.Now()
	}
	c.s.mu.Unlock()
	return c.Conn.Read(b)
}

func (c *observedConn) Close() error {
	c.s.mu.Lock()
	if c.closed.IsZero() {
		c.closed = time.Now()
	}
	c.s.mu.Unlock()
	return c.Conn.Close()
}

func (c *observedConn) open() bool { return !c.served.IsZero() && c.closed.IsZero() }

// idleAt must be called before a finished request is removed.
func (c *observedConn) idleAt(t time.Time) bool {
	return c.ended.IsZero() && !c.served.IsZero() && !c.idleSince.After(t) && (c.request == nil || c.request.code != 0)
}

func (c *observedConn) idleTimeout() time.Duration {
	if c.used {
		return 2 * time.Hour
	}
	return 5 * time.Second
}

func (s *connTest) memberCall(ctx context.Context, description string) (string, error) {
	s.mu.Lock()
	r := s.pending[strings.TrimPrefix(description, "Invoke ")]
	r.ctx = ctx
	assert.True(s.t, r.refusal == 0 && r.unsent == 0, "an incomplete or excessive request was executed: %+v", r)
	s.mu.Unlock()
	select {
	case <-r.release:
		return "", nil
	case <-ctx.Done():
		return "", member.ErrUnknown
	}
}

func (s *connTest) dial() {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &observedConn{s: s, client: s.env.dial(s.server.Addr().String())}
	s.conns = append(s.conns, c)
	go func() {
		for r := bufio.NewReader(c.client); ; {
			response, err := http.ReadResponse(r, nil)
			if err != nil {
				return
			}
			s.mu.Lock()
			if c.request != nil {
				c.request.code, c.request.end, c.idleSince = response.StatusCode, time.Now(), time.Now()
			}
			if response.Close {
				assert.True(s.t, response.StatusCode != http.StatusOK || !s.shutdown.IsZero(),
					"a success ends a connection")
				c.ended = time.Now()
			}
			s.mu.Unlock()
			response.Body.Close()
		}
	}()
}

// choose returns a random open connection that satisfies ok, or nil.
func (s *connTest) choose(ok func(*observedConn) bool) *observedConn {
	s.mu.Lock()
	defer s.mu.Unlock()
	conns := slices.DeleteFunc(slices.Clone(s.conns), func(c *observedConn) bool {
		return !c.open() || !c.ended.IsZero() || !ok(c)
	})
	if len(conns) == 0 {
		return nil
	}
	return pick(s, conns...)
}

func (s *connTest) backlog() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns) - s.accepted
}

func (s *connTest) step() {
	idle := s.choose(func(c *observedConn) bool { return c.request == nil })
	busy := s.choose(func(c *observedConn) bool { return c.request != nil })
	switch n := s.IntN(100); {
	case n < 22 && s.backlog() < 3:
		s.dial()
	case n < 68 && idle != nil:
		s.begin(idle, false)
	case n < 71 && idle != nil:
		s.exceedLimit(idle)
	case n < 74 && s.limit > 5:
		s.fillBudget()
	case n < 55: // Without an idle connection, let others wait rather than end the requests.
	case n < 84 && busy != nil:
		s.advance(busy)
	case n < 89:
		if c := pick(s, idle, busy); c != nil {
			s.hangUp(c)
		}
	case n < 98:
		s.sleep(time.Millisecond * pick[time.Duration](s, 300, 1000, 1900, pick[time.Duration](s, 2000, 6000)))
	default:
		s.sleep(2 * time.Hour)
	}
}

func (s *connTest) reserved() (total int) {
	for _, c := range s.conns {
		if c.request != nil {
			total += c.request.reserved
		}
	}
	return total
}

// begin starts a request. A body that is declared and never sent takes its share of the budget at
// no cost.
func (s *connTest) begin(c *observedConn, large bool) {
	s.mu.Lock()
	room := documentedBudget - s.reserved()
	size := pick(s, 100, documentedSmallBody, documentedSmallBody+1, 150_000, documentedBodyLimit)
	if large && room > 200_000 {
		size = min(documentedBodyLimit, room-pick(s, 0, documentedSmallBody+1, 150_000-1, 150_000, 200_000))
	}
	s.requests++
	r := &pendingRequest{start: time.Now(), size: size, unsent: size, release: make(chan struct{}),
		head: fmt.Sprintf(`{"input": "%d"`, s.requests)}
	if r.sendBy = r.start.Add(10 * time.Second); !c.used { // The first request's time includes the wait for it.
		r.sendBy = c.served.Add(10 * time.Second)
	}
	if r.released = s.IntN(3) == 0; r.released {
		close(r.release)
	}
	switch {
	case size <= documentedSmallBody && size > room:
		s.Reach("small body during overload")
	case size > max(room, documentedSmallBody):
		s.Reach("overload")
		r.refusal = http.StatusServiceUnavailable
	case size > documentedSmallBody:
		if r.reserved = size; size == room {
			s.Reach("budget met exactly")
		}
	}
	s.pending[fmt.Sprint(s.requests)], c.request, c.used = r, r, true
	s.mu.Unlock()
	if size < 1<<20 && s.IntN(2) == 0 {
		s.write(c, chunkedStart(size)+s.body(r)+chunkedEnd)
		return
	}
	if s.write(c, fmt.Sprintf("%sContent-Length: %d\r\n\r\n", requestLines, size)); size < 1<<20 && s.IntN(2) == 0 {
		s.advance(c)
	} else if size < 1<<20 && s.IntN(2) == 0 {
		// Without its last byte the body is still valid JSON, but must not be executed.
		s.write(c, r.head+"}"+strings.Repeat(" ", size-len(r.head)-2))
		r.head = ""
	}
}

// requestLines leave little room below the limit of 16 KiB for headers.
var requestLines = "POST /execute HTTP/1.1\r\nHost: localhost\r\nPadding: " + strings.Repeat("x", 15<<10) + "\r\n"

// chunkedStart returns what precedes a body that is sent as one chunk.
func chunkedStart(size int) string {
	return fmt.Sprintf("%sTransfer-Encoding: chunked\r\n\r\n%x\r\n", requestLines, size)
}

const chunkedEnd = "\r\n0\r\n\r\n"

// fillBudget starts requests until little of the budget is left, and then some that may not fit.
func (s *connTest) fillBudget() {
	for range 7 {
		isIdle := func(c *observedConn) bool { return c.request == nil }
		if s.choose(isIdle) == nil && s.backlog() == 0 {
			s.dial()
		}
		s.sleep(time.Millisecond)
		if c := s.choose(isIdle); c != nil {
			s.begin(c, true)
			s.sleep(time.Millisecond)
		}
	}
}

// body returns what remains of a request's body.
func (s *connTest) body(r *pendingRequest) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.unsent = 0; r.head == "" {
		return " "
	}
	return r.head + strings.Repeat(" ", r.size-len(r.head)-1) + "}"
}

// write fails unless the server takes all the data at once, even if it refuses the request.
func (s *connTest) write(c *observedConn, data string) {
	require.NoError(s.t, c.client.SetWriteDeadline(time.Now().Add(time.Millisecond)))
	_, err := io.WriteString(c.client, data)
	require.NoError(s.t, err)
	synctest.Wait()
}

// advance completes a request's body, or lets the member respond.
func (s *connTest) advance(c *observedConn) {
	switch r := c.request; {
	case r.unsent == 0 && !r.released:
		r.released = true
		close(r.release)
	case r.unsent > 0 && (r.size < 1<<20 || s.IntN(30) == 0):
		s.write(c, s.body(r))
	}
}

func (s *connTest) hangUp(c *observedConn) {
	r := c.request
	s.mu.Lock()
	c.ended, c.request = time.Now(), nil
	s.mu.Unlock()
	c.client.Close()
	synctest.Wait()
	require.True(s.t, r == nil || r.ctx == nil || r.ctx.Err() != nil, "the member's call outlives its client")
}

// exceedLimit sends a header or a body that is too large, or the start of a body without a length.
func (s *connTest) exceedLimit(c *observedConn) {
	s.Reach("body too large")
	r := &pendingRequest{size: documentedBodyLimit + 1, head: `{"input": ""`}
	s.mu.Lock()
	c.request = r
	s.mu.Unlock()
	defer s.hangUp(c)
	switch n := s.IntN(12); {
	case n < 2:
		s.write(c, requestLines+"More: "+strings.Repeat("x", 10<<10)+"\r\n\r\n")
		require.Equal(s.t, http.StatusRequestHeaderFieldsTooLarge, r.code)
		return
	case n < 5:
		// A body of unknown size counts as it arrives, at most one read of 64 KiB late.
		const sent = 200_000
		s.write(c, chunkedStart(r.size)+"{"+strings.Repeat(" ", sent-1))
		if reserved := s.reserved(); reserved+sent <= documentedBudget {
			require.InDelta(s.t, reserved+sent-32<<10, s.server.handler.bodyBytes.Load(), 32<<10)
		}
		return
	case n < 7:
		s.write(c, fmt.Sprintf("%sExpect: 100-continue\r\nContent-Length: %d\r\n\r\n", requestLines, r.size))
		s.mu.Lock()
		c.request = nil
		s.mu.Unlock()
		s.sleep(time.Second) // The body will not come, so the server must not wait for it.
	case n < 8:
		s.write(c, chunkedStart(r.size)+s.body(r)+chunkedEnd)
	default:
		s.write(c, fmt.Sprintf("%sContent-Length: %d\r\n\r\n", requestLines, r.size))
		require.NotZero(s.t, r.code, "the server waits for a body that it will refuse")
		s.write(c, s.body(r))
	}
	require.Equal(s.t, http.StatusRequestEntityTooLarge, r.code)
}

// sleep lets time pass, and checks what has happened meanwhile.
func (s *connTest) sleep(d time.Duration) {
	synctest.Sleep(d)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.conns {
		if !c.closed.IsZero() && !c.judged {
			c.judged = true
			require.True(s.t, s.mayClose(c), "the server closed a connection without a cause: %+v, %+v", c, c.request)
		}
	}
	open, waiting, evictable := 0, 0, 0
	for _, c := range s.conns {
		s.verifyRequest(c)
		switch {
		case c.open():
			open++
			if idle := time.Since(c.idleSince); !c.ended.IsZero() {
				// http.Server waits this long for a client to read a response.
				require.Less(s.t, time.Since(c.ended), 500*time.Millisecond, "the server keeps a finished connection")
			} else if c.request == nil {
				require.Less(s.t, idle, c.idleTimeout())
				require.Zero(s.t, s.shutdown, "an idle connection delays the shutdown")
				evictable += int(boolValue(idle >= 2*time.Second))
			}
		case c.closed.IsZero() && s.shutdown.IsZero():
			s.Reach("connection waits")
			waiting++
		}
	}
	require.LessOrEqual(s.t, open, s.limit)
	require.True(s.t, waiting == 0 || open == s.limit && evictable == 0,
		"a connection waits, while %d of %d are open and %d could be evicted", open, s.limit, evictable)
	require.EqualValues(s.t, s.reserved(), s.server.handler.bodyBytes.Load(), "bytes of the bodies in flight")
	if s.IntN(100) == 0 {
		families, err := s.server.handler.metrics.registry.Gather()
		require.NoError(s.t, err)
		for _, f := range families {
			if f.GetName() == "multipaxos_request_body_bytes" {
				require.EqualValues(s.t, s.reserved(), f.GetMetric()[0].GetGauge().GetValue())
			}
		}
	}
}

func (s *connTest) mayClose(c *observedConn) bool {
	at, r := c.closed, c.request
	switch {
	case !c.ended.IsZero():
		return true
	case !s.shutdown.IsZero() && (c.served.IsZero() || c.idleAt(at) || !at.Before(s.abortAt)):
		return true
	case r != nil && r.unsent > 0:
		return at.Equal(r.sendBy)
	case !c.idleAt(at):
		return false
	case at.Sub(c.idleSince) == c.idleTimeout():
		s.Reach(map[bool]string{false: "first request timeout", true: "idle timeout"}[c.used])
		return true
	}
	s.Reach("eviction")
	served := 0
	for _, other := range s.conns {
		if !other.served.IsZero() && !other.served.After(at) && (other.closed.IsZero() || !other.closed.Before(at)) {
			served++
			if other.idleAt(at) && !other.closed.Equal(at) && other.idleSince.Before(c.idleSince) {
				return false
			}
		}
	}
	return at.Sub(c.idleSince) >= 2*time.Second && served > s.limit
}

// verifyRequest checks that a request has a response exactly if one is due, and then removes it.
func (s *connTest) verifyRequest(c *observedConn) {
	r, want := c.request, 0
	if r == nil {
		return
	}
	deadline := r.start.Add(10 * time.Second)
	if r.unsent > 0 {
		deadline = r.sendBy
	}
	switch timedOut := !time.Now().Before(deadline); {
	case r.code == 0 && !c.closed.IsZero(): // mayClose has checked this.
		c.request = nil
		return
	case r.unsent > 0 && timedOut:
		s.Reach("body timeout")
		want = http.StatusServiceUnavailable
	case r.unsent > 0:
	case r.refusal != 0:
		want = r.refusal
	case r.released:
		want = http.StatusOK
	case timedOut:
		s.Reach("member timeout")
		want = http.StatusGatewayTimeout
	default:
		require.NotNil(s.t, r.ctx, "the member was not called: %+v", r)
	}
	require.Equal(s.t, want, r.code, "%+v", r)
	if r.code != 0 {
		require.True(s.t, r.released || r.unsent == 0 && r.refusal != 0 || r.end.Equal(deadline),
			"the request timed out after %v", r.end.Sub(r.start))
		c.request = nil
	}
}

// shutDown checks that Close waits for the requests in flight and for nothing else, until its
// deadline.
func (s *connTest) shutDown() {
	s.mu.Lock()
	s.shutdown, s.abortAt = time.Now(), time.Now().Add(3*time.Second)
	s.mu.Unlock()
	ctx, cancel := context.WithDeadline(s.t.Context(), s.abortAt)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- s.server.Close(ctx) }()
	busy := func(c *observedConn) bool { return c.request != nil }
	for range s.IntN(20) {
		s.sleep(50 * time.Millisecond)
		if c := s.choose(busy); c != nil {
			require.Empty(s.t, result, "Close has returned during a request")
			pick(s, s.advance, s.advance, s.hangUp)(c)
		}
	}
	s.sleep(time.Millisecond)
	graceful := s.choose(busy) == nil
	if s.sleep(time.Second); graceful { // http.Server polls for idleness.
		s.Reach("graceful shutdown")
		require.Len(s.t, result, 1, "Close waits without a request in flight")
		require.NoError(s.t, <-result)
	} else if s.sleep(time.Until(s.abortAt) - time.Millisecond); s.choose(busy) != nil {
		s.Reach("aborting shutdown")
		s.sleep(time.Millisecond)
		require.Len(s.t, result, 1, "Close outlasts its context")
		require.ErrorIs(s.t, <-result, context.DeadlineExceeded)
	}
	s.sleep(time.Second)
	for _, c := range s.conns[:s.accepted] {
		require.NotZero(s.t, c.closed, "a connection remains after Close")
	}
}

func (s *connTest) cleanUp() {
	for _, c := range s.conns {
		c.client.Close()
	}
	assert.NoError(s.t, s.server.Close(context.Background()))
}
