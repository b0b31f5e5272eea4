package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/testutil/seeded"
	"multipaxos/impl/member"
	"multipaxos/impl/transport"
	"multipaxos/internal/system/pki"
)

var firstSeed = flag.Uint64("first-seed", 0, "first seed of each random test")

// TestRandomRequests sends valid and invalid requests from all kinds of callers to one server,
// whose member is scripted. A model of docs/reference/http.md and docs/operate/security.md predicts
// each call of the member, and each response, audit record and metric.
func TestRandomRequests(t *testing.T) {
	seeded.Test{First: *firstSeed, Seeds: 20, Short: 4, Situations: []string{
		"200", "400", "403", "404", "405", "406", "409", "410", "413", "421", "422", "500", "501", "503", "504",
		"expired on an open connection", "revoked", "previous certificate", "interim response", "unready download",
		"slow download", "aborted download", "blocked log", "abandoned request",
	}}.Run(t, func(t *testing.T, r *seeded.Run) {
		withEnv(t, func(t *testing.T, e *env) {
			s := newServerTest(e, r)
			for i := r.IntN(8); i > 0 && s.ca != nil; i-- {
				s.changeCertificates()
			}
			for i := 0; i < 300 && !t.Failed(); i++ {
				if s.ca != nil && r.IntN(15) == 0 {
					s.changeCertificates()
				}
				s.exchange(s.newScenario())
			}
			s.closeWithSlowLog()
		})
	})
}

type serverTest struct {
	*env
	*seeded.Run
	options  Options
	ca       *testCA // nil without TLS
	embedded bool    // the handler runs in a program's own server
	basic    bool    // the member lacks the optional methods
	exposed  bool    // its address on the in-memory network is not a loopback address
	server   *Server // nil if embedded
	url      string
	callers  []*caller
	counts   map[string]int // of responses, by the labels of their metric

	mu        sync.Mutex
	scenario  *scenario
	records   []auditRecord
	unblocked time.Time // the log accepts no record before this time

	certificate *serverCertificate   // the last one that was installed
	damaged     map[string]bool      // by file
	warnedAt    map[string]time.Time // keyed by the message, without its numbers
}

type serverCertificate struct {
	serial string
	end    time.Time
}

type caller struct {
	client      *http.Client
	name        string           // "anonymous" without a certificate
	files       *transport.Files // nil without TLS
	admin       bool
	end         time.Time
	revoked     bool
	foreign     bool // another authority has issued its certificate
	oldProtocol bool
}

type auditRecord struct{ Msg, Request, Caller, Status string }

func newServerTest(e *env, r *seeded.Run) *serverTest {
	s := &serverTest{env: e, Run: r, embedded: r.IntN(6) == 0, basic: r.IntN(5) == 0, counts: map[string]int{},
		warnedAt: map[string]time.Time{}}
	s.exposed = r.IntN(4) == 0
	listener, err := e.Listen(map[bool]string{false: "127.0.0.1:0", true: "192.0.2.1:0"}[s.exposed])
	require.NoError(e.t, err)
	s.options = Options{Listener: listener, Log: slog.New(auditHandler{s: s})}
	if !s.embedded {
		s.options.Open, s.options.Machine = r.IntN(4) == 0, pick(r, "bank", "bank", "bank", "ledger")
	}
	s.url = "http://" + s.options.Listener.Addr().String()
	s.callers = []*caller{{client: e.http, name: "anonymous"}, {client: e.http, name: "anonymous"},
		{client: &http.Client{Transport: oldProtocol{s}}, name: "anonymous", oldProtocol: true}}
	if r.IntN(2) == 0 {
		s.ca, s.url = new(newCA(e.t)), "https://"+s.options.Listener.Addr().String()
		s.options.TLS = s.ca.write(nil, nil, nil)
		s.renewServerCertificate(transport.Lifetime)
		s.callers = nil
		for range 5 {
			s.callers = append(s.callers, s.newCaller())
		}
	}
	var m Member = &scriptedMember{status: s.memberStatus, call: s.memberCall, write: s.writeState}
	if s.basic {
		m = basicMember{m}
	}
	if s.embedded {
		s.serveEmbedded(m)
		return s
	}
	invalid := s.options
	if invalid.MaxConnections = -1; r.IntN(2) == 0 {
		invalid.MaxConnections, invalid.TLS = 0, &transport.Files{}
	}
	_, err = Open(invalid, m)
	require.Error(e.t, err, "%+v", invalid)
	if s.server, err = Open(s.options, m); s.exposed && s.ca == nil && !s.options.Open {
		require.ErrorIs(e.t, err, transport.ErrExposed)
		s.options.Open = true
		s.server, err = Open(s.options, m)
	}
	require.NoError(e.t, err)
	e.t.Cleanup(func() { assert.NoError(e.t, s.server.Close(context.Background())) })
	return s
}

// oldProtocol sends each request in HTTP/1.0, which has no interim responses and needs no Host.
type oldProtocol struct{ s *serverTest }

func (o oldProtocol) RoundTrip(r *http.Request) (*http.Response, error) {
	var text strings.Builder
	if err := r.Write(&text); err != nil {
		return nil, err
	}
	c := o.s.dial(o.s.url)
	go io.WriteString(c, strings.Replace(strings.Replace(text.String(), " HTTP/1.1\r\n", " HTTP/1.0\r\n", 1),
		"Host: "+r.URL.Host+"\r\n", "", 1))
	return http.ReadResponse(bufio.NewReader(c), r)
}

// closeWithSlowLog checks that Close waits for the records that are still queued.
func (s *serverTest) closeWithSlowLog() {
	if s.embedded || s.t.Failed() {
		return
	}
	s.update(func() { s.unblocked, s.records = time.Now().Add(900*time.Millisecond), nil })
	s.server.handler.audit.Info("administrative request")
	require.NoError(s.t, s.server.Close(s.t.Context()))
	s.update(func() { assert.Len(s.t, s.records, 1, "Close has lost a record") })
}

func (s *serverTest) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *serverTest) serveEmbedded(m Member) {
	listener := s.options.Listener
	if s.ca != nil {
		config, err := s.options.TLS.Client("")
		require.NoError(s.t, err)
		config.ClientCAs, config.ClientAuth = config.RootCAs, tls.VerifyClientCertIfGiven
		listener = tls.NewListener(listener, config)
	}
	h := Handler(m, s.options.Log).(*handler)
	h.bank.isBank.Store(new(true)) // The scripted member expects only the call of each request.
	server := &http.Server{Handler: h, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0)}
	go server.Serve(listener)
	s.t.Cleanup(func() { server.Close() })
}

func (s *serverTest) renewServerCertificate(lifetime time.Duration) {
	cert, key, err := s.ca.IssueFor(lifetime, "127.0.0.1")
	require.NoError(s.t, err)
	require.NoError(s.t, os.WriteFile(s.options.TLS.Cert, cert, 0o600))
	require.NoError(s.t, os.WriteFile(s.options.TLS.Key, key, 0o600))
	if s.server != nil { // The files may be damaged or expired before the next request looks at them.
		_, err := s.server.handler.keyPair.Load()
		require.NoError(s.t, err)
	}
	bundle, err := pki.Parse(cert)
	require.NoError(s.t, err)
	leaf := bundle.Certs[0]
	s.update(func() {
		s.certificate, s.damaged = &serverCertificate{leaf.SerialNumber.String(), leaf.NotAfter}, map[string]bool{}
	})
}

func (s *serverTest) newCaller() *caller {
	c := &caller{name: fmt.Sprint("caller", s.Uint32()), admin: s.IntN(3) > 0}
	role := transport.Application
	if c.admin {
		role = transport.Admin
	}
	ca := *s.ca
	if c.foreign = s.IntN(12) == 0; c.foreign {
		ca = newCA(s.t)
	}
	c.files = ca.write(ca.IssueClient(pick(s, transport.Lifetime, transport.Lifetime, 10*time.Minute), c.name, role))
	config, err := c.files.Client("")
	require.NoError(s.t, err)
	if c.end = config.Certificates[0].Leaf.NotAfter; !c.foreign && s.IntN(6) == 0 {
		c.name, c.end, config.Certificates = "anonymous", time.Now().Add(transport.Lifetime), nil
	}
	// Like a health check, the caller accepts an expired certificate.
	config.InsecureSkipVerify = true
	config.VerifyConnection = func(state tls.ConnectionState) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.damaged) > 0 {
			s.Reach("previous certificate")
		}
		assert.Equal(s.t, s.certificate.serial, state.PeerCertificates[0].SerialNumber.String(), "the server's certificate")
		return nil
	}
	httpTransport := s.HTTPTransport("127.0.0.2")
	httpTransport.TLSClientConfig, c.client = config, &http.Client{Transport: httpTransport}
	s.t.Cleanup(httpTransport.CloseIdleConnections)
	return c
}

func (s *serverTest) changeCertificates() {
	i := s.IntN(len(s.callers))
	switch c, n := s.callers[i], s.IntN(8); {
	case n < 3 || s.embedded || c.foreign || c.revoked:
		s.callers[i] = s.newCaller()
	case n == 3:
		s.ca.revoke(c.files)
		c.revoked = true
		time.Sleep(pki.ReloadInterval)
	case n == 4:
		time.Sleep(10 * time.Minute)
	case n == 5:
		s.renewServerCertificate(pick(s, transport.Lifetime, 10*time.Minute))
	case n == 6:
		path := pick(s, s.options.TLS.Key, s.options.TLS.Cert)
		require.NoError(s.t, os.WriteFile(path, nil, 0o600))
		s.update(func() { s.damaged[path] = true })
		fallthrough
	default:
		c.client.CloseIdleConnections()
	}
}

// accessOf repeats docs/reference/http.md, so that the model does not trust the table of routes.
func accessOf(route string) accessLevel {
	switch route {
	case "GET /healthz", "GET /healthz/live", "GET /metrics":
		return publicAccess
	case "GET /snapshot", "DELETE /members/{member}", "PUT /leader/{member}", "POST /upgrade", "POST /init",
		"POST /promote/{member}":
		return adminAccess
	}
	return applicationAccess
}

// denies reports whether the server must respond with 403.
func (s *serverTest) denies(p *scenario) bool {
	c, access := p.caller, accessOf(p.route)
	anonymous := c.name == "anonymous"
	switch {
	case access == publicAccess:
		return false
	case p.crossSite && p.method != http.MethodGet:
		return true
	case s.options.Open:
		return false
	case s.ca == nil:
		return p.foreignHost && !s.exposed
	case s.embedded:
	case anonymous:
		return true
	case c.revoked:
		s.Reach("revoked")
		return true
	case time.Now().After(c.end):
		return true
	}
	return access == adminAccess && !anonymous && !c.admin
}

func (s *serverTest) memberStatus() member.Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.scenario == nil { // A renewal precedes the first request.
		return member.Status{}
	}
	return s.scenario.statusAt(time.Since(s.scenario.start))
}

func (s *serverTest) memberCall(ctx context.Context, description string) (string, error) {
	s.mu.Lock()
	p := s.scenario
	p.ctx, p.calls = ctx, append(p.calls, description)
	assert.True(s.t, accessOf(p.route) != adminAccess || len(s.records) == 1 || time.Now().Before(s.unblocked),
		"%s was not logged before it ran", description)
	s.mu.Unlock()
	select {
	case <-time.After(p.delay):
		return p.output, p.err
	case <-ctx.Done():
		if p.route == "GET /snapshot" {
			return "", context.Cause(ctx)
		}
		return "", p.err
	}
}

var number = regexp.MustCompile(`\d+`)

type auditHandler struct {
	s     *serverTest
	attrs []slog.Attr
}

func (h auditHandler) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }
func (h auditHandler) WithGroup(string) slog.Handler                { return h }

func (h auditHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return auditHandler{h.s, slices.Concat(h.attrs, attrs)}
}

func (h auditHandler) Handle(_ context.Context, r slog.Record) error {
	h.s.mu.Lock()
	wait := time.Until(h.s.unblocked)
	h.s.mu.Unlock()
	time.Sleep(wait)
	values := map[string]string{}
	for _, a := range slices.AppendSeq(slices.Clone(h.attrs), r.Attrs) {
		values[a.Key] = a.Value.String()
	}
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	if strings.HasPrefix(r.Message, "administrative") {
		h.s.records = append(h.s.records, auditRecord{r.Message, values["request"], values["caller"], values["status"]})
	} else if r.Level == slog.LevelWarn {
		text := number.ReplaceAllString(r.Message+values["error"], "")
		assert.GreaterOrEqual(h.s.t, r.Time.Sub(h.s.warnedAt[text]), time.Minute, "repeated warning: %s", text)
		h.s.warnedAt[text] = r.Time
	}
	return nil
}

// exchange sends a request, and compares all that follows with the prediction.
func (s *serverTest) exchange(p *scenario) {
	denied, interim := s.denies(p), 0
	ctx := httptrace.WithClientTrace(s.t.Context(), &httptrace.ClientTrace{
		Got1xxResponse: func(int, textproto.MIMEHeader) error { interim++; return nil }})
	request, err := http.NewRequestWithContext(ctx, p.method, s.url+p.target(), strings.NewReader(p.body))
	require.NoError(s.t, err)
	if request.Header, request.Host = p.header, p.host; p.body != "" && !p.caller.oldProtocol && s.IntN(4) == 0 {
		request.ContentLength = -1
	}
	slack := time.Duration(0)
	s.mu.Lock()
	if p.start, s.scenario, s.records = time.Now(), p, nil; p.route != "GET /snapshot" && s.IntN(20) == 0 {
		s.Reach("blocked log")
		s.unblocked, slack = time.Now().Add(15*time.Second), 50*time.Millisecond
	}
	s.mu.Unlock()
	defer func() {
		if s.t.Failed() {
			s.t.Logf("%s %s of %+v with %v and host %q: %.200q\nserver: %+v, embedded: %v, basic: %v\nstatus: %+v",
				p.method, p.target(), p.caller, p.header, p.host, p.body, s.options, s.embedded, s.basic, p.statuses[0])
		}
	}()

	expired := s.ca != nil && time.Now().After(p.caller.end)
	if served := !denied && !expired && !p.caller.foreign && len(p.refusals) == 0; served && p.took > time.Second &&
		(p.err != nil || p.route == "GET /snapshot") && !p.caller.oldProtocol && s.IntN(4) == 0 {
		s.abandon(p, request)
		return
	}
	response, err := p.caller.client.Do(request)
	if (err != nil && expired || p.caller.foreign) && !s.options.Open {
		s.settle()
		require.Error(s.t, err, "the handshake must fail")
		require.Empty(s.t, p.calls)
		return
	}
	require.NoError(s.t, err)
	took := time.Since(p.start)
	body, complete := s.readBody(p, response)
	s.settle()

	got := outcome{response.StatusCode, unknownEffect}
	if response.Header.Get("Multipaxos-Executed") == "no" {
		got.effect = noEffect
	}
	s.Reach(fmt.Sprint(got.code))
	s.checkHeaders(p, response, body)
	if denied {
		if p.refusals = []int{http.StatusForbidden}; expired && !s.options.Open {
			s.Reach("expired on an open connection")
		}
	}
	if len(p.refusals) > 0 {
		require.Contains(s.t, p.refusals, got.code, "%s", body)
		require.Equal(s.t, noEffect, got.effect)
		require.Empty(s.t, p.calls)
		require.LessOrEqual(s.t, took, slack)
	} else {
		require.Equal(s.t, p.want, got, "%.300s", body)
		require.True(s.t, strings.Join(p.calls, "\n") == p.call, "got the calls %.200q, want %.200q", p.calls, p.call)
		require.True(s.t, p.took <= took && took <= p.took+slack, "the response took %v, want %v", took, p.took)
		require.Equal(s.t, p.interim, interim, "interim responses")
		require.Equal(s.t, !p.truncated, complete, "the response is complete")
		if complete {
			p.checkBody(body)
		}
	}
	s.checkRecords(p, denied, got.code)
}

// abandon hangs up while the member works on a request, which must end the member's call.
func (s *serverTest) abandon(p *scenario, request *http.Request) {
	s.Reach("abandoned request")
	ctx, cancel := context.WithTimeout(request.Context(), time.Second)
	defer cancel()
	response, err := p.caller.client.Do(request.WithContext(ctx))
	// TLS announces the end of a connection before it closes it. The server's response to that may
	// still arrive, and net/http prefers a response to an error.
	if err == nil && s.ca != nil {
		response.Body.Close()
		require.NotEqual(s.t, http.StatusOK, response.StatusCode)
		err = ctx.Err()
	}
	require.ErrorIs(s.t, err, context.DeadlineExceeded)
	synctest.Wait()
	require.Error(s.t, p.ctx.Err(), "the member's call outlives its client")
	s.settle()
	if p.route == "GET /snapshot" {
		p.want.code = http.StatusServiceUnavailable
	}
	s.checkRecords(p, false, p.want.code)
}

// settle waits until the server has finished the request and has written its log.
func (s *serverTest) settle() {
	synctest.Sleep(time.Until(s.unblocked))
}

func (s *serverTest) readBody(p *scenario, response *http.Response) (body string, complete bool) {
	defer response.Body.Close()
	var text strings.Builder
	for {
		if response.StatusCode == http.StatusOK {
			time.Sleep(p.readPause)
		}
		if _, err := io.CopyN(&text, response.Body, 100<<10); err != nil {
			return text.String(), err == io.EOF
		}
	}
}

func (s *serverTest) checkHeaders(p *scenario, response *http.Response, body string) {
	code, header, allow := response.StatusCode, response.Header, ""
	if code == http.StatusMethodNotAllowed {
		allow = strings.Replace(p.allowed, "GET", "GET, HEAD", 1)
	}
	require.Equal(s.t, allow, header.Get("Allow"))
	require.Equal(s.t, code == http.StatusServiceUnavailable, header.Get("Retry-After") != "", "status %d", code)
	if code != http.StatusOK {
		var decoded struct{ Error string }
		require.NoError(s.t, json.Unmarshal([]byte(body), &decoded), "%.200s", body)
		require.NotEmpty(s.t, decoded.Error)
		require.Less(s.t, len(body), 2000, "an error repeats too much of the request")
		require.Equal(s.t, "application/json", header.Get("Content-Type"))
	} else if p.route != "GET /metrics" {
		require.Equal(s.t, cmp.Or(p.contentType, "application/json"), header.Get("Content-Type"))
		require.NotEmpty(s.t, header.Get("Content-Length"))
	}
}

// checkRecords checks the audit log, and counts the response for the next check of the metrics.
func (s *serverTest) checkRecords(p *scenario, denied bool, code int) {
	if !strings.HasPrefix(p.route, "/") {
		s.counts[fmt.Sprintf(`request_seconds_count{code="%d",request=%q}`, code, p.route)]++
	}
	request, name := fmt.Sprintf("%s %.80s", p.method, p.target()), p.caller.name
	if s.options.Open {
		name = "anonymous" // The server has not asked for a certificate.
	}
	var want []auditRecord
	switch {
	case accessOf(p.route) != adminAccess:
	case denied:
		want = []auditRecord{{"administrative request denied", request, name, ""}}
	default:
		want = []auditRecord{{"administrative request", request, name, ""},
			{"administrative request finished", request, name, fmt.Sprint(code)}}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	require.Equal(s.t, want, s.records)
}
