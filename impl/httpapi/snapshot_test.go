package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A slowMember takes a while to prepare its snapshot.
type slowMember struct {
	*fakeMember
	delay time.Duration
	calls atomic.Int32
}

func (s *slowMember) Snapshot(ctx context.Context) (string, error) {
	s.calls.Add(1)
	time.Sleep(s.delay)
	return s.fakeMember.Snapshot(ctx)
}

func TestClientWaitsForSlowSnapshot(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := &slowMember{fakeMember: newFake(&echo{"state"}), delay: 10 * time.Minute}
		m.status.Applying, m.status.Stalled = time.Minute, time.Minute // It is not ready, but it is busy.
		c, progress := e.client(e.serve(m)), atomic.Int32{}
		c.OnProgress = func() { progress.Add(1) }
		s, err := c.OpenSnapshot(t.Context())
		require.NoError(t, err)
		defer s.Close()
		assert.Greater(t, progress.Load(), int32(100))
		state, err := io.ReadAll(s)
		require.NoError(t, err)
		assert.Equal(t, "state", string(state))
		assert.EqualValues(t, 5, s.Size)
		assert.EqualValues(t, 1, m.calls.Load())
	})
}

func TestSlowSnapshotPassesAProxyWithoutInterimResponses(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		h := Handler(&slowMember{fakeMember: newFake(&echo{"state"}), delay: time.Minute}, discardLog)
		state, err := e.client(e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
			recorder := httptest.NewRecorder() // It takes the first status for the final one.
			h.ServeHTTP(recorder, r)
			assert.Equal(t, http.StatusOK, recorder.Code)
			maps.Copy(w.Header(), recorder.Header())
			recorder.Body.WriteTo(w)
		})).Snapshot(t.Context())
		require.NoError(t, err)
		assert.Equal(t, "state", state)
	})
}

// Python's http.client takes 102 for the final response, and HTTP/1.0 has no interim responses.
func TestInterimResponsesOnlyOnRequest(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.serve(&slowMember{fakeMember: newBank(), delay: 2 * progressInterval})
		for head, want := range map[string]string{
			"HTTP/1.1":                                   "HTTP/1.1 200",
			"HTTP/1.0\r\nPrefer: processing":             "HTTP/1.0 200",
			"HTTP/1.1\r\nPrefer: processing":             "HTTP/1.1 102",
			"HTTP/1.1\r\nUser-Agent: Go-http-client/1.1": "HTTP/1.1 102",
		} {
			c := e.dial(url)
			fmt.Fprintf(c, "GET /snapshot %s\r\nHost: localhost\r\nAccept: %s\r\nConnection: close\r\n\r\n", head, rawType)
			data, err := io.ReadAll(c)
			require.NoError(t, err)
			assert.Equal(t, want, string(data[:len(want)]), head)
		}
	})
}

func TestSlowReaderGetsWholeSnapshot(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.serve(newFake(&echo{strings.Repeat("x", 2<<20)}))
		for _, accept := range []string{jsonType, rawType} {
			request, err := http.NewRequest("GET", url+"/snapshot", nil)
			require.NoError(t, err)
			request.Header.Set("Accept", accept)
			response, err := e.http.Do(request)
			require.NoError(t, err)
			var total, n int64
			for ; err == nil; total += n {
				time.Sleep(10 * time.Second)
				n, err = io.CopyN(io.Discard, response.Body, 100<<10)
			}
			require.Equal(t, io.EOF, err)
			require.Equal(t, response.ContentLength, total)
			require.Equal(t, accept, response.Header.Get("Content-Type"))
		}
	})
}

func TestStreamedJSONMatchesEncoder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	characters := []string{"a", "\"", "\\", "\n", "\x00", "<", "ü", "€", "😀", "\u2028", "\ufffd"}
	for range 20 {
		var state []byte
		for size := random.IntN(4 * chunkSize); len(state) < size; {
			state = append(state, characters[random.IntN(len(characters))]...)
		}
		write := wrapInJSON(func(w io.Writer) error {
			for chunk := range slices.Chunk(state, 1+random.IntN(2*chunkSize)) {
				w.Write(chunk) // A state machine may ignore errors.
			}
			return nil
		})
		var got, want strings.Builder
		require.NoError(t, write(&got))
		require.NoError(t, json.NewEncoder(&want).Encode(map[string]string{"snapshot": string(state)}))
		require.True(t, got.String() == want.String())

		state = slices.Insert(state, random.IntN(len(state)+1), 0xf0)
		require.Equal(t, errNotUnicode, write(io.Discard))
	}
}

func TestBinaryStateIsNotSentAsJSON(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		e.do(e.serve(newFake(&echo{"\xff"})), "GET /snapshot").expect(t, 406, "not valid UTF-8")
		continuations := strings.Repeat("\x80", 2*chunkSize)
		e.do(e.serve(newFake(&echo{continuations})), "GET /snapshot").expect(t, 406, "not valid UTF-8")
	})
}

// Taking a snapshot may itself block the event loop. If that ended the request, a large state could
// never be backed up.
func TestSnapshotOutlastsABlockedEventLoop(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := &slowMember{fakeMember: newFake(&echo{"state"}), delay: 2 * maxUnreadyTicks * progressInterval}
		m.status.Turn = time.Hour
		e.do(e.serve(m), "GET /snapshot").expect(t, 200, "state")
	})
}

func TestSnapshotFailsWithoutQuorum(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := memberWithoutQuorum{newBank()}
		m.status.Leader = 0
		url := e.serve(m)
		for _, accept := range []string{jsonType, rawType} {
			start := time.Now()
			e.do(url, "GET /snapshot", "Accept", accept).expect(t, 503, "the node knows no leader")
			assert.Equal(t, maxUnreadyTicks*progressInterval, time.Since(start))
		}
	})
}

func TestIncompleteDownloadIsAnError(t *testing.T) {
	for want, end := range map[error]func(r *http.Request){
		io.ErrUnexpectedEOF: func(*http.Request) { panic(http.ErrAbortHandler) },
		errDownloadStalled:  func(r *http.Request) { <-r.Context().Done() },
	} {
		withEnv(t, func(t *testing.T, e *env) {
			state, err := e.client(e.serveAsNode(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", rawType)
				w.Header().Set("Content-Length", "100")
				fmt.Fprint(w, "half")
				w.(http.Flusher).Flush()
				end(r)
			})).Snapshot(t.Context())
			assert.ErrorIs(t, err, want)
			assert.Empty(t, state)
		})
	}
}

func TestDownloadSkipsAServerThatSendsNoSnapshot(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.client(e.respond(200, `{"other":"service"}`), e.serve(newFake(&echo{"bank 1"})))
		state, err := c.Snapshot(t.Context())
		require.NoError(t, err)
		assert.Equal(t, "bank 1", state)
	})
}

func TestSlowConsumerDoesNotTripTheWatchdog(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		s, err := e.client(deadURL, e.serve(newFake(&echo{strings.Repeat("x", 1<<20)}))).OpenSnapshot(t.Context())
		require.NoError(t, err)
		defer s.Close()
		for range 4 {
			time.Sleep(2 * downloadIdleTimeout)
			_, err := io.CopyN(io.Discard, s, 1<<18)
			require.NoError(t, err)
		}
	})
}

func TestAbandonedDownloadsCloseTheirConnections(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		endless := func(contentType string) string {
			return e.serveAsNode(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", contentType)
				fmt.Fprint(w, "state")
				w.(http.Flusher).Flush()
				<-r.Context().Done()
			})
		}
		c := e.client(endless("application/json"), endless(rawType))
		s, err := c.OpenSnapshot(t.Context())
		require.NoError(t, err)
		require.NoError(t, s.Close())
		time.Sleep(time.Second)
		require.Zero(t, e.OpenConns())
	})
}

func TestServerLogsAnAbortedDownload(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		s, err := e.client(e.serve(newFake(&echo{strings.Repeat("x", 2<<20)}))).OpenSnapshot(t.Context())
		require.NoError(t, err)
		require.NoError(t, s.Close())
		time.Sleep(time.Second)
		require.Contains(t, e.log.String(), "cannot send snapshot")
	})
}

type slowLocalMember struct{ *fakeMember }

func (slowLocalMember) StreamLocalBackup(ctx context.Context) (func(io.Writer) error, int64, error) {
	return func(io.Writer) error { return nil }, 0, sleepUntilDone(ctx, 10*time.Minute)
}

func TestLocalBackupNeedsAStateButNoLeader(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		for joined, code := range map[bool]int{true: 200, false: 503} {
			m := slowLocalMember{newBank()}
			m.status.Leader, m.status.Joined = 0, joined
			e.do(e.serve(m), "GET /snapshot?local=true", "User-Agent", "curl").expect(t, code, "")
		}
	})
}

// A brokenResponse accepts only the first bytes of its body.
type brokenResponse struct{ *httptest.ResponseRecorder }

func (r brokenResponse) Write(b []byte) (int, error) {
	if r.Body.Len()+len(b) > 100 {
		return 0, io.ErrClosedPipe
	}
	return r.Body.Write(b)
}

// If a broken download were logged as invalid UTF-8, the operator would look for damage in a state
// that has none.
func TestDownloadThatBreaksWithinACharacterIsNotBlamedOnTheState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, prefix := range []string{"", "x"} { // With one of them, a chunk ends within a character.
			var log strings.Builder
			m := newFake(&echo{prefix + strings.Repeat("ü", chunkSize)})
			h := Handler(m, slog.New(slog.NewTextHandler(&log, nil)))
			h.ServeHTTP(brokenResponse{httptest.NewRecorder()}, httptest.NewRequest("GET", "/snapshot", nil))
			synctest.Wait()
			require.Contains(t, log.String(), io.ErrClosedPipe.Error())
		}
	})
}
