package transport

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/system/pki"
)

func TestCertificatesAllowOnlyTheirPurpose(t *testing.T) {
	ca, roots := newCA(t), x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM(ca.cert))
	allows := func(c *x509.Certificate, host string, usage x509.ExtKeyUsage) bool {
		_, err := c.Verify(x509.VerifyOptions{Roots: roots, DNSName: host, KeyUsages: []x509.ExtKeyUsage{usage}})
		return err == nil
	}
	node := leaf(t, ca.write(ca.Issue("n1.test", "127.0.0.1")))
	assert.True(t, allows(node, "n1.test", x509.ExtKeyUsageClientAuth))
	assert.True(t, allows(node, "127.0.0.1", x509.ExtKeyUsageServerAuth))
	assert.False(t, allows(node, "", x509.ExtKeyUsageCodeSigning))
	assert.Equal(t, []string{pki.AdminUnit}, node.Subject.OrganizationalUnit)
	for _, role := range []Role{Application, Admin} {
		client := leaf(t, ca.write(ca.IssueClient(day, "client", role)))
		assert.True(t, allows(client, "", x509.ExtKeyUsageClientAuth))
		assert.False(t, allows(client, "", x509.ExtKeyUsageServerAuth))
		assert.Equal(t, role == Admin, pki.IsAdmin(client))
	}
}

func TestAuthorityRejectsInvalidInput(t *testing.T) {
	ca := newCA(t)
	encode := func(der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}) }
	otherKind, err := x509.MarshalPKCS8PrivateKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	require.NoError(t, err)
	for want, files := range map[string][2][]byte{
		"no PEM certificate": {nil, ca.key},
		"no PEM private key": {ca.cert, nil},
		"asn1":               {ca.cert, encode([]byte("junk"))},
		"not an ECDSA key":   {ca.cert, encode(otherKind)},
	} {
		_, err := ReadAuthority(files[0], files[1])
		assert.ErrorContains(t, err, want)
	}
	_, _, err = ca.Issue()
	assert.ErrorContains(t, err, "at least one host")
	_, _, err = ca.Issue("zürich")
	assert.ErrorContains(t, err, "x509")
	_, _, _, err = NewAuthority("\xff")
	assert.ErrorContains(t, err, "UTF-8")
	_, err = ca.Revoke(ca.cert)
	assert.ErrorContains(t, err, "not issued by this authority", "an authority must not revoke itself")
}

func TestRevokeKeepsTheListsOfOtherAuthorities(t *testing.T) {
	ours, other := newCA(t), newCA(t)
	certs := []*Files{ours.write(ours.Issue("a")), other.write(other.Issue("b"))}
	file, err := other.Revoke(readFile(t, certs[1].Cert))
	require.NoError(t, err)
	a, err := ReadAuthority(append(file, ours.cert...), ours.key)
	require.NoError(t, err)
	file, err = a.Revoke(readFile(t, certs[0].Cert))
	require.NoError(t, err)
	b, err := pki.Parse(file)
	require.NoError(t, err)
	for _, f := range certs {
		assert.Error(t, b.CheckRevoked(leaf(t, f)))
	}
}

// The authorities of earlier releases lack the key usage for revocation lists.
func TestAuthorityOfEarlierReleaseCanRevoke(t *testing.T) {
	template := newTemplate("authority", Lifetime)
	template.IsCA, template.BasicConstraintsValid, template.KeyUsage = true, true, x509.KeyUsageCertSign
	cert, key, err := issue(template, nil)
	require.NoError(t, err)
	a, err := ReadAuthority(cert, key)
	require.NoError(t, err)
	cert, _, err = a.Issue("a")
	require.NoError(t, err)
	_, err = a.Revoke(cert)
	require.NoError(t, err)

	file, err := a.Renew(day)
	require.NoError(t, err)
	assert.WithinDuration(t, time.Now().Add(day), a.Expiry(), time.Hour)
	b, err := pki.Parse(file)
	require.NoError(t, err)
	assert.NoError(t, b.CRLs[0].CheckSignatureFrom(b.Certs[0]))
}
