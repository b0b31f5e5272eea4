package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

const deadURL = "http://127.0.0.1:1" // Nothing listens there on the in-memory network.

// startAt makes a client try a server first.
func (c *Client) startAt(index int) { c.state().current.Store(int64(index)) }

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
			c.startAt(i)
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
		c := e.client(lossy)
		_, err := c.Execute(e.within(time.Second), "a")
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		assert.NotErrorIs(t, err, member.ErrUnknown, "no session was opened")

		c.Endpoints = []string{good}
		_, err = c.Execute(t.Context(), "a")
		require.NoError(t, err)
		for url, want := range map[string]bool{deadURL: false, lossy: true} {
			c.Endpoints = []string{url}
			_, err = c.Execute(e.within(time.Second+retryDelay/2), "a") // The deadline falls between attempts.
			assert.ErrorContains(t, err, "no response in time")
			assert.Equal(t, want, errors.Is(err, member.ErrUnknown), err)
		}

		_, err = c.Execute(e.within(0), "a")
		assert.NotErrorIs(t, err, member.ErrUnknown, "nothing was sent")

		// The first attempt upgrades, so the second is refused.
		_, err = e.client(lossy, good).Upgrade(t.Context())
		assert.IsType(t, &Refusal{}, err)
		assert.ErrorIs(t, err, member.ErrUnknown)
		_, err = e.client(deadURL, good).Upgrade(t.Context())
		assert.IsType(t, &Refusal{}, err)
		assert.NotErrorIs(t, err, member.ErrUnknown)

		assert.ErrorContains(t, e.client().Remove(t.Context(), 1), "Endpoints is empty")
	})
}

func TestClientOpensNewSessionAfterExpiry(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.client(e.serve(newBank()))
		c.state().sessions.idle = []*session{{id: 12345}}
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
		output, err := e.client(e.serveAsNode(func(w http.ResponseWriter, r *http.Request) {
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
			return e.serveAsNode(func(w http.ResponseWriter, r *http.Request) {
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

// respond starts a server that always sends the same response.
func (e *env) respond(code int, body string) string {
	return e.serveAsNode(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(code)
		fmt.Fprint(w, body)
	})
}

func (e *env) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(e.t.Context(), d)
	e.t.Cleanup(cancel)
	return ctx
}

func TestClientSendsNoCommandWithoutSession(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newBank()
		m.failNext = member.ErrKeyReused
		_, err := e.client(e.serve(m)).Execute(t.Context(), "transfer alice bob 5")
		require.EqualError(t, err, member.ErrKeyReused.Error())
	})
}

func TestInvalidResponsesLeaveTheOutcomeUnknown(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		truncated := e.serveFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "100")
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, `{"error": "a"}`)
		})
		for url, want := range map[string]string{
			e.respond(200, "<html>"):              `invalid response "<html>"`,
			e.respond(500, `{"error": "failed"}`): "failed",
			truncated:                             "unexpected EOF",
		} {
			err := e.client(url).Remove(e.within(retryDelay/2), 2)
			assert.ErrorIs(t, err, member.ErrUnknown)
			assert.Regexp(t, "^no response in time: .*"+want+`.* \(the request may have taken effect\)$`, err)
		}
	})
}

func TestRequestThatCannotBeEncodedHasNoEffect(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		err := e.client("http://no host").Remove(e.within(time.Second), 2)
		assert.ErrorContains(t, err, "invalid character")
		assert.NotContains(t, err.Error(), "may have taken effect")
		_, err = e.client("http://no host").Snapshot(e.within(time.Second))
		assert.ErrorContains(t, err, "invalid character")
		err = e.client().Send(t.Context(), e.respond(200, "{}"), "POST", "/execute", "", func() {}, new(any))
		assert.ErrorContains(t, err, "unsupported type")
	})
}

// If a reused connection breaks, http.Transport repeats a request with an idempotency key.
func TestRefusalAfterAHiddenRetryLeavesTheOutcomeUnknown(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		var requests atomic.Int32
		url := e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			if requests.Add(1) == 2 {
				panic(http.ErrAbortHandler)
			}
			w.Header().Set(executedHeader, "no")
			http.Error(w, `{"error": "denied"}`, http.StatusForbidden)
		})
		for _, want := range []bool{false, true} {
			err := e.client().Send(t.Context(), url, "POST", "/execute", "1/1", nil, nil)
			require.EqualError(t, err, "denied")
			require.Equal(t, want, errors.Is(err, member.ErrUnknown))
			synctest.Wait()
		}
	})
}

// Otherwise calls with a short deadline would never get past a server that hangs.
func TestNextCallStartsAtTheNextServer(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.client(e.silentURL(), e.serve(newBank()))
		_, err := c.Read(e.within(initialAttemptTimeout/2), "get-balance bob")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		_, err = c.Read(e.within(initialAttemptTimeout/2), "get-balance bob")
		require.NoError(t, err)
	})
}

func TestClientRequestFormat(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.serveAsNode(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			text := fmt.Sprintf("%s %s %s%s", r.URL, r.Header.Get("Content-Type"), r.Header.Get("Prefer"), body)
			if r.URL.Path == "/snapshot" {
				w.Header().Set("Content-Type", rawType)
				io.WriteString(w, text)
				return
			}
			json.NewEncoder(w).Encode(map[string]string{"output": text})
		})
		got, err := e.client(url).Read(t.Context(), "a<b")
		require.NoError(t, err)
		assert.Equal(t, `/read?output=base64 application/json {"input":"a<b"}`+"\n", got)
		got, err = e.client(url).Snapshot(t.Context())
		require.NoError(t, err)
		assert.Equal(t, "/snapshot  ", got)
	})
}

// A response that is too large is final, because each retry would download it again. This test
// needs about 1 GB of memory.
func TestLongResponseBeyondTheLimitEndsTheCall(t *testing.T) {
	testenv.Need(t, testenv.CI)
	withEnv(t, func(t *testing.T, e *env) {
		huge := e.serveAsNode(func(w http.ResponseWriter, _ *http.Request) {
			chunk := make([]byte, 1<<20)
			for range maxResponseSize/len(chunk) + 1 {
				w.Write(chunk)
			}
		})
		_, err := e.client(huge, e.serve(newBank())).Read(e.within(time.Minute), "get-balance bob")
		assert.ErrorContains(t, err, "exceeds the limit")
	})
}

// A guardedMember refuses transfers in HandOver, and embeds a TransferLeadership that allows them.
type guardedMember struct{ *fakeMember }

func (guardedMember) HandOver(context.Context, paxos.NodeID) error { return member.ErrNoMember }

func TestServerRefusesTransfersOfAWrapperWithHandOver(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newFake(&echo{})
		require.NoError(t, e.client(e.serve(m)).TransferLeadership(t.Context(), 1))
		e.do(e.serve(guardedMember{m}), "PUT /leader/N1").expect(t, 501, "rename it to TransferLeadership")
	})
}
