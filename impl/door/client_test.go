package door

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
)

const deadURL = "http://127.0.0.1:1" // Nothing listens there on the in-memory network.

// serveLossy executes requests and drops the responses.
func (e *env) serveLossy(m Member) string {
	h := Handler(m, discardLog)
	return e.serveFunc(func(_ http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	})
}

func TestClientExecutesOnceAcrossFailingServers(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newBank()
		proxy := e.serveFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "denied", http.StatusForbidden) })
		c := e.client(deadURL, proxy, e.serveLossy(m), e.serve(m))
		for i := range 5 {
			c.current = i
			output, err := c.Execute(t.Context(), "transfer alice bob 5")
			require.NoError(t, err)
			require.Equal(t, fmt.Sprintf("ok %d %d", 95-5*i, 105+5*i), output)
		}
	})
	assert.Nil(t, defaultHTTPClient.Transport.(*http.Transport).Proxy)
}

func TestClientErrorsSayWhetherTheRequestMayHaveExecuted(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newBank()
		good, lossy := e.serve(m), e.serveLossy(m)
		within := func(d time.Duration) context.Context {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			t.Cleanup(cancel)
			return ctx
		}
		c := e.client(lossy)
		_, err := c.Execute(within(time.Second), "a")
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		assert.NotErrorIs(t, err, member.ErrUnknown, "no session was opened")

		c.Doors = []string{good}
		_, err = c.Execute(t.Context(), "a")
		require.NoError(t, err)
		for url, want := range map[string]bool{deadURL: false, lossy: true} {
			c.Doors = []string{url}
			_, err = c.Execute(within(time.Second+retryDelay/2), "a") // The deadline falls between attempts.
			assert.ErrorContains(t, err, "no response in time")
			assert.Equal(t, want, errors.Is(err, member.ErrUnknown), err)
		}

		_, err = c.Execute(within(0), "a")
		assert.NotErrorIs(t, err, member.ErrUnknown, "nothing was sent")

		// The first attempt upgrades, so the second is refused.
		_, err = e.client(lossy, good).Upgrade(t.Context())
		assert.IsType(t, &Refusal{}, err)
		assert.ErrorIs(t, err, member.ErrUnknown)
		_, err = e.client(deadURL, good).Upgrade(t.Context())
		assert.IsType(t, &Refusal{}, err)
		assert.NotErrorIs(t, err, member.ErrUnknown)

		assert.ErrorContains(t, e.client().Remove(t.Context(), 1), "Doors is empty")
	})
}

func TestClientOpensNewSessionAfterExpiry(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.client(e.serve(newBank()))
		c.session = 12345
		_, err := c.Execute(t.Context(), "transfer alice bob 5")
		require.ErrorIs(t, err, member.ErrUnknown)
		output, err := c.Execute(t.Context(), "transfer alice bob 5")
		require.NoError(t, err)
		require.Equal(t, "ok 95 105", output)
	})
}

func TestClientReadsNeedNoSession(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newBank()
		c, ages := e.client(e.serve(m)), []time.Duration{2 * time.Second, time.Microsecond, 0}
		for _, age := range ages {
			output, err := c.ReadWithin(t.Context(), "get-balance bob", age)
			require.NoError(t, err)
			require.Equal(t, "ok 100", output)
		}
		require.Equal(t, ages, m.ages)
		require.Zero(t, m.machine.Opened())
	})
}

// As a JSON string, binary output would take six bytes for one.
func TestClientReceivesOutputOnlyInBase64(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		h, size := Handler(newFake(&echo{}), discardLog), 0
		input := strings.Repeat("\x00\xff", 3000)
		output, err := e.client(e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
			recorder := httptest.NewRecorder()
			h.ServeHTTP(recorder, r)
			size = recorder.Body.Len()
			w.Write(recorder.Body.Bytes())
		})).Execute(t.Context(), input)
		require.NoError(t, err)
		require.True(t, input == output)
		require.Less(t, size, len(input)*3/2)
	})
}

func TestAttemptTimeoutDoublesEachRound(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		respondAfter := func(delay time.Duration) string {
			return e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				select {
				case <-r.Context().Done():
				case <-time.After(delay):
					fmt.Fprint(w, `{"output": "late"}`)
				}
			})
		}
		start := time.Now()
		output, err := e.client(respondAfter(time.Hour), respondAfter(3*time.Second)).Read(t.Context(), "a")
		require.NoError(t, err)
		assert.Equal(t, "late", output)
		assert.Equal(t, (1+1+2+2+4+3)*time.Second+5*retryDelay, time.Since(start))
	})
}
