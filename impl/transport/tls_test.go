package transport

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/system/pki"
)

const day = 24 * time.Hour

// A testCA writes the files of an authority and its certificates.
type testCA struct {
	*Authority
	t         *testing.T
	cert, key []byte
}

func newCA(t *testing.T) testCA {
	a, cert, key, err := NewAuthority("test")
	require.NoError(t, err)
	return testCA{a, t, cert, key}
}

func (ca testCA) write(cert, key []byte, err error) *Files {
	require.NoError(ca.t, err)
	dir := ca.t.TempDir()
	f := &Files{filepath.Join(dir, "ca.pem"), filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")}
	writeFile(ca.t, f.CA, ca.cert)
	writeFile(ca.t, f.Cert, cert)
	writeFile(ca.t, f.Key, key)
	return f
}

// secure gives a member its own certificate.
func (ca testCA) secure(o *Options) { o.TLS = ca.write(ca.Issue(MemberName("test", o.Self))) }

func writeFile(t *testing.T, path string, data []byte) {
	require.NoError(t, os.WriteFile(path, data, 0o600))
}

func readFile(t *testing.T, path string) []byte {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	return data
}

func leaf(t *testing.T, f *Files) *x509.Certificate {
	b, err := pki.Read(f.Cert)
	require.NoError(t, err)
	return b.Certs[0]
}

// dialTLS starts TLS on a connection to N1.
func dialTLS(t *testing.T, c net.Conn, f *Files) net.Conn {
	config, err := f.Client("n1.test")
	require.NoError(t, err)
	return tls.Client(c, config)
}

// secureBothEnds completes a TLS handshake between the two ends of a connection.
func secureBothEnds(t *testing.T, dialed, accepted net.Conn) (client, server *tls.Conn) {
	ca := newCA(t)
	config, err := ca.write(ca.Issue("n1.test")).Client("n1.test")
	require.NoError(t, err)
	config.SessionTicketsDisabled = true // closing a socket with unread data would reset it
	client, server = newTLSClient(dialed, config), tls.Server(accepted, config)

	served := make(chan error, 1)
	go func() { served <- server.Handshake() }()
	require.NoError(t, client.Handshake())
	require.NoError(t, <-served)
	return client, server
}

func TestFramesAreDeliveredOverTLS(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		nodes := n.startAll(2, newCA(t).secure)
		requireDelivery(t, nodes[0], nodes[1], "ping", false)
		requireDelivery(t, nodes[1], nodes[0], strings.Repeat("bulk", 1<<19), true)
	})
}

func TestUntrustedCertificatesAreRejected(t *testing.T) {
	for _, test := range []struct {
		name       string
		files      func(ours, foreign testCA) *Files // for N2
		log1, log2 string
	}{
		{"another authority", func(_, foreign testCA) *Files {
			return foreign.write(foreign.Issue("n2.test"))
		}, "unknown authority", "unknown authority"},
		{"another issuer", func(ours, foreign testCA) *Files {
			return ours.write(foreign.Issue("n2.test"))
		}, "unknown authority", "unknown certificate authority"},
		{"no TLS", func(_, _ testCA) *Files {
			return nil
		}, "first record does not look like a TLS handshake", "does only one side use TLS?"},
	} {
		t.Run(test.name, func(t *testing.T) {
			withNet(t, func(t *testing.T, n testNet) {
				ca := newCA(t)
				one := n.start(1, 2, ca.secure)
				two := n.start(2, 2, func(o *Options) { o.TLS = test.files(ca, newCA(t)) })
				settle()
				assert.Contains(t, one.log.String(), test.log1)
				assert.Contains(t, two.log.String()+two.Status()[0].LastError, test.log2)
				requireDisconnected(t, one, two)
			})
		})
	}
}

func TestUnusableRenewalKeepsThePreviousCertificate(t *testing.T) {
	only := func(usage ...x509.ExtKeyUsage) func(*x509.Certificate) {
		return func(c *x509.Certificate) { c.ExtKeyUsage = usage }
	}
	for reason, edit := range map[string]func(c *x509.Certificate){
		"does not match":         func(c *x509.Certificate) { c.PublicKey, _, _ = ed25519.GenerateKey(nil) },
		"not n1.test":            func(c *x509.Certificate) { c.DNSNames = []string{"n2.test"} },
		"valid for clients":      only(x509.ExtKeyUsageServerAuth),
		"incompatible key usage": only(x509.ExtKeyUsageClientAuth),
		"valid only from":        func(c *x509.Certificate) { c.NotBefore = time.Now().Add(2 * day) },
	} {
		withNet(t, func(t *testing.T, n testNet) {
			ca := newCA(t)
			one := n.start(1, 2, ca.secure)
			synctest.Wait()
			renewed := leaf(t, one.options.TLS)
			edit(renewed)
			issuer, err := tls.X509KeyPair(ca.cert, ca.key)
			require.NoError(t, err)
			renewed.Raw, err = x509.CreateCertificate(rand.Reader, renewed, issuer.Leaf, renewed.PublicKey, issuer.PrivateKey)
			require.NoError(t, err)
			writeFile(t, one.options.TLS.Cert, (&pki.Bundle{Certs: []*x509.Certificate{renewed}}).PEM())

			two := n.start(2, 2, ca.secure)
			settle()
			requireDelivery(t, one, two, "ping", false)
			requireDelivery(t, two, one, "pong", false)
			assert.Regexp(t, "using the previous one.*"+reason, one.log.String())
		})
	}
}

// Without the authority's file, a revocation could be missed.
func TestMissingAuthorityDelaysConnections(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		ca := newCA(t)
		one := n.start(1, 2, ca.secure)
		require.NoError(t, os.Remove(one.options.TLS.CA))
		two := n.start(2, 2, ca.secure)
		settle()
		requireDisconnected(t, one, two)
		assert.Contains(t, one.log.String(), "cannot start TLS")
		writeFile(t, one.options.TLS.CA, ca.cert)
		settle()
		requireDelivery(t, one, two, "ping", false)
	})
}

func TestDialerNeedsTLS13AndACertificate(t *testing.T) {
	for want, change := range map[string]func(*tls.Config){
		"unsupported versions":         func(c *tls.Config) { c.MinVersion, c.MaxVersion = 0, tls.VersionTLS12 },
		"didn't provide a certificate": func(c *tls.Config) { c.Certificates = nil },
	} {
		withNet(t, func(t *testing.T, n testNet) {
			ca := newCA(t)
			one := n.start(1, 2, ca.secure)
			config, err := ca.write(ca.Issue("n2.test")).Client("n1.test")
			require.NoError(t, err)
			change(config)

			_, err = tls.Client(n.dial(one), config).Read(make([]byte, 1))
			require.Error(t, err)
			settle()
			require.Contains(t, one.log.String(), want)
		})
	}
}

func TestCertificateMustNameTheDialer(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		ca := newCA(t)
		one := n.start(1, 3, ca.secure)
		dialAs := func(from paxos.NodeID, f *Files) error {
			c := dialTLS(t, n.dial(one), f)
			greeting := hello{Cluster: "test", Config: 7, From: from, To: 1, Release: oldestRelease,
				claim: claim{Process: 1}}
			require.NoError(t, writeMessage(c, greeting))
			return replyError(c)
		}
		three := ca.write(ca.Issue("n3.test"))
		require.NoError(t, dialAs(3, three))
		for _, f := range []*Files{three, ca.write(ca.IssueClient(day, "n2.test", Admin))} {
			require.ErrorContains(t, dialAs(2, f), "peer did not present the certificate of n2.test")
		}
		o := Options{Cluster: "test", Self: 2, Members: one.options.Members, TLS: three}
		_, err := Start(o, nil)
		require.ErrorContains(t, err, "is not the certificate of n2.test")
		o.TLS = &Files{CA: "missing"}
		_, err = Start(o, nil)
		require.Error(t, err)
	})
}

func TestRevocationDisconnectsMember(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		ca := newCA(t)
		nodes := n.startAll(3, ca.secure)
		file, err := ca.Revoke(readFile(t, nodes[1].options.TLS.Cert))
		require.NoError(t, err)
		writeFile(t, nodes[0].options.TLS.CA, file)
		for range 2 { // first the established connections, then new ones
			settle()
			requireDisconnected(t, nodes[0])
		}
		assert.Contains(t, nodes[0].log.String(), "is revoked")
		requireDelivery(t, nodes[0], nodes[2], "unaffected", false)
	})
}

func TestRevocationListSurvivesRewrites(t *testing.T) {
	ca, foreign := newCA(t), newCA(t)
	first, second, valid := ca.write(ca.Issue("a")), ca.write(ca.Issue("b")), ca.write(ca.Issue("c"))
	file := append(foreign.cert, ca.cert...)
	for _, f := range []*Files{first, second, second} {
		a, err := ReadAuthority(file, ca.key)
		require.NoError(t, err)
		_, err = a.Revoke(readFile(t, f.Cert))
		require.NoError(t, err)
		file, err = a.Renew(Lifetime)
		require.NoError(t, err)
	}
	b, err := pki.Parse(file)
	require.NoError(t, err)
	assert.Len(t, b.Certs, 2)
	require.Len(t, b.CRLs, 1)
	assert.Len(t, b.CRLs[0].RevokedCertificateEntries, 2)
	assert.NoError(t, b.CRLs[0].CheckSignatureFrom(b.Certs[1]))
	assert.Error(t, b.CheckRevoked(leaf(t, first)))
	assert.Error(t, b.CheckRevoked(leaf(t, second)))
	assert.NoError(t, b.CheckRevoked(leaf(t, valid)))

	_, err = pki.Parse(file[:len(file)-40])
	assert.ErrorContains(t, err, "invalid revocation list", "a truncated file must not lift revocations")
	_, err = foreign.Revoke(readFile(t, valid.Cert))
	assert.ErrorContains(t, err, "not issued by this authority")
	_, err = ca.Revoke(file[:len(file)-40])
	assert.ErrorContains(t, err, "invalid revocation list")
	_, err = ReadAuthority(ca.cert, foreign.key)
	assert.ErrorContains(t, err, "does not match")
}

func TestRenewedAuthorityWorksWithOldFiles(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		ca := newCA(t)
		var old [2]Options
		for i := range old {
			old[i].Self = paxos.NodeID(i + 1)
			ca.secure(&old[i])
		}
		time.Sleep(Lifetime - 10*day)
		var err error
		ca.cert, err = ca.Renew(Lifetime)
		require.NoError(t, err)
		one, two := n.start(1, 2, ca.secure), n.start(2, 2, func(o *Options) { o.TLS = old[1].TLS })
		settle()
		requireDelivery(t, one, two, "ping", false)
		requireDelivery(t, two, one, "pong", false)
		assert.NotContains(t, one.log.String(), "expires soon")
		assert.Contains(t, two.log.String(), "certificate expires soon")
		assert.Contains(t, two.log.String(), "days=9")
	})
}

func TestEndsReportsEarliestExpiryInChain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newCA(t)
		requireEnd := func(f *Files, file string, left time.Duration) {
			t.Helper()
			end, got, err := f.Ends()
			require.NoError(t, err)
			require.Equal(t, file, got)
			require.WithinDuration(t, time.Now().Add(left), end, 2*time.Hour)
		}
		f := ca.write(ca.IssueFor(5*day, "n1.test"))
		writeFile(t, f.Cert, append(readFile(t, f.Cert), ca.cert...))
		requireEnd(f, f.Cert, 5*day)

		shortened, err := ca.Renew(2 * day)
		require.NoError(t, err)
		writeFile(t, f.CA, append(newCA(t).cert, shortened...))
		requireEnd(f, f.CA, 2*day)
		f = ca.write(ca.Issue("n1.test"))
		requireEnd(f, f.Cert, 2*day)
	})
}

func TestValidityNeverExceedsLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := newCA(t)
		for _, lifetime := range []time.Duration{time.Minute, 825 * day} {
			c := leaf(t, ca.write(ca.IssueFor(lifetime, "n1.test")))
			assert.Less(t, c.NotAfter.Sub(c.NotBefore), lifetime)
			assert.Greater(t, time.Until(c.NotAfter), lifetime/10*9)
		}
	})
}

func TestErrorsNameTheMissingFile(t *testing.T) {
	ca := newCA(t)
	for i := range 3 {
		f := ca.write(ca.Issue("n1.test"))
		missing := []string{f.CA, f.Cert, f.Key}[i]
		require.NoError(t, os.Remove(missing))
		_, err := f.Client("")
		assert.ErrorContains(t, err, missing)
		_, err = f.Server(true)
		assert.ErrorContains(t, err, missing)
		if _, file, err := f.Ends(); missing != f.Key {
			assert.ErrorIs(t, err, os.ErrNotExist)
			assert.Equal(t, missing, file)
		}
	}
}

// The revoked member does not hang up by itself.
func TestRevocationClosesInboundConnection(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		ca := newCA(t)
		one, files := n.start(1, 2, ca.secure), ca.write(ca.Issue("n2.test"))
		c := dialTLS(t, n.dial(one), files)
		require.NoError(t, writeMessage(c, helloFromN2))
		require.NoError(t, replyError(c))
		file, err := ca.Revoke(readFile(t, files.Cert))
		require.NoError(t, err)
		writeFile(t, one.options.TLS.CA, file)
		settle()
		requireDisconnected(t, one)
		assert.Regexp(t, "inbound connection closed.*is revoked", one.log.String())
	})
}

func TestMutualServerAdmitsOnlyClientsOfItsAuthority(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		ca, l := newCA(t), n.listen(address(1))
		admits := func(mutual bool, issuer testCA) bool {
			config, err := ca.write(ca.Issue("n1.test")).Server(mutual)
			require.NoError(t, err)
			dialed, err := n.Dialer(host(2))(t.Context(), "tcp", address(1))
			require.NoError(t, err)
			defer dialed.Close()
			go io.Copy(io.Discard, dialTLS(t, dialed, ca.write(issuer.Issue("client"))))
			accepted, err := l.Accept()
			require.NoError(t, err)
			defer accepted.Close()
			return tls.Server(accepted, config).Handshake() == nil
		}
		require.True(t, admits(true, ca))
		require.False(t, admits(true, newCA(t)))
		require.True(t, admits(false, newCA(t)))
	})
}

func TestMemberDoesNotStartWithoutOneOfItsFiles(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		for i := range 3 {
			o := n.options(1, 1)
			newCA(t).secure(&o)
			o.Listener = n.listen(address(paxos.NodeID(1 + i)))
			missing := []string{o.TLS.CA, o.TLS.Cert, o.TLS.Key}[i]
			require.NoError(t, os.Remove(missing))
			_, err := Start(o, func(paxos.NodeID, []byte) {})
			require.ErrorContains(t, err, missing)
		}
	})
}

// A member may have no new connection for months. Without a warning, a lost certificate would show
// only when its next restart fails.
func TestIdleMemberWarnsOfALostCertificate(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		one := n.start(1, 1, newCA(t).secure)
		settle()
		require.NoError(t, os.Remove(one.options.TLS.Cert))
		time.Sleep(2 * day)
		require.Contains(t, one.log.String(), "using the previous one")
		require.Contains(t, one.log.String(), "cannot read certificate")
	})
}
