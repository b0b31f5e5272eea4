package door

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/await"
	"multipaxos/internal/memnet"
)

// visit opens a connection, and waits for the answer to a request on it unless the path is empty.
func visit(t *testing.T, d *Door, path string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", d.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	require.NoError(t, c.SetDeadline(time.Now().Add(30*time.Second)))
	if path != "" {
		again(t, c, path)
	}
	return c
}

func again(t *testing.T, c net.Conn, path string) {
	t.Helper()
	_, err := io.WriteString(c, "GET "+path+" HTTP/1.1\r\nHost: localhost\r\n\r\n")
	require.NoError(t, err)
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	require.NoError(t, err)
	_, err = io.Copy(io.Discard, r.Body)
	require.NoError(t, err)
	assert.Equal(t, 200, r.StatusCode)
}

// ended waits until the door has closed a connection.
func ended(t *testing.T, c net.Conn) {
	t.Helper()
	_, err := c.Read(make([]byte, 1))
	require.Error(t, err)
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded, "it is still open")
}

// TestACrowdOfIdleClients checks that idle connections, with or without an earlier request, make
// room for new ones.
func TestACrowdOfIdleClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		l, err := network.Listen("127.0.0.1:0")
		require.NoError(t, err)
		open(t, Options{MaxConnections: 4, Listener: l}, newFake())
		// The server marks a connection idle only after the client has its response, so each step
		// waits until the server has settled.
		visit := func(path string) net.Conn {
			c, err := network.Dialer("127.0.0.1")(t.Context(), "tcp", l.Addr().String())
			require.NoError(t, err)
			if path != "" {
				again(t, c, path)
			}
			time.Sleep(courtesy)
			synctest.Wait()
			return c
		}
		works := visit("/healthz")
		var idle []net.Conn
		for i := range 20 {
			idle = append(idle, visit([]string{"/healthz", ""}[i%2]))
			again(t, works, "/accounts/alice")
			synctest.Wait()
		}
		for _, c := range idle[:len(idle)-3] {
			require.NoError(t, c.SetReadDeadline(time.Now().Add(time.Millisecond)))
			ended(t, c)
		}
	})
}

// slow is a member that sends its state when the test allows it.
type slow struct {
	*fake
	asked, proceed chan struct{}
}

func (s *slow) Snapshot(ctx context.Context) (string, error) {
	s.asked <- struct{}{}
	<-s.proceed
	return s.fake.Snapshot(ctx)
}

// TestACrowdOfBusyClients has one client above the limit. That client waits, and the door closes no
// busy connection.
func TestACrowdOfBusyClients(t *testing.T) {
	m := &slow{newFake(), make(chan struct{}), make(chan struct{})}
	d := open(t, Options{MaxConnections: 2}, m)
	answered := make(chan struct{}, 3)
	come := func() {
		visit(t, d, "/snapshot")
		answered <- struct{}{}
	}
	go come()
	await.Next(t, "a question to the member", m.asked)
	go come()
	await.Next(t, "a question to the member", m.asked)
	go come()
	await.Give(t, "the word to go on", m.proceed, struct{}{})
	await.Next(t, "an answer", answered)
	await.Next(t, "a question to the member", m.asked)
	close(m.proceed)
	await.Next(t, "an answer", answered)
	await.Next(t, "an answer", answered)
}

// TestADoorThatClosesWaitsForRequestsOnly has a client that sent no request: browsers and
// connection pools open such connections.
func TestADoorThatClosesWaitsForRequestsOnly(t *testing.T) {
	m := &slow{newFake(), make(chan struct{}), make(chan struct{})}
	d, err := Open(Options{Address: "127.0.0.1:0", Log: quiet()}, m)
	require.NoError(t, err)
	silent, answered := visit(t, d, ""), make(chan struct{})
	go func() {
		visit(t, d, "/snapshot")
		close(answered)
	}()
	await.Next(t, "a question to the member", m.asked)
	closed := make(chan error)
	go func() { closed <- d.Close(context.Background()) }()
	ended(t, silent)
	close(m.proceed)
	await.Next(t, "an answer", answered)
	require.NoError(t, await.Next(t, "Close to return", closed))
}
