package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/testutil/seeded"
)

// An ending says how a call ends. It travels in the call's context.
type ending struct {
	how    string
	atOpen bool // it also applies to the request for a session
}

type endingKey struct{}

var endings = []string{"success", "refused", "gone", "unavailable", "garbage", "reset", "silence", "panic"}

// An accountant is a transport that ends each request as its context says, and counts what the
// client takes.
type accountant struct {
	t                *testing.T
	sessions, bodies atomic.Int32
	commands         sync.Map // the ending of the call that has used each key
}

type releasingBody struct {
	io.Reader
	release func()
}

func (b releasingBody) Close() error { b.release(); return nil }

func (a *accountant) respond(code int, body string) (*http.Response, error) {
	a.bodies.Add(1)
	header := fromNode()
	if code == http.StatusBadRequest {
		header.Set(executedHeader, "no")
	}
	return &http.Response{StatusCode: code, Header: header,
		Body: releasingBody{strings.NewReader(body), sync.OnceFunc(func() { a.bodies.Add(-1) })}}, nil
}

func (a *accountant) RoundTrip(r *http.Request) (*http.Response, error) {
	e := r.Context().Value(endingKey{}).(*ending)
	if key := r.Header.Get("Idempotency-Key"); key != "" {
		first, _ := a.commands.LoadOrStore(key, e)
		assert.Same(a.t, first, e, "two commands have the key %s", key)
	}
	if err := sleepUntilDone(r.Context(), 10*time.Millisecond); err != nil {
		return nil, err
	}

	if r.URL.Path == "/sessions" && (!e.atOpen || e.how == "success") {
		return a.respond(http.StatusOK, fmt.Sprintf(`{"session": %d}`, a.sessions.Add(1)))
	}
	switch e.how {
	case "success":
		response, err := a.respond(http.StatusOK, `{"output": ""}`)
		response.Header.Set("Content-Type", rawType) // Only a download looks at the type.
		return response, err
	case "refused":
		return a.respond(http.StatusBadRequest, `{"error": "refused"}`)
	case "gone":
		return a.respond(http.StatusGone, `{"error": "gone"}`)
	case "unavailable":
		return a.respond(http.StatusServiceUnavailable, `{"error": "unavailable"}`)
	case "garbage":
		return a.respond(http.StatusOK, "<html>")
	case "silence":
		return nil, sleepUntilDone(r.Context(), time.Hour)
	case "panic":
		if r.Method == http.MethodPost {
			panic(e)
		}
	}
	return nil, errors.New("connection reset")
}

// However a call ends, it must return its place, its session, its connection and its right to probe.
// A leak would show only after hundreds of such calls, when the client stops for good.
func TestRandomEndsOfCalls(t *testing.T) {
	seeded.Test{First: *firstSeed, Seeds: 20, Short: 5, Situations: endings}.Run(t, func(t *testing.T, r *seeded.Run) {
		synctest.Test(t, func(t *testing.T) {
			const places = 3
			a := &accountant{t: t}
			c := &Client{Cluster: "test", Endpoints: []string{"http://127.0.0.1"}, HTTP: &http.Client{Transport: a}}
			state := c.state()
			state.commands = newCallLimiter(places)

			for range 30 {
				var calls sync.WaitGroup
				discarded := func() int { return int(a.sessions.Load()) - len(state.sessions.idle) }
				for _, s := range state.sessions.idle {
					s.released = time.Now() // None is discarded for its age.
				}
				before, mayDiscard := discarded(), false
				for range 1 + r.IntN(3*places) {
					e := &ending{endings[r.IntN(len(endings))], r.IntN(2) == 0}
					r.Reach(e.how)
					mayDiscard = mayDiscard || e.how == "gone"
					calls.Go(drawCall(t, r, c, e))
					synctest.Wait()
				}
				calls.Wait()

				require.Equal(t, places, state.commands.free, "free places")
				require.Zero(t, a.bodies.Load(), "open responses")
				require.True(t, mayDiscard || discarded() == before, "a session was lost, or returned twice")
				state.evidence.with(c.Endpoints[0], func(e *evidence) { require.False(t, e.probing) })
			}
		})
	})
}

// drawCall returns a call whose caller gives up at some stage, with or without a deadline.
func drawCall(t *testing.T, r *seeded.Run, c *Client, e *ending) func() {
	patience := []time.Duration{0, 10, 15, 20, 700, 3000}[r.IntN(6)] * time.Millisecond
	deadline := []time.Duration{patience, time.Hour}[r.IntN(2)]
	snapshot := func(ctx context.Context, _ string) (string, error) { return c.Snapshot(ctx) }
	call := []func(context.Context, string) (string, error){c.Execute, c.Execute, c.Execute, c.Read, snapshot}[r.IntN(5)]
	return func() {
		ctx, cancel := context.WithTimeout(context.WithValue(t.Context(), endingKey{}, e), deadline)
		defer cancel()
		defer time.AfterFunc(patience, cancel).Stop()
		defer func() { assert.Contains(t, []any{nil, e}, recover()) }()
		_, err := call(ctx, "")
		assert.True(t, err != nil || e.how == "success", "a call succeeds after %s", e.how)
	}
}
