package httpapi

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
	"multipaxos/internal/testutil/testenv"
)

const transferRequest = `POST /transfers {"from": "alice", "to": "bob", "amount": 5}`

func TestResponsesOfEveryRoute(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newBank()
		m.status.Members = []paxos.NodeID{1, 2}
		url := e.serve(m)
		signature := strings.Fields(bank.Deposit(teller, "carol", 9))[3]
		for _, test := range []struct {
			request string
			code    int
			body    string
		}{
			{`GET /accounts/alice`, 200, `{"balance":100}`},
			{transferRequest, 200, `{"from_balance":95,"to_balance":105}`},
			{`POST /deposits {"Account": "carol", "amount": 9, "signature": "` + signature + `"}`, 200, `{"balance":9}`},
			{`POST /deposits {"account": "carol", "amount": 9, "signature": "` + signature + `"}`, 409,
				`{"error":"refused already-paid"}`},
			{`POST /deposits {"account": "carol", "amount": 9, "signature": "` + signature[24:] + `"}`, 409,
				`refused no-serial; this bank takes only deposits with a serial`},
			{`POST /deposits {"account": "alice", "amount": 9, "signature": "` + signature + `"}`, 403,
				`{"error":"refused wrong-signature"}`},
			{`POST /deposits {"account": "alice", "amount": 9}`, 400, `cluster sign --key keys/teller.key`},
			{`POST /execute {"input": "get-balance alice"}`, 200, `{"output":"ok 95"}`},
			{`POST /execute {"input": "nonsense"}`, 200, `{"output":"error unknown-verb"}`},
			{`POST /execute?output=base64 {"input": "get-balance alice"}`, 200, `{"output_base64":"b2sgOTU="}`},
			{`POST /execute?output=hex {}`, 400, `the only encoding is base64`},
			{`POST /sessions`, 200, `{"session":`},
			{`POST /read {"input": "get-balance alice"}`, 200, `{"output":"ok 95"}`},
			{`POST /read {"input": "transfer alice bob 5"}`, 200, `{"output":"error no-query"}`},
			{`GET /accounts/alice?stale=2s`, 200, `{"balance":95}`},
			{`GET /accounts/alice?stale=0s`, 200, `{"balance":95}`},
			{`GET /accounts/alice?stale=2`, 400, `invalid stale=\"2\"`},
			{`GET /accounts/alice?stale=-2s`, 400, `invalid stale=\"-2s\"`},
			{`GET /accounts/mallory`, 404, `{"error":"refused unknown-account mallory"}`},
			{`GET /accounts/a%20b`, 400, `wrong-field-count`},
			{`POST /transfers {"from": "alice", "to": "bob", "amount": 500}`, 409, `refused insufficient-balance 95`},
			{`POST /transfers {"from": "alice", "to": "bob", "amount": 1.5}`, 400, `example: {\"from\": \"alice\"`},
			{`POST /transfers {"from": "alice", "to": "bob 5", "amount": 1}`, 400, `wrong-field-count`},
			{`POST /transfers {"from": "alice", "to": "bob", "sum": 1}`, 400, `unknown field \"sum\"`},
			{`POST /transfers {"from": "alice", "to": "bob", "amount": 1, "AMOUNT": 50}`, 400, `duplicate field`},
			{transferRequest + `]junk`, 400, `data after the JSON value`},
			{transferRequest + ` {}`, 400, `data after the JSON value`},
			{strings.TrimSuffix(transferRequest, "}"), 400, `invalid request body`},
			{`POST /transfers {"from": "alice" "to": "bob"}`, 400, `invalid character`},
			{`POST /deposits {"amount": "9"}`, 400, `invalid request body: amount`},
			{`POST /transfers`, 400, `not a JSON object`},
			{`POST /execute {"input": "` + strings.Repeat("x", maxBodySize) + `"}`, 413, `too large`},
			{`DELETE /members/N2`, 200, `{"left":"N2"}`},
			{`DELETE /members/N1`, 409, member.ErrLastMember.Error()},
			{`DELETE /members/N3`, 404, member.ErrNoMember.Error()},
			{`DELETE /members/3`, 400, `invalid member \"3\"`},
			{`PUT /leader/N1`, 200, `{"leader":"N1"}`},
			{`PUT /leader/N3`, 404, member.ErrNoMember.Error()},
			{`PUT /leader/3`, 400, `invalid member`},
			{`POST /init?absent=3`, 400, `invalid member`},
			{`POST /init`, 501, `does not support`},
			{`POST /promote/N2`, 421, `this is N1: send the request to N2 itself`},
			{`POST /promote/N1`, 501, `does not support`},
			{`POST /promote/1`, 400, `invalid member`},
			{`POST /upgrade`, 200, `{"version":2}`},
			{`POST /upgrade`, 409, member.ErrNoUpgrade.Error()},
			{`GET /transfers`, 405, `/transfers does not support GET: use POST`},
			{`GET /members/N1`, 405, `use DELETE`},
			{`POST /healthz`, 405, `use GET, HEAD`},
			{`GET /nothing`, 404, `no such route: GET /nothing`},
			{`GET /healthz`, 200, `{"ready":true}`},
			{`GET /healthz/live`, 200, `{"live":true}`},
			{`GET /status`, 200, `"slot":7`},
			{`GET /status`, 200, `"binary_version":"`},
			{`GET /status`, 200, `"disk":11518217994753517257,`},
			{`GET /status`, 200,
				`"disk_hex":"9fd8ee3d76cba6c9","voters_hex":[{"address":"N1","disk_hex":"9fd8ee3d76cba6c9","from":3}]`},
			{`GET /snapshot`, 200, ` alice=95 bob=105 carol=9"}`},
			{`GET /snapshot?local=perhaps`, 400, `invalid value of local`},
			{`GET /metrics`, 200, "\nmultipaxos_slot 7\n"},
			{`GET /metrics`, 200, `multipaxos_request_seconds_count{code="409",request="POST /transfers"} 1`},
		} {
			got := e.do(url, test.request)
			if got.expect(t, test.code, test.body); got.code != 200 {
				assert.True(t, json.Valid([]byte(got.body)), got.body)
				assert.Equal(t, jsonType, got.header.Get("Content-Type"), got.body)
				assert.Equal(t, "no", got.header.Get(executedHeader), got.body)
				assert.Equal(t, got.code == 405, got.header.Get("Allow") != "", got.body)
			}
		}
	})
}

func TestOtherMachinesHaveNoBankRoutes(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newFake(&echo{last: "untouched"})
		url := "http://" + e.open(Options{Machine: "echo"}, m).Addr().String()
		for _, request := range []string{transferRequest, "GET /accounts/alice", "POST /deposits {}"} {
			e.do(url, request).expect(t, 404, "no such route")
		}
		e.do(url, "GET /snapshot").expect(t, 200, "untouched")

		got := e.do("http://"+e.open(Options{Machine: "bank"}, m).Addr().String(), transferRequest)
		got.expect(t, 500, "the state machine is not a bank")
		assert.Empty(t, got.header.Get(executedHeader))
	})
}

func TestMemberWithoutOptionalMethods(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.serve(struct{ Member }{newBank()})
		e.do(url, "GET /accounts/alice").expect(t, 200, `{"balance":100}`)
		e.do(url, "PUT /leader/N1").expect(t, 501, "does not support")
		_, err := e.client(url).Upgrade(t.Context())
		assert.ErrorContains(t, err, "does not support", "the client must not retry")
	})
}

func TestIdempotencyKey(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newBank()
		a, b := e.serve(m), e.serve(m)
		var opened struct{ Session json.Number }
		require.NoError(t, json.Unmarshal([]byte(e.do(a, "POST /sessions").body), &opened))
		for _, step := range []struct {
			url, key string
			code     int
			body     string
		}{
			{a, "S/1", 200, `{"from_balance":95,"to_balance":105}`},
			{b, "S/1", 200, `{"from_balance":95,"to_balance":105}`},
			{b, "S/2", 200, `{"from_balance":90,"to_balance":110}`},
			{a, "S/1", 409, member.ErrWithdrawn.Error()},
			{a, "12345/1", 410, member.ErrForgotten.Error()},
			{a, "S", 400, "invalid Idempotency-Key"},
			{a, "S/0", 400, "invalid Idempotency-Key"},
			{a, "0/1", 400, "invalid Idempotency-Key"},
			{a, "S/99999999999999999999", 400, "invalid Idempotency-Key"},
			{a, "99999999999999999999/1", 400, "invalid Idempotency-Key"},
		} {
			key := strings.Replace(step.key, "S", opened.Session.String(), 1)
			e.do(step.url, transferRequest, "Idempotency-Key", key).expect(t, step.code, step.body)
		}
		e.do(a, transferRequest, "Idempotency-Key", "1/3", "Idempotency-Key", "1/4").expect(t, 400, "invalid")
	})
}

func unknown(err error) error { return fmt.Errorf("%w: %w", member.ErrUnknown, err) }

func TestResponsesSayWhetherTheRequestMayHaveExecuted(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newBank()
		url := e.serve(m)
		for err, code := range map[error]int{
			member.ErrBusy:                    503,
			member.ErrClosed:                  503,
			member.ErrReservedSession:         400,
			member.ErrKeyReused:               409,
			member.ErrTooLarge:                413,
			unknown(member.ErrPanicked):       422,
			unknown(member.ErrForgotten):      410,
			unknown(member.ErrWithdrawn):      409,
			unknown(member.ErrClosed):         504,
			unknown(context.DeadlineExceeded): 504,
		} {
			mayHaveEffect := errors.Is(err, member.ErrUnknown)
			m.update(func() { m.failNext = err })
			got := e.do(url, `POST /execute {"input": "a"}`)
			got.expect(t, code, err.Error())
			assert.Equal(t, mayHaveEffect, got.header.Get(executedHeader) == "", err)
			assert.Equal(t, code == 503, got.header.Get("Retry-After") != "", err)

			m.update(func() { m.failNext = err })
			e.do(url, "POST /sessions").expect(t, code, err.Error())

			m.update(func() { m.failNext = err })
			refusal := e.client().Send(t.Context(), url, "POST", "/execute", "", newTextRequest("a"), new(any))
			assert.Equal(t, mayHaveEffect, errors.Is(refusal, member.ErrUnknown), err)
		}
	})
}

func TestArbitraryBytesSurvive(t *testing.T) {
	t.Run("small", func(t *testing.T) { checkBytesSurvive(t, 100_000) })
	if testenv.AtLeast(testenv.CI) { // The race detector is too slow for this.
		t.Run("largest", func(t *testing.T) { checkBytesSurvive(t, member.MaxCommand) })
	}
}

func checkBytesSurvive(t *testing.T, longest int) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.serve(newFake(&echo{}))
		c := e.client(url)
		for _, text := range []string{
			"", "plain", "Zürich", "\x08\x96\x01\xff\xfe", "\xff", "\ufffd", "a\xed\xa0\x80", "\x00\x01\x7f",
			strings.Repeat("<", 200_000), strings.Repeat("\x00", longest), strings.Repeat("\xff", longest),
		} {
			output, err := c.Execute(t.Context(), text)
			require.NoError(t, err)
			require.True(t, text == output, "got %.80q, want %.80q", output, text)
			state, err := c.Snapshot(t.Context())
			require.NoError(t, err)
			require.True(t, text == state, "got state %.80q, want %.80q", state, text)
		}
		for body, want := range map[string]string{
			`{"input_base64": "//4="}`:               `"output_base64":"//4="}`,
			`{"input": "a"}`:                         `{"output":"a"}`,
			"{\"input\": \"a\xff\"}":                 "send binary data as input_base64",
			`{"input": "\ud800"}`:                    "send binary data as input_base64",
			`{"input": "\\ufffd\ud800"}`:             "send binary data as input_base64",
			`{"input": "a", "input_base64": "YQ"}`:   "illegal base64",
			`{"input": "a", "input_base64": "YQ=="}`: "mutually exclusive",
		} {
			assert.Contains(t, e.do(url, "POST /execute "+body).body, want, body)
		}
	})
}

// A memberWithoutQuorum blocks every command and snapshot until its context is done.
type memberWithoutQuorum struct{ *fakeMember }

func (memberWithoutQuorum) Invoke(ctx context.Context, _ string) (string, error) {
	<-ctx.Done()
	return "", unknown(context.Cause(ctx))
}

func (memberWithoutQuorum) Snapshot(ctx context.Context) (string, error) {
	<-ctx.Done()
	return "", context.Cause(ctx)
}

func TestRequestBodiesInFlightAreBounded(t *testing.T) {
	const size = 4 << 20
	request := `POST /execute {"input": "a"` + strings.Repeat(" ", size-len(`{"input": "a"}`)) + "}"
	withEnv(t, func(t *testing.T, e *env) {
		url := e.serve(memberWithoutQuorum{newBank()})
		var wg sync.WaitGroup
		for i := range bodyBudget / size {
			var header []string
			if i == 0 {
				header = []string{"Transfer-Encoding", "chunked"}
			}
			wg.Go(func() { e.do(url, request, header...).expect(t, 504, "deadline exceeded") })
		}
		synctest.Wait()
		for _, header := range [][]string{nil, {"Transfer-Encoding", "chunked"}} {
			got := e.do(url, request, header...)
			got.expect(t, 503, "overloaded")
			assert.Equal(t, "no", got.header.Get(executedHeader))
		}
		e.do(url, `POST /read {"input": "get-balance bob"}`).expect(t, 200, "ok 100")
		wg.Wait()
		synctest.Wait()
		e.do(url, "GET /metrics").expect(t, 200, "\nmultipaxos_request_body_bytes 0\n")
	})
}

func TestDeclaredLargeBodyIsRejectedAtOnce(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.serve(newBank())
		for _, test := range []struct {
			header     string
			size, sent int
		}{{"Expect: 100-continue\r\n", 1 << 30, 0}, {"", 1 << 30, 0}, {"", maxBodySize + 1, maxBodySize + 1}} {
			c, start := e.dial(url), time.Now()
			_, err := fmt.Fprintf(c, "POST /execute HTTP/1.1\r\nHost: localhost\r\n%sContent-Length: %d\r\n\r\n%s",
				test.header, test.size, strings.Repeat(" ", test.sent))
			require.NoError(t, err)
			response, err := http.ReadResponse(bufio.NewReader(c), nil)
			require.NoError(t, err)
			_, err = io.ReadAll(response.Body)
			require.NoError(t, err)
			assert.Equal(t, 413, response.StatusCode)
			assert.True(t, response.Close, "the rest of the body would be taken for a request")
			assert.Zero(t, time.Since(start))
		}
		request := "POST /execute " + strings.Repeat(" ", maxBodySize+1)
		e.do(url, request, "Transfer-Encoding", "chunked").expect(t, 413, "")
	})
}

func TestHealthChecks(t *testing.T) {
	healthy := newBank().status
	healthy.Stalled, healthy.Turn = 4*time.Second, 4*time.Second // as during an election
	healthy.Unreadable = "no member can checksum its state"
	assert.Empty(t, Unready(healthy))
	for want, change := range map[string]func(s *member.Status){
		"the disk failed": func(s *member.Status) { s.Error = "the disk failed" },
		"it reaches no peer (N2 at n2:1: refused; N3 at n3:1: no response yet)": func(s *member.Status) {
			s.Joined = false
			s.Peers = []transport.Peer{{Address: 2, At: "n2:1", LastError: "refused"}, {Address: 3, At: "n3:1"}}
		},
		"no peer has connected to it": func(s *member.Status) {
			s.Joined, s.Peers = false, []transport.Peer{{Connected: true}, {}}
		},
		"run 'cluster init'; to restore a backup, run 'cluster restore'": func(s *member.Status) {
			s.Joined, s.Peers = false, []transport.Peer{{Connected: true, Receiving: true}}
		},
		"receiving the cluster's state": func(s *member.Status) { s.Joined, s.ClusterID = false, "12ab" },
		"rejects N2: it is foreign": func(s *member.Status) {
			s.Members, s.Foreign = []paxos.NodeID{1, 2}, []member.ForeignPeer{{Node: 2, Reason: "it is foreign"}}
		},
		"no leader": func(s *member.Status) { s.Leader = 0 },
		"reaches 1 of 3 members": func(s *member.Status) {
			s.Members, s.Peers = []paxos.NodeID{1, 2, 3}, []transport.Peer{{Address: 2}, {Address: 4, Connected: true}}
		},
		"no progress for 6s":      func(s *member.Status) { s.Stalled = 6 * time.Second },
		"blocked for 6s":          func(s *member.Status) { s.Stalled, s.Turn = 6*time.Second, 6*time.Second },
		member.ErrDiffers.Error(): func(s *member.Status) { s.Quarantined = true },
		"no progress for 6m0s":    func(s *member.Status) { s.Stalled, s.Applying = 6*time.Minute, 6*time.Minute },
		"blocked for 6m0s":        func(s *member.Status) { s.Turn = 6 * time.Minute },
		member.ErrRemoved.Error(): func(s *member.Status) { s.Removed = true },
	} {
		withEnv(t, func(t *testing.T, e *env) {
			m := newBank()
			change(&m.status)
			url := e.serve(m)
			e.do(url, "GET /healthz").expect(t, 503, want)
			assert.Equal(t, m.status.Error == "" && max(m.status.Turn, m.status.Applying) < livenessTimeout,
				e.do(url, "GET /healthz/live").code == 200, want)
		})
	}
}

func TestHealthAtTheLimits(t *testing.T) {
	s := newBank().status
	s.Stalled, s.Turn = readinessTimeouts*s.LeaderTimeout, readinessTimeouts*s.LeaderTimeout
	s.Members, s.Peers = []paxos.NodeID{1, 2, 3}, []transport.Peer{{Address: 2}, {Address: 3, Connected: true}}
	assert.Empty(t, Unready(s))
	s.Joined, s.Peers = false, nil // The network does not report its peers.
	assert.Contains(t, Unready(s), "it waits for a cluster")
	withEnv(t, func(t *testing.T, e *env) {
		m := newBank()
		m.status.Turn, m.status.Applying = livenessTimeout, livenessTimeout
		e.do(e.serve(m), "GET /healthz/live").expect(t, 200, "live")
	})
}

// Such a request is not invalid, so the client should repeat it.
func TestInterruptedBodyIsRetryable(t *testing.T) {
	body := io.MultiReader(strings.NewReader(`{"input": "a"}`), iotest.ErrReader(io.ErrClosedPipe))
	w := httptest.NewRecorder()
	Handler(newBank(), discardLog).ServeHTTP(w, httptest.NewRequest("POST", "/execute", body))
	assert.Equal(t, 503, w.Code)
	assert.Equal(t, "no", w.Header().Get(executedHeader))
}

func TestBankRoutesRejectOutputThatIsNotABalance(t *testing.T) {
	h := newHandler(Options{Machine: "bank"}, newBank())
	for _, output := range []string{"ok many 5", "ok 5 many", "ok 5", "no 5 5"} {
		_, err := h.callBank(new(http.Request), func(*http.Request, string) (string, error) { return output, nil },
			bank.Transfer("alice", "bob", 5), "from", "to")
		assert.Equal(t, 500, statusCode(err), output)
	}
}

func TestUnreadyQuotesOnlyARejectionThatStillHolds(t *testing.T) {
	s := newBank().status
	s.Members = []paxos.NodeID{1, 2, 3, 4, 5}
	s.Peers = []transport.Peer{{Address: 2, Connected: true, LastError: "rejected by peer: earlier"},
		{Address: 3, LastError: "i/o timeout"}, {Address: 4, LastError: "rejected by peer: old copy"}}
	assert.Contains(t, Unready(s), "N4 rejects it: old copy")
}

// The client waits for 100 Continue, which would make it send a body that nobody needs.
func TestRouteWithoutABodyDoesNotWaitForALargeOne(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.dial(e.serve(newBank()))
		fmt.Fprint(c, "POST /sessions HTTP/1.1\r\nHost: localhost\r\n"+
			"Expect: 100-continue\r\nContent-Length: 1000000\r\n\r\n")
		requireOK(t, c)
	})
}
