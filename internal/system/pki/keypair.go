package pki

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"multipaxos/internal/text/textfile"
)

// LoadKeyPair reads a certificate chain and its private key.
func LoadKeyPair(certFile, keyFile string) (*tls.Certificate, error) {
	chain, chainErr := os.ReadFile(certFile)
	key, keyErr := os.ReadFile(keyFile)
	cert, err := tls.X509KeyPair(textfile.Decode(chain), textfile.Decode(key))
	if err = cmp.Or(chainErr, keyErr, err); err != nil {
		return nil, fmt.Errorf("certificate %s with key %s: %w", certFile, keyFile, err)
	}
	return &cert, nil
}

// A KeyPair is the certificate that a running server presents. It follows its files, but never
// exchanges a usable certificate for an unusable one. Open connections would hide that mistake
// until some other node restarts. A KeyPair is safe for concurrent use.
type KeyPair struct {
	CA, Cert, Key string // as in transport.Files
	// Member returns the name in this member's certificates. If the first one lacks it, the files
	// are only for HTTP. They then need no client usage, and may come from any authority.
	Member func() string

	mu      sync.Mutex
	current *tls.Certificate
	first   *x509.Certificate
}

// Load reads the files, and returns the certificate to present. If it also returns an error, that
// is the previous certificate, or nil if there is none.
func (k *KeyPair) Load() (*tls.Certificate, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	next, err := LoadKeyPair(k.Cert, k.Key)
	switch {
	case err != nil: // A certificate and its key are copied one after the other.
		return k.current, err
	case k.current == nil:
		k.first = chainOf(next)[0]
	case !slices.EqualFunc(next.Certificate, k.current.Certificate, bytes.Equal):
		authorities, err := Read(k.CA)
		if err != nil {
			return k.current, err
		}
		// If both fail, there is nothing to lose, and the authority's file may be the outdated one.
		if err := k.check(next, authorities); err != nil && k.check(k.current, authorities) == nil {
			return k.current, fmt.Errorf("%s: %w", k.Cert, err)
		}
	}
	k.current = next
	return next, nil
}

// check returns why the other side of a connection would reject a certificate.
func (k *KeyPair) check(cert *tls.Certificate, authorities *Bundle) error {
	chain := chainOf(cert)
	leaf := chain[0]
	if now := time.Now(); now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		// The error of Verify has the current time, so a log would not recognize its repetitions.
		return fmt.Errorf("the certificate is valid only from %s to %s", leaf.NotBefore.Format(time.RFC3339),
			leaf.NotAfter.Format(time.RFC3339))
	}

	name := k.Member()
	forPeers := k.first.VerifyHostname(name) == nil
	options := x509.VerifyOptions{Roots: Pool(leaf)}
	if forPeers {
		options = x509.VerifyOptions{DNSName: name, Roots: Pool(authorities.Certs...), Intermediates: Pool(chain[1:]...)}
	}
	if _, err := leaf.Verify(options); err != nil {
		return err
	}
	if forPeers {
		options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
		if _, err := leaf.Verify(options); err != nil {
			return fmt.Errorf("a member's certificate must also be valid for clients: %w", err)
		}
	}
	return authorities.CheckRevoked(chain...)
}

// Ends is the function Ends for the certificate that Load returns. It fails if the file Cert is
// unreadable, because the server could then not restart.
func (k *KeyPair) Ends() (end time.Time, file string, err error) {
	chain, err := Read(k.Cert)
	if err != nil {
		return end, k.Cert, err
	}
	if cert, _ := k.Load(); cert != nil {
		chain.Certs = chainOf(cert)
	}
	return Ends(chain.Certs, k.Cert, k.CA)
}

// Ends returns the earliest expiry time in a chain up to its authority, and the file that holds the
// expiring certificate.
func Ends(chain []*x509.Certificate, chainFile, caFile string) (end time.Time, file string, err error) {
	authorities, err := Read(caFile)
	if err != nil {
		return end, caFile, err
	}

	// Certificates beyond the first trusted issuer are not verified, so their expiry does not matter.
	for _, c := range chain {
		if file == "" || c.NotAfter.Before(end) {
			end, file = c.NotAfter, chainFile
		}
		if issuer := authorities.Issuer(c); issuer != nil {
			if issuer.NotAfter.Before(end) {
				end, file = issuer.NotAfter, caFile
			}
			break
		}
	}
	return end, file, nil
}

// chainOf skips what Parse skips. The result begins with the leaf, which package tls has parsed.
func chainOf(cert *tls.Certificate) (chain []*x509.Certificate) {
	for _, der := range cert.Certificate {
		if c, err := x509.ParseCertificate(der); err == nil {
			chain = append(chain, c)
		}
	}
	return chain
}

// Pool returns a pool of certificates.
func Pool(certs ...*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool
}
