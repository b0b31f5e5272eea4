package pki_test

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/system/pki"
)

const (
	memberName = "n1.bank"
	day        = 24 * time.Hour
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A holder has a certificate and its key.
type holder struct {
	*x509.Certificate
	key ed25519.PrivateKey
}

type option func(*x509.Certificate)

func authority(c *x509.Certificate) {
	c.IsCA, c.BasicConstraintsValid, c.KeyUsage = true, true, x509.KeyUsageCertSign|x509.KeyUsageCRLSign
}

func endsIn(d time.Duration) option {
	return func(c *x509.Certificate) { c.NotAfter = time.Now().Add(d) }
}

func onlyFor(u x509.ExtKeyUsage) option {
	return func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{u} }
}

// issue makes a certificate that is valid for ten days. Without an issuer, it is self-signed.
func issue(issuer *holder, name string, options ...option) *holder {
	c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: []string{name},
		NotBefore: time.Now().Add(-2 * day), NotAfter: time.Now().Add(10 * day)}
	for _, o := range options {
		o(c)
	}
	_, key, err := ed25519.GenerateKey(nil)
	h := &holder{c, must(key, err)}
	return h.signedBy(cmp.Or(issuer, h))
}

func (h *holder) signedBy(issuer *holder) *holder {
	der := must(x509.CreateCertificate(rand.Reader, h.Certificate, issuer.Certificate, h.key.Public(), issuer.key))
	return &holder{must(x509.ParseCertificate(der)), h.key}
}

func (h *holder) keyPEM() string {
	return block("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(h.key)))
}

// revoking returns the file of an authority that has revoked a certificate.
func (h *holder) revoking(revoked *holder) string {
	list := &x509.RevocationList{Number: big.NewInt(1), RevokedCertificateEntries: []x509.RevocationListEntry{
		{SerialNumber: revoked.SerialNumber, RevocationTime: time.Now()}}}
	return encode(h) + block("X509 CRL", must(x509.CreateRevocationList(rand.Reader, list, h.Certificate, h.key)))
}

func block(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func encode(holders ...*holder) (text string) {
	for _, h := range holders {
		text += block("CERTIFICATE", h.Raw)
	}
	return text
}

func write(t *testing.T, path, text string) {
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

func TestDamagedFileLiftsNoRevocation(t *testing.T) {
	ca, path := issue(nil, "ca", authority), filepath.Join(t.TempDir(), "ca")
	intact := ca.revoking(issue(ca, memberName))
	_, err := pki.Read(path)
	require.ErrorIs(t, err, fs.ErrNotExist)
	for text, want := range map[string]string{
		"":                      "no PEM certificate",
		intact[:len(intact)-10]: "invalid revocation list",
		encode(ca) + block("X509 CRL", []byte("x")): "invalid revocation list",
		strings.ReplaceAll(intact, "\n", "\r"):      "carriage return",
	} {
		write(t, path, text)
		_, err := pki.Read(path)
		require.ErrorContains(t, err, want)
	}

	write(t, path, "\ufeff"+intact+block("CERTIFICATE", []byte("x")))
	require.Equal(t, intact, string(must(pki.Read(path)).PEM()))
}

func TestAppendedAuthorityCountsOrIsReported(t *testing.T) {
	first, second := encode(issue(nil, "old", authority)), encode(issue(nil, "new", authority))
	inUTF16 := func(text string) string { return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00" }
	for _, text := range []string{
		first + second,
		first + "\ufeff" + second,
		"\ufeff" + first + "\ufeff" + second,
		first + second + "\x00", // as from a string of C
		inUTF16(first + second),
		inUTF16(first) + inUTF16(second),
	} {
		b, err := pki.Parse([]byte(text))
		require.NoError(t, err)
		require.Len(t, b.Certs, 2)
	}
	require.Len(t, must(pki.Parse([]byte(first+"# "+second))).Certs, 1)

	bigEndian := "\xfe\xff\x00" + strings.Join(strings.Split(second, ""), "\x00")
	for text, want := range map[string]string{
		first + inUTF16(second):         "another encoding",
		inUTF16(first) + second:         "another encoding",
		inUTF16(first) + bigEndian:      "another encoding",
		first + " " + second:            "invalid certificate",
		first + second[:len(second)-10]: "invalid certificate",
	} {
		_, err := pki.Parse([]byte(text))
		require.ErrorContains(t, err, want)
	}
}

func TestRevocationNamesOneCertificateOfOneIssuer(t *testing.T) {
	ca := issue(nil, "ca", authority)
	revoked := issue(ca, "intermediate", authority)
	sameSerial := revoked.signedBy(issue(nil, "other ca", authority))
	b := must(pki.Parse([]byte(ca.revoking(revoked))))
	require.ErrorContains(t, b.CheckRevoked(issue(revoked, memberName).Certificate, revoked.Certificate), "is revoked")
	require.NoError(t, b.CheckRevoked(issue(ca, memberName).Certificate, sameSerial.Certificate))
}

func TestOpenConnectionsAreCheckedAgainstTheLastValidFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := issue(nil, "ca", authority)
		peer, r := issue(ca, memberName), pki.Revocations{Path: filepath.Join(t.TempDir(), "ca")}
		check := func() error { return r.Check([]*x509.Certificate{peer.Certificate}) }
		require.ErrorIs(t, check(), fs.ErrNotExist)
		write(t, r.Path, "")
		require.ErrorContains(t, check(), "no PEM certificate")
		write(t, r.Path, encode(ca))
		require.NoError(t, check())

		for _, text := range []string{ca.revoking(peer), "half a copy"} {
			write(t, r.Path, text)
			time.Sleep(pki.ReloadInterval)
			require.ErrorContains(t, check(), "is revoked")
		}
	})
}

func TestReadKeySaysWhatIsWrongWithAFile(t *testing.T) {
	h, path := issue(nil, "teller"), filepath.Join(t.TempDir(), "key")
	read := func() (ed25519.PrivateKey, error) {
		return pki.ReadKey[ed25519.PrivateKey](path, x509.ParsePKCS8PrivateKey)
	}
	_, err := read()
	require.ErrorIs(t, err, fs.ErrNotExist)
	for text, want := range map[string]string{"": "no PEM key", encode(h): "asn1"} {
		write(t, path, text)
		_, err = read()
		require.ErrorContains(t, err, want)
	}
	write(t, path, h.keyPEM())
	require.Equal(t, h.key, must(read()))
}

func TestRoleDependsOnUnitAndIssuer(t *testing.T) {
	const own, company = pki.AuthorityPrefix + "bank", "company"
	for _, test := range []struct {
		issuer           string
		units            []string
		isAdmin, hasRole bool
	}{
		{company, nil, false, false},
		{company, []string{pki.ApplicationUnit}, false, true},
		{company, []string{pki.AdminUnit}, true, true},
		{company, []string{pki.AdminUnit, pki.ApplicationUnit}, false, true},
		{own, nil, true, true},
		{own, []string{pki.ApplicationUnit}, false, true},
	} {
		c := &x509.Certificate{
			Issuer:  pkix.Name{CommonName: test.issuer},
			Subject: pkix.Name{OrganizationalUnit: test.units},
		}
		require.Equal(t, test.isAdmin, pki.IsAdmin(c), "%+v", test)
		require.Equal(t, test.hasRole, pki.HasRole(c), "%+v", test)
	}
}
