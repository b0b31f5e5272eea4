package httpapi

import (
	"fmt"
	"io"
	"log/slog"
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
