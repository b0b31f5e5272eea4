package pki_test

import (
	"crypto/ed25519"
	"crypto/x509"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/system/pki"
	"multipaxos/internal/testutil/saveas"
)

// running returns the KeyPair of a server that has started with a chain.
func running(t *testing.T, authorities string, chain ...*holder) *pki.KeyPair {
	dir := t.TempDir()
	k := &pki.KeyPair{CA: filepath.Join(dir, "ca"), Cert: filepath.Join(dir, "cert"), Key: filepath.Join(dir, "key"),
		Member: func() string { return memberName }}
	write(t, k.CA, authorities)
	install(t, k, chain...)
	must(k.Load())
	return k
}

func install(t *testing.T, k *pki.KeyPair, chain ...*holder) {
	write(t, k.Cert, encode(chain...))
	write(t, k.Key, chain[0].keyPEM())
}

// A member that presented an unusable certificate would be cut off at its next connection.
func TestUsableCertificateIsNeverExchangedForAnUnusableOne(t *testing.T) {
	ca, forServers := issue(nil, "ca", authority), onlyFor(x509.ExtKeyUsageServerAuth)
	good, revoked, web := issue(ca, memberName), issue(ca, memberName), issue(nil, "www", forServers)
	tomorrow := func(c *x509.Certificate) { c.NotBefore = time.Now().Add(day) }
	for name, test := range map[string]struct {
		current, next *holder
		refusal       string
	}{
		"renewed":          {good, issue(ca, memberName), ""},
		"expired":          {good, issue(ca, memberName, endsIn(-day)), "valid only from"},
		"early":            {good, issue(ca, memberName, tomorrow), "valid only from"},
		"other member":     {good, issue(ca, "n2.bank"), "not " + memberName},
		"other authority":  {good, issue(nil, memberName), "unknown authority"},
		"only for servers": {good, issue(ca, memberName, forServers), "also be valid for clients"},
		"only for clients": {good, issue(ca, memberName, onlyFor(x509.ExtKeyUsageClientAuth)), "key usage"},
		"revoked":          {good, revoked, "is revoked"},
		"old key":          {good, &holder{issue(ca, memberName).Certificate, good.key}, "does not match"},
		"nothing to lose":  {revoked, issue(nil, memberName), ""},
		"only for HTTP":    {web, issue(nil, "www", forServers), ""},
	} {
		k := running(t, ca.revoking(revoked), test.current)
		install(t, k, test.next)
		presented, err := k.Load()
		want := test.next
		if test.refusal == "" {
			require.NoError(t, err, name)
		} else {
			require.ErrorContains(t, err, test.refusal, name)
			want = test.current
		}
		require.True(t, want.Equal(presented.Leaf), name)
		end, _, err := k.Ends()
		require.NoError(t, err, name)
		require.WithinDuration(t, want.NotAfter, end, time.Hour, name)
	}
}

func TestMissingFileIsReportedAndKeepsTheCertificate(t *testing.T) {
	ca := issue(nil, "ca", authority)
	good := issue(ca, memberName)
	k := running(t, encode(ca), good)
	install(t, k, issue(ca, memberName))
	for _, missing := range []string{k.CA, k.Cert} {
		require.NoError(t, os.Remove(missing))
		presented, err := k.Load()
		require.ErrorIs(t, err, fs.ErrNotExist)
		require.True(t, good.Equal(presented.Leaf))
		_, file, err := k.Ends()
		require.ErrorIs(t, err, fs.ErrNotExist)
		require.Equal(t, missing, file)
	}
}

// The operator's warning must name the date on which connections begin to fail.
func TestChainEndsWithItsFirstVerifiedCertificateToExpire(t *testing.T) {
	root := issue(nil, "root", authority, endsIn(day))
	intermediate := issue(root, "intermediate", authority, endsIn(2*day))
	leaf := issue(intermediate, memberName)
	renewed := &holder{new(*root.Certificate), root.key}
	endsIn(5 * day)(renewed.Certificate)
	renewed = renewed.signedBy(renewed)
	renamed := &holder{new(*renewed.Certificate), root.key}
	renamed.RawSubject = leaf.RawSubject

	for name, test := range map[string]struct {
		trusted string
		first   *holder
	}{
		"root":                      {encode(root), root},
		"root and its renewal":      {encode(root, renewed, root), intermediate},
		"its name with another key": {encode(root, issue(nil, "root", authority)), root},
		"its key with another name": {encode(root, renamed.signedBy(renamed)), root},
	} {
		k := running(t, test.trusted, leaf, intermediate, root)
		end, file, err := k.Ends()
		require.NoError(t, err, name)
		require.Equal(t, test.first.NotAfter, end, name)
		require.Equal(t, test.first == root, file == k.CA, name)
	}
}

func TestFilesAreReadInEverySavedForm(t *testing.T) {
	h, dir := issue(nil, memberName), t.TempDir()
	certPath, keyPath := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	keys := saveas.Variants(h.keyPEM())
	for name, cert := range saveas.Variants(encode(h)) {
		write(t, certPath, cert)
		write(t, keyPath, keys[name])
		_, err := pki.Read(certPath)
		require.NoError(t, err, name)
		_, err = pki.ReadKey[ed25519.PrivateKey](keyPath, x509.ParsePKCS8PrivateKey)
		require.NoError(t, err, name)
		_, err = pki.LoadKeyPair(certPath, keyPath)
		require.NoError(t, err, name)
	}
}
