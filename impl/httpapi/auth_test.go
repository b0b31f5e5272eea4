package httpapi

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/transport"
	"multipaxos/internal/system/atomicfile"
	"multipaxos/internal/system/pki"
)

// A testCA keeps an authority's certificate in one file, which servers and clients share.
type testCA struct {
	*transport.Authority
	t    *testing.T
	path string
}

func newCA(t *testing.T) testCA {
	authority, cert, _, err := transport.NewAuthority("test")
	require.NoError(t, err)
	ca := testCA{authority, t, filepath.Join(t.TempDir(), "ca.pem")}
	require.NoError(t, os.WriteFile(ca.path, cert, 0o600))
	return ca
}

func (ca testCA) write(cert, key []byte, err error) *transport.Files {
	require.NoError(ca.t, err)
	dir := ca.t.TempDir()
	f := &transport.Files{CA: ca.path, Cert: filepath.Join(dir, "cert.pem"), Key: filepath.Join(dir, "cert.key")}
	require.NoError(ca.t, os.WriteFile(f.Cert, cert, 0o600))
	require.NoError(ca.t, os.WriteFile(f.Key, key, 0o600))
	return f
}

func (ca testCA) revoke(f *transport.Files) {
	cert, err := os.ReadFile(f.Cert)
	require.NoError(ca.t, err)
	file, err := ca.Revoke(cert)
	require.NoError(ca.t, err)
	require.NoError(ca.t, atomicfile.WriteFile(ca.path, file, 0o600))
}

func (e *env) serveTLS(ca testCA, open bool) string {
	return "https://" + e.open(Options{TLS: ca.write(ca.Issue("127.0.0.1")), Open: open}, newBank()).Addr().String()
}

// tlsClient returns a client that presents the certificate in f, or none if anonymous is set.
func (e *env) tlsClient(f *transport.Files, anonymous bool) *http.Client {
	config, err := f.Client("")
	require.NoError(e.t, err)
	if anonymous {
		config.Certificates = nil
	}
	transport := e.HTTPTransport("127.0.0.2")
	transport.TLSClientConfig = config
	e.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

func TestAccessControlOfEveryRoute(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		ca := newCA(t)
		url, openURL := e.serveTLS(ca, false), e.serveTLS(ca, true)
		application := ca.write(ca.IssueClient(time.Hour, "shop", transport.Application))
		revoked := ca.write(ca.IssueClient(time.Hour, "former", transport.Admin))
		ca.revoke(revoked)
		public := "GET /healthz, GET /healthz/live, GET /metrics,"
		restricted := public + " POST /execute, POST /read, POST /sessions, GET /status," +
			" GET /accounts/{account}, POST /transfers, POST /deposits,"
		for name, test := range map[string]struct {
			client  *http.Client
			allowed string // "" means all routes
		}{
			"anonymous":      {e.tlsClient(application, true), public},
			"revoked":        {e.tlsClient(revoked, false), public},
			"application":    {e.tlsClient(application, false), restricted},
			"administrator":  {e.tlsClient(ca.write(ca.IssueClient(time.Hour, "ops", transport.Admin)), false), ""},
			"default client": {e.tlsClient(ca.write(ca.Issue("client.test")), false), ""},
		} {
			for _, r := range newHandler(Options{}, newBank()).routes() {
				request := strings.NewReplacer("{member}", "N1", "{account}", "alice").Replace(r.pattern)
				allowed := test.allowed == "" || strings.Contains(test.allowed, r.pattern+",")
				assert.Equal(t, allowed, send(t, test.client, url, request).code != 403, "%s: %s", name, request)
				assert.NotEqual(t, 403, send(t, test.client, openURL, request).code, "%s: %s", name, request)
			}
		}
		synctest.Wait()
		for _, line := range []string{
			`msg="administrative request" request="DELETE /members/N1" from=127.0.0.2:\d+ caller=ops serial=\w+\n`,
			`msg="administrative request finished" request="DELETE /members/N1" .* caller=ops .* status=409\n`,
			`msg="administrative request denied" request="GET /snapshot" .* caller=shop `,
			`msg="administrative request denied" request="GET /snapshot" .* caller=former .* is revoked"\n`,
			`msg="administrative request denied" request="GET /snapshot" .* caller=anonymous `,
			`msg="administrative request" request="POST /upgrade" .* caller=anonymous\n`,
		} {
			assert.Regexp(t, line, e.log.String())
		}
	})
}

// The server and the program's own listener both put a verified certificate into the request.
func TestCertificateWithoutARoleHasNoRights(t *testing.T) {
	const company, own = "Company CA", "authority of cluster bank"
	m := newBank()
	m.status.Cluster = "bank"
	handler := Handler(m, discardLog)
	for name, test := range map[string]struct {
		issuer, host string
		units        []string
		read, backup int
	}{
		"another service":        {company, "wiki.example.org", []string{"Intranet"}, 403, 403},
		"another cluster's node": {company, "n1.shop", nil, 403, 403},
		"node":                   {company, "n63.bank", nil, 200, 200},
		"administrator":          {company, "", []string{"Operations", "multipaxos administrator"}, 200, 200},
		"application":            {company, "n1.bank", []string{"multipaxos application"}, 200, 403},
		"both roles":             {company, "", []string{pki.AdminUnit, pki.ApplicationUnit}, 200, 403},
		"earlier release":        {own, "client.bank", nil, 200, 200},
	} {
		cert := &x509.Certificate{SerialNumber: big.NewInt(1), Issuer: pkix.Name{CommonName: test.issuer},
			Subject: pkix.Name{OrganizationalUnit: test.units}, DNSNames: []string{test.host}}
		codes := map[string]int{"/accounts/alice": test.read, "/snapshot": test.backup, "/healthz": 200}
		for path, want := range codes {
			r, w := httptest.NewRequest(http.MethodGet, "https://localhost"+path, nil), httptest.NewRecorder()
			r.TLS.VerifiedChains = [][]*x509.Certificate{{cert}}
			handler.ServeHTTP(w, r)
			assert.Equal(t, want, w.Code, "%s: %s", name, path)
			if want == 403 && test.read == 403 {
				assert.Contains(t, w.Body.String(), pki.AdminUnit, "the error must name the remedy")
			}
		}
	}
}

func TestOnlyDenialsAreLoggedEveryTime(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		ca := newCA(t)
		url := e.serveTLS(ca, false)
		anonymous := e.tlsClient(ca.write(ca.Issue("unused")), true)
		for range 20 {
			e.dial(strings.Replace(url, "https", "http", 1)).Close() // a load balancer's TCP check
			send(t, anonymous, url, "POST /upgrade").expect(t, 403, "")
		}
		synctest.Wait()
		assert.Equal(t, 1, strings.Count(e.log.String(), "TLS handshake error"))
		assert.Equal(t, 20, strings.Count(e.log.String(), "administrative request denied"))
	})
}

func TestHealthChecksWhileCertificatesChange(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		ca := newCA(t)
		files, renewed := ca.write(ca.IssueFor(time.Hour, "127.0.0.1")), ca.write(ca.Issue("127.0.0.1"))
		url := "https://" + e.open(Options{TLS: files}, newBank()).Addr().String()
		probe := func(request string) response { // Like the kubelet, it verifies nothing.
			client := e.tlsClient(renewed, true)
			client.Transport.(*http.Transport).TLSClientConfig.InsecureSkipVerify = true
			return send(t, client, url, request)
		}
		probe("GET /healthz").expect(t, 200, "")
		time.Sleep(time.Hour)
		probe("GET /healthz").expect(t, 503, "the certificate in cert.pem expired on ")
		probe("GET /metrics").expect(t, 200, "\nmultipaxos_ready 0\n")

		cert, err := os.ReadFile(renewed.Cert)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(files.Cert, cert, 0o600)) // The key is still the old one.
		probe("GET /healthz/live").expect(t, 200, "")
		assert.Contains(t, e.log.String(), "using the previous ones")
	})
}

func TestServerPresentsOnlyUsableRenewals(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		ours, foreign, m := newCA(t), newCA(t), newBank()
		m.status.Cluster = "test"
		const host, name = "127.0.0.1", "n1.test"
		for title, test := range map[string]struct {
			first   string
			renewed *transport.Files
			usable  bool
		}{
			"renewed":                     {name, ours.write(ours.Issue(name, host)), true},
			"another node's":              {name, ours.write(ours.Issue("n2.test", host)), false},
			"another authority's":         {name, foreign.write(foreign.Issue(name, host)), false},
			"for HTTP, another authority": {"api", foreign.write(foreign.Issue(host)), true},
			"for HTTP, expired":           {"api", ours.write(ours.IssueFor(time.Minute, host)), false},
		} {
			files := ours.write(ours.IssueFor(time.Hour, test.first, host))
			url := "https://" + e.open(Options{TLS: files}, m).Addr().String()
			want := files
			if test.usable {
				want = test.renewed
			}
			chain, err := pki.Read(want.Cert)
			require.NoError(t, err)
			client := e.tlsClient(want, true)
			time.Sleep(time.Minute)
			require.NoError(t, os.Rename(test.renewed.Cert, files.Cert))
			require.NoError(t, os.Rename(test.renewed.Key, files.Key))

			response, err := client.Get(url + "/healthz")
			require.NoError(t, err, title)
			require.NoError(t, response.Body.Close())
			assert.Equal(t, http.StatusOK, response.StatusCode, title)
			assert.True(t, chain.Certs[0].Equal(response.TLS.PeerCertificates[0]), title)
			send(t, client, url, "GET /metrics").
				expect(t, 200, fmt.Sprintln("_end_timestamp_seconds", float64(chain.Certs[0].NotAfter.Unix())))
		}
		assert.Contains(t, e.log.String(), "using the previous ones")
	})
}

func TestBlockedLogStallsNoRequest(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		unread, log := io.Pipe()
		defer unread.Close()
		url := e.serveFunc(Handler(newBank(), slog.New(slog.NewTextHandler(log, nil))).ServeHTTP)
		e.do(url, "PUT /leader/N1").expect(t, 200, "")
	})
}

func TestOpenConnectionLosesAccessWithItsCertificate(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		ca := newCA(t)
		url := e.serveTLS(ca, false)
		files := ca.write(ca.IssueClient(time.Hour, "shop", transport.Application))
		revoked, expiring := e.tlsClient(files, false), e.tlsClient(ca.write(ca.IssueFor(time.Hour, "old")), false)
		send(t, revoked, url, "GET /status").expect(t, 200, "")
		ca.revoke(files)
		time.Sleep(pki.ReloadInterval)
		send(t, revoked, url, "GET /status").expect(t, 403, "is revoked")
		send(t, expiring, url, "GET /status").expect(t, 200, "")

		require.NoError(t, os.Truncate(ca.path, 0)) // as in the middle of a copy
		time.Sleep(pki.ReloadInterval)
		send(t, revoked, url, "GET /status").expect(t, 403, "is revoked")
		send(t, expiring, url, "GET /status").expect(t, 200, "")
		time.Sleep(time.Hour)
		send(t, expiring, url, "GET /status").expect(t, 403, "has expired")
	})
}

func TestHandlerEnforcesRolesInAnotherServer(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		ca := newCA(t)
		client := e.tlsClient(ca.write(ca.IssueClient(time.Hour, "shop", transport.Application)), false)
		for mutual, code := range map[bool]int{false: 200, true: 403} {
			config, err := ca.write(ca.Issue("127.0.0.1")).Server(mutual)
			require.NoError(t, err)
			l, s := e.listen(), &http.Server{Handler: Handler(newBank(), discardLog)}
			go s.Serve(tls.NewListener(l, config))
			send(t, client, "https://"+l.Addr().String(), "GET /accounts/alice").expect(t, 200, "100")
			send(t, client, "https://"+l.Addr().String(), "GET /snapshot").expect(t, code, "")
			require.NoError(t, s.Close())
		}
	})
}

func TestBrowserRequestsFromOtherSitesAreRejected(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newBank()
		url := e.serve(m)
		for _, header := range [][]string{
			{"Sec-Fetch-Site", "cross-site"}, {"Origin", "http://site.example"}, {"Host", "site.example"},
		} {
			e.do(url, transferRequest, header...).expect(t, 403, `{"error":`)
		}
		self, err := os.Hostname()
		require.NoError(t, err)
		for _, host := range []string{"localhost:80", "LocalHost", "127.0.0.1", "[::1]:80", "192.0.2.1", self} {
			e.do(url, "GET /accounts/alice", "Host", host).expect(t, 200, `{"balance":100}`)
		}
		for _, path := range []string{"/healthz", "/healthz/live", "/metrics"} {
			e.do(url, "GET "+path, "Host", "site.example").expect(t, 200, "")
		}
		c := e.dial(url)
		_, err = io.WriteString(c, "GET /accounts/alice HTTP/1.0\r\n\r\n") // without a Host header
		require.NoError(t, err)
		data, err := io.ReadAll(c)
		require.NoError(t, err)
		assert.Contains(t, string(data), `{"balance":100}`)

		url = "http://" + e.open(Options{Open: true}, m).Addr().String()
		e.do(url, "GET /accounts/alice", "Host", "site.example").expect(t, 200, `{"balance":100}`)
	})
}

// Open rejects these options before it opens a socket.
func TestInvalidOptions(t *testing.T) {
	_, err := Open(Options{Address: "192.0.2.1:8001"}, newBank())
	assert.ErrorIs(t, err, transport.ErrExposed)
	_, err = Open(Options{Address: "8001"}, newBank())
	assert.ErrorContains(t, err, "is not host:port")
	_, err = Open(Options{Address: "127.0.0.1:0", MaxConnections: -1}, newBank())
	assert.ErrorContains(t, err, "is negative")
	_, err = Open(Options{Address: "127.0.0.1:0", TLS: &transport.Files{}}, newBank())
	assert.ErrorIs(t, err, os.ErrNotExist)
}
