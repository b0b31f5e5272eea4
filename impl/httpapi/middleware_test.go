package httpapi

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A program's middleware may hide any optional method of a ResponseWriter.
type (
	flushingWriter struct{ http.ResponseWriter }
	duplexWriter   struct{ http.ResponseWriter }
)

func (w flushingWriter) Flush() { w.ResponseWriter.(http.Flusher).Flush() }

func (w duplexWriter) EnableFullDuplex() error {
	return http.NewResponseController(w.ResponseWriter).EnableFullDuplex()
}

func TestHandlerBehindMiddlewareDoesNotWaitForABodyThatItRejects(t *testing.T) {
	for name, wrap := range map[string]func(http.ResponseWriter) http.ResponseWriter{
		"no full duplex": func(w http.ResponseWriter) http.ResponseWriter { return flushingWriter{w} },
		"no flush":       func(w http.ResponseWriter) http.ResponseWriter { return duplexWriter{w} },
	} {
		withEnv(t, func(t *testing.T, e *env) {
			h := Handler(newBank(), discardLog)
			c := e.dial(e.serveFunc(func(w http.ResponseWriter, r *http.Request) { h.ServeHTTP(wrap(w), r) }))
			require.NoError(t, c.SetDeadline(time.Now().Add(5*time.Second)))
			fmt.Fprintf(c, "POST /execute HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n", 1<<30)
			response, err := io.ReadAll(c)
			assert.NoError(t, err, name)
			assert.Contains(t, string(response), "HTTP/1.1 413", name)
			time.Sleep(time.Minute) // net/http lingers before it closes the connection.
		})
	}
}

type disconnectedWriter struct{ http.ResponseWriter }

func (disconnectedWriter) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestDebugLogExplainsALostResponse(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		h := Handler(newBank(), slog.New(slog.NewTextHandler(&e.log, &slog.HandlerOptions{Level: slog.LevelDebug})))
		h.ServeHTTP(disconnectedWriter{httptest.NewRecorder()}, httptest.NewRequest("GET", "/status", nil))
		synctest.Wait()
		assert.Contains(t, e.log.String(), io.ErrClosedPipe.Error())
	})
}

// A gzipWriter is typical middleware: it has no Unwrap, and passes on only the first status.
type gzipWriter struct {
	http.ResponseWriter
	body        *gzip.Writer
	wroteHeader bool
}

func (w *gzipWriter) WriteHeader(code int) {
	if !w.wroteHeader {
		w.wroteHeader = true
		w.Header().Del("Content-Length")
		w.Header().Set("Content-Encoding", "gzip")
		w.ResponseWriter.WriteHeader(code)
	}
}

func (w *gzipWriter) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(b)
}

func (e *env) serveCompressed(m Member) string {
	h := Handler(m, discardLog)
	return e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
		body := gzip.NewWriter(w)
		defer body.Close()
		h.ServeHTTP(&gzipWriter{ResponseWriter: w, body: body}, r)
	})
}

// A failingStreamer writes a snapshot once, which gives its size, and then fails halfway.
type failingStreamer struct{ *fakeMember }

func (failingStreamer) Stream(context.Context) (func(io.Writer) error, error) {
	writes := 0
	return func(w io.Writer) error {
		fmt.Fprint(w, "first half")
		if writes++; writes > 1 {
			return errors.New("bad page")
		}
		_, err := fmt.Fprint(w, "second half")
		return err
	}, nil
}

func TestFailedDownloadIsAnErrorBehindCompression(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		state, err := e.client(e.serveCompressed(newFake(&echo{"state"}))).Snapshot(e.within(time.Second))
		require.NoError(t, err)
		require.Equal(t, "state", state)

		state, err = e.client(e.serveCompressed(failingStreamer{newBank()})).Snapshot(e.within(time.Second))
		require.Error(t, err, "the client has accepted %q", state)
	})
}

type unwrappingGzipWriter struct{ *gzipWriter }

func (w unwrappingGzipWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// A panic would end a program whose middleware runs the handler in a goroutine of its own.
func TestFailedDownloadNeedsNoPanicIfMiddlewareUnwraps(t *testing.T) {
	for _, major := range []int{1, 2} {
		h := Handler(failingStreamer{newBank()}, discardLog)
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body := gzip.NewWriter(w)
			defer body.Close()
			wrapped := unwrappingGzipWriter{&gzipWriter{ResponseWriter: w, body: body}}
			assert.NotPanics(t, func() { h.ServeHTTP(wrapped, r) })
			_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // This must not revive the response.
		}))
		server.EnableHTTP2 = major == 2
		server.StartTLS()

		response, err := server.Client().Get(server.URL + "/snapshot")
		if err == nil {
			assert.Equal(t, major, response.ProtoMajor)
			_, err = io.ReadAll(response.Body)
			response.Body.Close()
		}
		assert.Error(t, err, "half a snapshot looks complete over HTTP/%d", major)
		server.Close()
	}
}

// A failingWriter cancels its request at the first write, as net/http does when a write fails.
type failingWriter struct {
	http.ResponseWriter
	cancel func()
	err    error
}

func (w failingWriter) Write([]byte) (int, error) { w.cancel(); return 0, w.err }

func TestBrokenConnectionNeedsNoAbort(t *testing.T) {
	for err, want := range map[error]any{
		&net.OpError{Op: "write", Err: io.ErrClosedPipe}: nil,
		http.ErrHandlerTimeout:                           http.ErrAbortHandler,
	} {
		withEnv(t, func(t *testing.T, _ *env) {
			ctx, cancel := context.WithCancel(context.WithValue(t.Context(), http.ServerContextKey, new(http.Server)))
			defer func() { assert.Equal(t, want, recover(), "after %v", err) }()
			Handler(newBank(), discardLog).ServeHTTP(failingWriter{httptest.NewRecorder(), cancel, err},
				httptest.NewRequestWithContext(ctx, http.MethodGet, "/snapshot", nil))
		})
	}
}

func TestSlowSnapshotKeepsItsStatusBehindMiddleware(t *testing.T) {
	for state, want := range map[string]int{"state": http.StatusOK, "\xff": http.StatusNotAcceptable} {
		withEnv(t, func(t *testing.T, e *env) {
			m := &slowMember{fakeMember: newFake(&echo{state}), delay: 2 * progressInterval}
			for _, url := range []string{
				e.serveFunc(http.TimeoutHandler(Handler(m, discardLog), time.Minute, "").ServeHTTP),
				e.serveCompressed(m),
			} {
				e.do(url, "GET /snapshot").expect(t, want, "state")
			}
		})
	}
}

func TestDefaultTransportMayBeWrapped(t *testing.T) {
	client := newHTTPClient(struct{ http.RoundTripper }{http.DefaultTransport})
	require.Equal(t, maxSessions, client.Transport.(*http.Transport).MaxIdleConnsPerHost)
}
