package httpapi

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func sendGet(t *testing.T, c net.Conn, path string) {
	t.Helper()
	_, err := io.WriteString(c, "GET "+path+" HTTP/1.1\r\nHost: localhost\r\n\r\n")
	require.NoError(t, err)
}

// requireOK reads a response. The server marks a connection idle only after it has sent the
// response, so requireOK also waits for the server to settle.
func requireOK(t *testing.T, c net.Conn) {
	t.Helper()
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	require.NoError(t, err)
	_, err = io.Copy(io.Discard, r.Body)
	require.NoError(t, err)
	require.Equal(t, 200, r.StatusCode)
	synctest.Wait()
}

func isClosed(t *testing.T, c net.Conn) bool {
	require.NoError(t, c.SetReadDeadline(time.Now().Add(time.Nanosecond)))
	defer c.SetReadDeadline(time.Time{})
	_, err := c.Read(make([]byte, 1))
	require.Error(t, err)
	return !os.IsTimeout(err)
}

// Idle connections make room for new ones, oldest first, whether or not they ever sent a request.
func TestACrowdOfIdleClients(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.open(Options{MaxConnections: 4}, newBank()).Addr().String()
		busy := e.dial(url)
		var idle []net.Conn
		for i := range 10 {
			sendGet(t, busy, "/accounts/alice")
			requireOK(t, busy)
			idle = append(idle, e.dial(url))
			if i%2 == 0 {
				sendGet(t, idle[i], "/healthz")
				requireOK(t, idle[i])
			}
			synctest.Sleep(minIdleTime / 2)
			for j, c := range idle {
				require.Equal(t, j <= i-3, isClosed(t, c), "connection %d of %d", j, i)
			}
		}
	})
}

// A gatedMember returns a snapshot for each value that it receives.
type gatedMember struct {
	*fakeMember
	started, finish chan struct{}
}

func newGatedMember() gatedMember {
	return gatedMember{newBank(), make(chan struct{}, 10), make(chan struct{})}
}

func (g gatedMember) Snapshot(ctx context.Context) (string, error) {
	g.started <- struct{}{}
	<-g.finish
	return g.fakeMember.Snapshot(ctx)
}

func TestNewConnectionWaitsWhileAllAreBusy(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newGatedMember()
		url := e.open(Options{MaxConnections: 2}, m).Addr().String()
		var conns []net.Conn
		for i := range 3 {
			conns = append(conns, e.dial(url))
			sendGet(t, conns[i], "/snapshot")
			time.Sleep(2 * minIdleTime)
		}
		require.Len(t, m.started, 2)
		close(m.finish)
		start := time.Now()
		for _, c := range conns {
			requireOK(t, c)
		}
		require.Equal(t, minIdleTime, time.Since(start))
	})
}

// Browsers and connection pools open connections on which they send nothing.
func TestCloseWaitsOnlyForRequests(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newGatedMember()
		s := e.open(Options{}, m)
		silent, busy := e.dial(s.Addr().String()), e.dial(s.Addr().String())
		sendGet(t, busy, "/snapshot")
		synctest.Wait()
		closed := make(chan error, 1)
		go func() { closed <- s.Close(context.Background()) }()
		require.True(t, isClosed(t, silent))
		require.Empty(t, closed)
		close(m.finish)
		requireOK(t, busy)
		require.NoError(t, <-closed)
	})
}

func TestClosedConnectionMakesRoomAtOnce(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.open(Options{MaxConnections: 1}, newBank()).Addr().String()
		start, previous := time.Now(), e.dial(url)
		for range 3 {
			c := e.dial(url)
			sendGet(t, c, "/healthz")
			synctest.Wait()
			previous.Close()
			requireOK(t, c)
			previous = c
		}
		require.Zero(t, time.Since(start))
	})
}

func TestCloseRejectsWaitingConnectionAndAbortsRequestsAtItsDeadline(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		s := e.open(Options{MaxConnections: 1}, memberWithoutQuorum{newBank()})
		busy := e.dial(s.Addr().String())
		sendGet(t, busy, "/snapshot")
		synctest.Wait()
		waiting := e.dial(s.Addr().String())
		synctest.Wait()
		closed := make(chan error, 1)
		go func() { closed <- s.Close(e.within(time.Second)) }()
		require.True(t, isClosed(t, waiting))
		require.False(t, isClosed(t, busy))
		require.ErrorIs(t, <-closed, context.DeadlineExceeded)
		require.True(t, isClosed(t, busy))
		require.NotContains(t, e.log.String(), "level=ERROR")
	})
}

// Once isFull is set, a write to the first connection blocks, as if the client had stopped reading.
type congestedListener struct {
	net.Listener
	first  sync.Once
	isFull atomic.Bool
}

type congestedConn struct {
	net.Conn
	isFull *atomic.Bool
}

func (l *congestedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	l.first.Do(func() { c = congestedConn{c, &l.isFull} })
	return c, err
}

func (c congestedConn) Write(b []byte) (int, error) {
	if c.isFull.Load() {
		time.Sleep(5 * time.Second)
	}
	return c.Conn.Write(b)
}

func TestTLSClientThatHasStoppedReadingDoesNotDelayTheNext(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		ca, l := newCA(t), &congestedListener{Listener: e.listen()}
		files, url := ca.write(ca.Issue("127.0.0.1")), "https://"+l.Addr().String()
		s, err := Open(Options{Listener: l, TLS: files, MaxConnections: 1, Log: discardLog}, newBank())
		require.NoError(t, err)
		defer s.Close(t.Context())
		send(t, e.tlsClient(files, true), url, "GET /healthz").expect(t, 200, "")
		time.Sleep(time.Minute)

		l.isFull.Store(true)
		start := time.Now()
		send(t, e.tlsClient(files, true), url, "GET /healthz").expect(t, 200, "")
		require.Less(t, time.Since(start), time.Second)
		time.Sleep(time.Minute) // The blocked write ends.
	})
}
