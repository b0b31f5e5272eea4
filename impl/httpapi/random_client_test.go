package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/testutil/seeded"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// TestRandomClient takes the place of a Client's network and servers, and ends each attempt in a
// random way. It checks where and when the client sends what, when it stops, and what it tells its
// caller.
func TestRandomClient(t *testing.T) {
	seeded.Test{First: *firstSeed, Seeds: 40, Short: 8, Situations: []string{
		"success after a retry", "refusal after an unknown outcome", "deadline", "longest timeout", "session expired",
		"slow snapshot", "silent server", "stalled download", "slow consumer", "silent before a bootstrap",
		"slow server",
	}}.Run(t, func(t *testing.T, r *seeded.Run) {
		synctest.Test(t, func(t *testing.T) {
			s := &clientTest{t: t, Run: r, endpoints: []string{"http://a", "http://b", "http://c"}[:1+r.IntN(3)]}
			progress := func() { s.update(func() { s.progress++ }) }
			s.client = &Client{Cluster: "test", HTTP: &http.Client{Transport: s}, Endpoints: s.endpoints,
				OnProgress: progress}
			for range 100 {
				s.step()
			}
		})
	})
}

type clientTest struct {
	*seeded.Run
	t         *testing.T
	client    *Client
	endpoints []string
	next      int // the endpoint of the next attempt
	session   uint64
	seq       uint64
	failures  int // the percentage of attempts that fail

	ctx           context.Context
	calls         []*expectedCall // those that the method still has to make
	bootstrapping bool

	mu         sync.Mutex
	openBodies int
	working    bool // the server of the attempt that hangs reports that it works
	progress   int
	lastSign   time.Time // of life, during a download
	aliveUntil time.Time // the server responds to probes
	preparing  string    // the server that was last asked for a snapshot
	prepared   time.Time // when that request ended
	probeStyle int       // selects how it responds to them, or fails to
	transfer   *scriptedDownload
}

// An expectedCall is a request that the client must repeat until it has a final response.
type expectedCall struct {
	request    string // method and target
	input      *string
	keyed      bool
	harmless   bool
	minTimeout time.Duration
	response   string
	succeeded  func()

	attempts  int
	probed    bool // the server of this attempt has responded to the probe before a bootstrap
	lastEnd   time.Time
	unknown   bool   // an attempt may have taken effect
	reason    string // of the last failure that explains something, if it has a text
	finalCode int
	openedBy  string // the server that has opened its session while the caller waited
}

func (s *clientTest) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *clientTest) step() {
	// The deadline never coincides with the end of an attempt.
	timeout := pick(s, 0, 20*time.Millisecond, 2*time.Second, 3*time.Minute, 3*time.Minute)
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout+min(timeout, time.Microsecond))
	defer cancel()
	s.ctx, s.failures = ctx, pick(s, 0, 50, 80, 95)
	c, id := s.client, pick[paxos.NodeID](s, 1, 2, 63)
	input, output := pick(s, "", "put <x>", "é\ufffd", "a\xff"), pick(s, "", "ok", "\xff")
	if s.IntN(500) == 0 {
		output = strings.Repeat("x", 2<<20)
	}
	encoded, err := json.Marshal(map[string]any{"output_base64": []byte(output)})
	require.NoError(s.t, err)
	call := &expectedCall{response: "{}"}
	s.calls = []*expectedCall{call}
	var got, want any
	if s.IntN(30) == 0 && len(c.Endpoints) > 1 {
		s.endpoints = s.endpoints[:len(s.endpoints)-1]
		c.Endpoints, s.next = s.endpoints, s.next%len(s.endpoints)
	}
	switch n := s.IntN(15); n {
	case 0, 1, 2, 3:
		*call = expectedCall{request: "POST /execute?output=base64", input: &input, keyed: true,
			response: string(encoded)}
		if s.seq++; s.session == 0 {
			session, calledAt := 1<<52+s.Uint64N(1<<52), time.Now()
			opened := func() {
				if s.session, s.seq = session, 1; time.Now().After(calledAt) {
					call.openedBy = s.endpoints[s.next]
				}
			}
			open := &expectedCall{request: "POST /sessions", harmless: true,
				response: fmt.Sprintf(`{"session": %d}`, session), succeeded: opened}
			s.calls = []*expectedCall{open, call}
		}
		got, err = c.Execute(ctx, input)
		if want = output; call.finalCode == http.StatusGone {
			s.Reach("session expired")
			s.session = 0
		}
	case 4, 5:
		*call = expectedCall{request: "POST /read?output=base64", input: &input, harmless: true,
			response: string(encoded)}
		if want = output; n == 4 {
			got, err = c.Read(ctx, input)
			break
		}
		age := pick(s, time.Nanosecond, 1500*time.Microsecond, time.Minute)
		call.request += fmt.Sprintf("&stale=%dns", age)
		got, err = c.ReadWithin(ctx, input, age)
	case 6:
		count := s.IntN(3)
		*call = expectedCall{request: "POST /init" + []string{"", "?absent=N2", "?absent=N2&absent=N3"}[count],
			minTimeout: 20 * time.Second, response: `{"cluster_id": "id"}`}
		s.bootstrapping = true
		got, err = c.Bootstrap(ctx, []paxos.NodeID{2, 3}[:count]...)
		s.bootstrapping = false
		want = "id"
	case 7:
		call.request = fmt.Sprint("POST /promote/", id)
		err = c.Promote(ctx, id)
	case 8:
		call.request = fmt.Sprint("DELETE /members/", id)
		err = c.Remove(ctx, id)
	case 9:
		call.request = fmt.Sprint("PUT /leader/", id)
		err = c.TransferLeadership(ctx, id)
	case 10:
		call.request, call.response, want = "POST /upgrade", `{"version": 7}`, uint64(7)
		got, err = c.Upgrade(ctx)
	case 11:
		s.sendOnce(call)
		return
	default:
		s.download(call)
		return
	}
	if s.checkResult(err); err == nil {
		require.Equal(s.t, want, got)
	}
	require.Zero(s.t, s.openBodies, "a response's body was not closed")
}

// sendOnce checks that Send makes one attempt, at the given server, and leaves the Client as it
// was.
func (s *clientTest) sendOnce(call *expectedCall) {
	defer func(next int) { s.next = next }(s.next)
	input, key := "input", fmt.Sprint(s.session, "/", s.seq)
	*call = expectedCall{request: "PUT /path", input: &input, keyed: true, minTimeout: 10 * time.Second, response: "7"}
	s.next = s.IntN(len(s.endpoints))
	var got int
	err := s.client.Send(s.ctx, s.endpoints[s.next], "PUT", "/path", key, newTextRequest(input), &got)
	require.LessOrEqual(s.t, call.attempts, 1)
	require.Equal(s.t, len(s.calls) == 0, err == nil && got == 7, "%v", err)
	if refusal, ok := err.(*Refusal); ok {
		require.Equal(s.t, call.unknown, errors.Is(refusal, member.ErrUnknown))
	}
}

// checkResult checks the error of a method against the attempts that it has made.
func (s *clientTest) checkResult(err error) {
	t := s.t
	if len(s.calls) == 0 {
		require.NoError(t, err)
		return
	}
	call := s.calls[0]
	require.Error(t, err)
	require.Equal(t, call.unknown && !call.harmless, errors.Is(err, member.ErrUnknown), "%s: %v", call.request, err)
	require.NotErrorIs(t, err, context.Canceled)
	require.ErrorContains(t, err, call.reason)
	if call.finalCode != 0 {
		require.IsType(t, &Refusal{}, err)
		require.Equal(t, call.finalCode, err.(*Refusal).Code)
		require.Equal(t, call.lastEnd, time.Now())
		return
	}
	s.Reach("deadline")
	deadline, _ := s.ctx.Deadline()
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.Equal(t, deadline, time.Now(), "%v", err)
	if call.attempts == 0 { // The client has tried the next server, without sending anything.
		s.next = (s.next + 1) % len(s.endpoints)
	} else {
		require.Less(t, time.Since(call.lastEnd), 50*time.Millisecond, "the client has stopped retrying")
	}
}

type countedBody struct {
	io.Reader
	close func()
}

func (b countedBody) Close() error { b.close(); return nil }

func fromNode() http.Header { return http.Header{nodeHeader: {"N1"}} }

func (s *clientTest) respond(code int, header http.Header, body io.Reader) *http.Response {
	s.update(func() { s.openBodies++ })
	return &http.Response{StatusCode: code, Header: header, ContentLength: -1,
		Body: countedBody{body, sync.OnceFunc(func() { s.update(func() { s.openBodies-- }) })}}
}

// RoundTrip checks an attempt, and draws its outcome.
func (s *clientTest) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/status" {
		return s.answerStatus()
	}
	if r.URL.Path == "/healthz/live" && s.bootstrapping {
		return s.answerBootstrapProbe(s.calls[0], r)
	}
	if r.URL.Path == "/healthz/live" {
		return s.answerProbe(r)
	}
	if r.URL.Path == "/snapshot" && s.ctx.Err() != nil {
		return nil, s.ctx.Err()
	}
	require.NotEmpty(s.t, s.calls, "a request after a success")
	call := s.calls[0]
	s.checkAttempt(call, r)
	call.attempts++
	defer func() { call.lastEnd = time.Now() }()
	if s.IntN(100) >= s.failures {
		response, err := s.succeed(call, r)
		if err == nil {
			if s.calls = s.calls[1:]; call.attempts > 1 {
				s.Reach("success after a retry")
			}
			return response, nil
		}
		s.next = (s.next + 1) % len(s.endpoints)
		return nil, err
	}
	response, err := s.fail(call, r)
	isOnlyTooSlow := s.ctx.Err() != nil && s.endpoints[s.next] == call.openedBy
	if call.finalCode == 0 && !isOnlyTooSlow {
		s.next = (s.next + 1) % len(s.endpoints)
	}
	return response, err
}

// attemptTimeout returns how long the server of an attempt, counted from 0, may be silent.
func (s *clientTest) attemptTimeout(attempt int) time.Duration {
	return min(time.Second<<min(attempt/len(s.endpoints), 4), 10*time.Second)
}

// answerBootstrapProbe sends any response, after which the request must follow, or stays silent.
func (s *clientTest) answerBootstrapProbe(call *expectedCall, r *http.Request) (*http.Response, error) {
	if s.ctx.Err() != nil {
		return nil, s.ctx.Err()
	}
	require.Equal(s.t, s.endpoints[s.next], "http://"+r.URL.Host)
	if call.probed = s.IntN(200) >= s.failures; call.probed {
		return s.respond(pick(s, 200, 404, 503), nil, strings.NewReader(pick(s, "{}", "<html>"))), nil
	}

	s.Reach("silent before a bootstrap")
	start := time.Now()
	<-r.Context().Done()
	if s.ctx.Err() == nil {
		require.Equal(s.t, s.attemptTimeout(call.attempts), time.Since(start))
		call.reason = ""
	}
	call.attempts++
	call.lastEnd, s.next = time.Now(), (s.next+1)%len(s.endpoints)
	return nil, r.Context().Err()
}

func (s *clientTest) checkAttempt(call *expectedCall, r *http.Request) {
	t, key := s.t, ""
	require.Equal(t, s.bootstrapping, call.probed, "a probe precedes each attempt to bootstrap")
	call.probed = false
	require.Zero(t, call.finalCode, "a request after a final refusal")
	require.Equal(t, call.request, r.Method+" "+r.URL.RequestURI())
	require.Equal(t, s.endpoints[s.next], "http://"+r.URL.Host)
	if call.keyed {
		key = fmt.Sprint(s.session, "/", s.seq)
	}
	require.Equal(t, key, r.Header.Get("Idempotency-Key"))
	if call.attempts > 0 {
		require.Equal(t, 50*time.Millisecond, time.Since(call.lastEnd), "the pause between attempts")
	}
	if call.input != nil {
		var body struct {
			Input  string
			Binary []byte `json:"input_base64"`
		}
		data, err := io.ReadAll(r.Body)
		require.NoError(t, cmp.Or(err, json.Unmarshal(data, &body)))
		require.Equal(t, *call.input, body.Input+string(body.Binary))
		require.NotContains(t, string(data), `\u003c`)
		require.Equal(t, utf8.ValidString(*call.input), body.Binary == nil)
	}
	got, _ := r.Context().Deadline()
	want, _ := s.ctx.Deadline()
	if r.URL.Path != "/snapshot" {
		timeout := s.attemptTimeout(call.attempts)
		if timeout == 10*time.Second {
			s.Reach("longest timeout")
		}
		want = slices.MinFunc([]time.Time{want, time.Now().Add(max(10*time.Second, call.minTimeout))}, time.Time.Compare)
	}
	require.Equal(t, time.Until(want), time.Until(got), "the timeout of attempt %d", call.attempts)
}

// hang waits until the client leaves, which depends on whether the server shows that it works.
func (s *clientTest) hang(call *expectedCall, r *http.Request) {
	start, working := time.Now(), s.IntN(4) == 0
	want := max(s.attemptTimeout(call.attempts-1), call.minTimeout)
	if working {
		s.Reach("slow server")
		want = max(want, 10*time.Second)
	}

	s.update(func() { s.working = working })
	<-r.Context().Done()
	require.LessOrEqual(s.t, time.Since(start), want)
	if s.ctx.Err() == nil {
		require.Equal(s.t, want, time.Since(start))
	}
}

// answerStatus is called by another goroutine.
func (s *clientTest) answerStatus() (*http.Response, error) {
	status := member.Status{Self: 1, Joined: true, LeaderTimeout: time.Second, Stalled: time.Millisecond}
	s.update(func() {
		if s.working {
			status.Leader = 1
		}
	})
	body, err := json.Marshal(StatusOf(status))
	return s.respond(http.StatusOK, fromNode(), strings.NewReader(string(body))), err
}

// connect reports to the client's trace that the request was written to some connections.
func connect(r *http.Request, connections int) {
	if trace := httptrace.ContextClientTrace(r.Context()); trace != nil {
		if trace.GetConn != nil {
			trace.GetConn(r.URL.Host)
		}
		for range connections {
			trace.GotConn(httptrace.GotConnInfo{})
		}
	}
}

func (s *clientTest) succeed(call *expectedCall, r *http.Request) (*http.Response, error) {
	if connect(r, 1); r.URL.Path == "/snapshot" {
		return s.serveDownload(call, r)
	}
	if call.succeeded != nil {
		call.succeeded()
	}
	return s.respond(http.StatusOK, fromNode(), strings.NewReader(call.response)), nil
}

func (s *clientTest) fail(call *expectedCall, r *http.Request) (*http.Response, error) {
	text := fmt.Sprint("failure ", s.Uint32(), strings.Repeat(".", pick(s, 0, 2000)))
	download := r.URL.Path == "/snapshot"
	previous, code, header := call.reason, pick(s, 503, 503, 503, 504, 500), http.Header{}
	call.reason = text
	switch n := s.IntN(20); {
	case n < 6 && !download: // The dial or the connection fails, or hangs.
		connections := s.IntN(2)
		if connect(r, connections); s.IntN(2) == 0 {
			if s.hang(call, r); s.ctx.Err() != nil && call.attempts > 0 {
				call.reason = previous
			}
		}
		call.unknown = call.unknown || connections > 0
		return nil, errors.New(text)
	case n < 7: // A RoundTripper that does not report its connections.
		call.unknown = true
		return nil, errors.New(text)
	case n < 10: // A proxy, another kind of server, or an incomplete response.
		connect(r, 1)
		call.unknown, call.reason = true, ""
		header.Set("Multipaxos-Executed", pick(s, "", "no"))
		code, body := pick(s, 200, 400, 404, 502, 503), pick(s, "", "<html>", `{"error": "x"`)
		if code == http.StatusOK && !download && s.IntN(2) == 0 {
			header.Set(nodeHeader, "N1")
		} else {
			body = pick(s, body, "{}", `{"error": ""}`)
		}
		broken := io.MultiReader(strings.NewReader(`{"error": "x"}`), iotest.ErrReader(io.ErrUnexpectedEOF))
		return s.respond(code, header, pick[io.Reader](s, strings.NewReader(body), broken)), nil
	case n < 12 && (strings.HasPrefix(r.URL.Path, "/promote") || r.URL.Path == "/init"):
		if code = http.StatusMisdirectedRequest; call.attempts > 0 {
			call.reason = previous
		}
	case n < 14 && s.failures < 90:
		code = pick(s, 400, 403, 404, 405, 409, 409, 410, 410, 413, 422, 501)
		if call.finalCode = code; call.unknown {
			s.Reach("refusal after an unknown outcome")
		}
	}
	noEffect := false
	if code == http.StatusMisdirectedRequest || !slices.Contains([]int{410, 422, 500, 504}, code) && s.IntN(4) > 0 {
		header.Set("Multipaxos-Executed", "no")
		noEffect = true
	}
	connections := 1
	if call.keyed {
		connections = pick(s, 1, 1, 1, 2) // http.Transport resends such a request by itself.
	}
	connect(r, connections)
	call.unknown = call.unknown || !noEffect || connections > 1
	return s.respond(code, header, strings.NewReader(fmt.Sprintf(`{"error": %q}`, text))), nil
}
