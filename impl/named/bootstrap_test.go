package named

import (
	"context"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
)

// bootstrap identifies a host that has both Options.Bootstrap and a join URL.
func (w *world) bootstrap(ctx context.Context, h *host, transport http.RoundTripper) (identity, error) {
	o := w.options(h)
	o.Bootstrap = true
	client := &http.Client{Transport: transport}
	return identify(ctx, o, Config{Name: h.name, JoinURL: "http://127.0.0.1/join", Client: client})
}

func respondWith(code int, text string) roundTripper {
	return func(string) (*http.Response, error) {
		return &http.Response{StatusCode: code, Body: io.NopCloser(strings.NewReader(text))}, nil
	}
}

// A hungServer accepts a request, and never responds.
type hungServer struct{}

func (hungServer) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestBootstrapBesideTheClusterIsRefused(t *testing.T) {
	inWorld(t, 0, map[string]int{}, func(w *world) {
		h, survivor := w.newHost(), w.hosts[1]
		_, err := w.bootstrap(w.ctx(), h, roundTripper(survivor.serve))
		require.ErrorIs(w.t, err, member.ErrClusterExists)
		names, err := survivor.node.Load().Names(w.ctx())
		require.NoError(w.t, err)
		require.Equal(w.t, w.owners, names, "the question must reserve no ID")
		w.join(h) // The refusal has left nothing in the directory.

		for _, other := range w.hosts {
			if other != survivor {
				other.stop()
			}
		}
		_, err = w.bootstrap(w.ctx(), w.newHost(), roundTripper(survivor.serve))
		require.ErrorIs(w.t, err, member.ErrClusterExists, "without a majority")
	})
}

func TestBootstrapNoticesAMemberThatStartsLate(t *testing.T) {
	inWorld(t, 0, map[string]int{}, func(w *world) {
		start := time.Now()
		_, err := w.bootstrap(w.ctx(), w.newHost(), roundTripper(func(body string) (*http.Response, error) {
			if time.Since(start) < probeTimeout*9/10 {
				return nil, syscall.ECONNREFUSED
			}
			return w.hosts[1].serve(body)
		}))
		require.ErrorIs(w.t, err, member.ErrClusterExists)
	})
}

func TestRestoreIntoAUsedDirectoryFails(t *testing.T) {
	inWorld(t, 0, map[string]int{}, func(w *world) {
		var backup strings.Builder
		require.NoError(w.t, w.hosts[0].node.Load().Backup(w.ctx(), &backup))
		for _, h := range w.hosts[:2] { // the creator, and a node that has joined
			h.stop()
			o := w.options(h)
			o.Bootstrap, o.Restore, o.Transport.Dial = true, backup.String(), w.network.Dialer(h.ip)
			var err error
			o.Transport.Listener, err = w.network.Listen(h.ip + ":2")
			require.NoError(w.t, err)
			n, err := Start(w.ctx(), o, Config{Name: h.name, Address: h.ip + ":2"})
			if o.Transport.Listener.Close(); err == nil {
				n.Close()
			}
			require.ErrorIs(w.t, err, member.ErrClusterExists, h.name)
			w.restart(h)
		}
	})
}

func TestBootstrapAsksUntilTheDirectoryHasALog(t *testing.T) {
	inEmptyWorld(t, 0, map[string]int{}, func(w *world) {
		released := respondWith(http.StatusConflict, "this is the cluster test, not (probe)\n") // as in ab68976c
		h := w.newHost()
		_, err := w.bootstrap(w.ctx(), h, respondWith(http.StatusServiceUnavailable, "no backend"))
		require.NoError(w.t, err)
		_, err = w.bootstrap(w.ctx(), h, released)
		require.ErrorIs(w.t, err, member.ErrClusterExists)

		w.join(h)
		h.stop()
		_, err = w.bootstrap(w.ctx(), h, released)
		require.NoError(w.t, err, "a restart with the same options")
	})
}

func TestBootstrapProceedsUnlessAMemberAnswers(t *testing.T) {
	inEmptyWorld(t, 0, map[string]int{}, func(w *world) {
		for name, transport := range map[string]http.RoundTripper{
			"no listener":     roundTripper(func(string) (*http.Response, error) { return nil, syscall.ECONNREFUSED }),
			"no backend":      respondWith(http.StatusServiceUnavailable, "no backend"),
			"another cluster": respondWith(http.StatusConflict, "this is the cluster test-2, not (probe)\n"),
			"no response":     hungServer{},
		} {
			start := time.Now()
			id, err := w.bootstrap(w.ctx(), w.newHost(), transport)
			require.NoError(w.t, err, name)
			require.True(w.t, id.Creator, name)
			require.LessOrEqual(w.t, time.Since(start), probeTimeout, name)
		}

		ctx, cancel := context.WithTimeout(w.ctx(), time.Second)
		defer cancel()
		_, err := w.bootstrap(ctx, w.newHost(), hungServer{})
		require.ErrorIs(w.t, err, context.DeadlineExceeded)
	})
}
