package command

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/transport"
	"multipaxos/internal/system/pki"
)

func tlsConfig(t *testing.T) (path string, c *config) {
	path = writeConfig(t, strings.Replace(example, "tls = false", "tls = true", 1))
	c, err := readConfig(path)
	require.NoError(t, err)
	return path, c
}

// requireMade runs "cluster keys" and checks the number of lines that report new files.
func requireMade(t *testing.T, path string, lines int, flags ...string) string {
	t.Helper()
	stdout := succeed(t, path, append([]string{"keys"}, flags...)...)
	require.Equal(t, lines, strings.Count(stdout, "made  "), stdout)
	return stdout
}

func TestKeysAreCreatedOnce(t *testing.T) {
	path, c := tlsConfig(t)
	requireMade(t, path, 8, "--client", "shop")
	assert.Equal(t, 8, strings.Count(requireMade(t, path, 0), "kept  "))
	assert.Equal(t, "*\n", readFile(t, filepath.Join(c.Keys, ".gitignore")))
	private, err := readPrivate(c.tellerKey())
	require.NoError(t, err)
	public, err := readPublic(c.tellerPublic())
	require.NoError(t, err)
	assert.True(t, public.Equal(private.Public()))
	for _, name := range []string{"teller", "client", "ca", "N1", "clients/shop"} {
		info, err := os.Stat(c.certificates(name).Key)
		require.NoError(t, err)
		assert.Equal(t, os.FileMode(0o600), info.Mode())
	}
	_, err = readPublic(c.tellerKey())
	assert.Error(t, err)
}

func TestUnusableCertificatesAreReplaced(t *testing.T) {
	path, c := tlsConfig(t)
	requireMade(t, path, 7, "--days", "31")
	requireMade(t, path, 0)
	writeFile(t, path, strings.Replace(readFile(t, path), "127.0.0.1:8003", "n3.example:8003", 1))
	assert.Contains(t, requireMade(t, path, 1), "N3.key: the old one lacks n3.example\n")
	writeFile(t, path, "hosts = ['*.example']\n"+readFile(t, path))
	requireMade(t, path, 3)
	requireMade(t, path, 6, "--renew", "--days", "20")
	assert.Contains(t, requireMade(t, path, 4), "the old one expires on 2")
	requireMade(t, path, 0)

	ca := c.certificates("ca")
	require.NoError(t, os.Rename(ca.Cert, path+".pem"))
	assert.Contains(t, fail(t, path, "keys"), "ca.pem is missing: copy it from a node")
	require.NoError(t, os.Rename(path+".pem", ca.Cert))
	require.NoError(t, os.Remove(ca.Key))
	requireMade(t, path, 0)
	assert.Contains(t, fail(t, path, "keys", "--renew"), "cannot replace 4 certificates: "+errNoAuthorityKey.Error())
	assert.Contains(t, fail(t, path, "keys", "--client", "shop"), errNoAuthorityKey.Error())
	assert.Contains(t, fail(t, path, "keys", "--revoke", "N1"), errNoAuthorityKey.Error())
	require.NoError(t, os.Remove(ca.Cert))
	assert.Contains(t, requireMade(t, path, 6), "the old one is from another authority")
}

func TestClientsOfACompanysAuthorityGetRoles(t *testing.T) {
	path, c := tlsConfig(t)
	requireMade(t, path, 7)
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	company := &x509.Certificate{Subject: pkix.Name{CommonName: "Company CA"}, IsCA: true, BasicConstraintsValid: true,
		NotAfter: time.Now().Add(transport.Lifetime)}
	write := func(files *transport.Files, template *x509.Certificate, public, private any) {
		template.NotAfter = company.NotAfter
		cert, err := x509.CreateCertificate(rand.Reader, template, company, public, key)
		require.NoError(t, err)
		der, err := x509.MarshalPKCS8PrivateKey(private)
		require.NoError(t, err)
		require.NoError(t, os.MkdirAll(filepath.Dir(files.Cert), 0o700))
		writeFile(t, files.Cert, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})))
		writeFile(t, files.Key, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
	}
	write(c.certificates("ca"), company, key.Public(), key)
	write(c.certificates("client"), &x509.Certificate{DNSNames: []string{"client.bank"}}, public, private)
	write(c.clientCertificates("ops"), new(x509.Certificate), public, private)
	write(c.certificates("N1"), &x509.Certificate{DNSNames: c.certificateHosts(1)}, public, private)

	stdout := requireMade(t, path, 4) // trust.pem, client, N2 and N3
	assert.Contains(t, stdout, "client.key: the old one has no role\n")
	assert.Contains(t, stdout, "ops.pem: it has no role: name it with --client or --admin\n")
	requireMade(t, path, 1, "--admin", "ops")
	requireMade(t, path, 0)
	for _, files := range []*transport.Files{c.certificates("client"), c.clientCertificates("ops")} {
		chain, err := pki.Read(files.Cert)
		require.NoError(t, err)
		assert.True(t, pki.IsAdmin(chain.Certs[0]), files.Cert)
	}
}

func TestExpiringAuthorityIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path, c := tlsConfig(t)
		requireMade(t, path, 8, "--client", "shop")
		old, err := pki.Read(c.certificates("ca").Cert)
		require.NoError(t, err)
		time.Sleep(transport.Lifetime - 10*day)
		assert.Contains(t, requireMade(t, path, 7), "ca.pem: renewed with the same key")
		for _, files := range []*transport.Files{c.certificates("N1"), c.clientCertificates("shop")} {
			end, _, err := files.Ends()
			require.NoError(t, err)
			assert.Greater(t, time.Until(end), transport.Lifetime-day)
			renewed, err := pki.Read(files.Cert)
			require.NoError(t, err)
			assert.NotNil(t, old.Issuer(renewed.Certs[0]), "nodes with the old ca.pem must accept it")
			assert.Equal(t, !strings.Contains(files.Cert, "shop"), pki.IsAdmin(renewed.Certs[0]))
		}
	})
}

func TestTellerKeyIsNeverReplaced(t *testing.T) {
	path, c := tlsConfig(t)
	requireMade(t, path, 7)
	public := readFile(t, c.tellerPublic())
	require.NoError(t, os.Remove(c.tellerPublic()))
	requireMade(t, path, 1)
	assert.Equal(t, public, readFile(t, c.tellerPublic()))

	require.NoError(t, os.Remove(c.tellerPublic()))
	require.NoError(t, os.Remove(c.tellerKey()))
	assert.Contains(t, fail(t, path, "keys"), "N1.pem shows that the cluster exists")
	require.NoError(t, os.RemoveAll(c.Keys))
	leaveData(t, filepath.Dir(path), "N2", "bank")
	assert.Contains(t, fail(t, path, "keys"), "N2 shows that the cluster exists")
}

func TestKeysTakeNoEmptyVolumeForACluster(t *testing.T) {
	path, c := tlsConfig(t)
	require.NoError(t, os.MkdirAll(filepath.Join(c.Data, "N1"), 0o700))
	require.NoError(t, os.MkdirAll(filepath.Join(c.Data, "N2", "lost+found"), 0o700))
	requireMade(t, path, 7)
}

func TestRevokeCoversReplacedCertificates(t *testing.T) {
	path, c := tlsConfig(t)
	requireMade(t, path, 9, "--client", "shop", "--admin", "ops")
	names, issued := []string{"clients/shop", "clients/ops", "N2", "client", "N1"}, map[string][]*pki.Bundle{}
	for range 2 {
		requireMade(t, path, 8, "--renew")
		for _, name := range names {
			chain, err := pki.Read(c.certificates(name).Cert)
			require.NoError(t, err)
			issued[name] = append(issued[name], chain)
		}
	}
	stdout := requireMade(t, path, 6, "--revoke", "shop", "--revoke", "N2", "--revoke", "client",
		"--revoke", c.clientCertificates("ops").Cert)
	assert.Contains(t, stdout, "N2.key: the old one is revoked")
	assert.NoFileExists(t, c.clientCertificates("shop").Key)
	assert.NotContains(t, requireMade(t, path, 6, "--renew"), "clients/", "a renewal must not revive a client")
	ca, err := pki.Read(c.certificates("ca").Cert)
	require.NoError(t, err)
	for name, chains := range issued {
		for i, chain := range chains {
			assert.Equal(t, name != "N1", ca.CheckRevoked(chain.Certs...) != nil, "certificate %d of %s", i, name)
		}
	}
}

func TestRevokingACopyCoversOnlyEarlierCertificates(t *testing.T) {
	path, c := tlsConfig(t)
	var issued []*pki.Bundle
	for range 4 {
		succeed(t, path, "keys", "--renew", "--admin", "ops")
		chain, err := pki.Read(c.clientCertificates("ops").Cert)
		require.NoError(t, err)
		issued = append(issued, chain)
	}
	writeFile(t, path+".pem", "\ufeff"+string(issued[1].PEM()))
	succeed(t, path, "keys", "--revoke", path+".pem")
	ca, err := pki.Read(c.certificates("ca").Cert)
	require.NoError(t, err)
	for i, chain := range issued {
		assert.Equal(t, i <= 1, ca.CheckRevoked(chain.Certs...) != nil, "certificate %d", i)
	}
}

func TestTrustFileHasOnlyTheAuthority(t *testing.T) {
	path, c := tlsConfig(t)
	succeed(t, path, "keys")
	succeed(t, path, "keys", "--renew", "--revoke", "N1")
	succeed(t, path, "keys") // This run finds a revocation list.
	ca, err := pki.Read(c.certificates("ca").Cert)
	require.NoError(t, err)
	require.Len(t, ca.CRLs, 1)
	ca.CRLs = nil
	assert.Equal(t, string(ca.PEM()), readFile(t, c.certificates("trust").Cert))
}

func TestKeysRejectsInvalidFlags(t *testing.T) {
	path, _ := tlsConfig(t)
	succeed(t, path, "keys", "--client", "shop")
	for want, flags := range map[string][]string{
		"--days: 0 is not between 1 and":     {"--days", "0"},
		`--client: invalid name "../ca"`:     {"--client", "../ca"},
		`--admin: invalid name "client"`:     {"--admin", "client"},
		"named by both":                      {"--client", "a", "--admin", "a"},
		"already exists with the other role": {"--admin", "shop"},
		"no such client, node or file":       {"--revoke", "shoop"},
		"no PEM certificate found":           {"--revoke", path},
	} {
		assert.Contains(t, fail(t, path, append([]string{"keys"}, flags...)...), want)
	}
	plain := writeConfig(t, example)
	assert.Contains(t, fail(t, plain, "keys", "--client", "shop"), "require tls = true")
	assert.Contains(t, fail(t, plain, "status", "--client", "shop"), "requires tls = true")
}

func TestApplicationCertificateOnRunningCluster(t *testing.T) {
	t.Parallel()
	path := configure(t, 1, "tls = true\n"+twoAccounts)
	startNode(t, path, "N1", true)
	succeed(t, path, "keys", "--client", "shop", "--admin", "ops")
	assert.Equal(t, "alice 95\nbob 105\n", succeed(t, path, "transfer", "--client", "shop", "alice", "bob", "5"))
	for _, args := range [][]string{{"backup"}, {"upgrade"}, {"lead", "N1"}, {"remove", "N1"}} {
		assert.Contains(t, fail(t, path, append(args, "--client", "shop")...), "requires an administrator's certificate")
	}
	assert.Contains(t, succeed(t, path, "backup", "--client", "ops"), "alice = 95")

	succeed(t, path, "keys", "--revoke", filepath.Join(filepath.Dir(path), "keys", "clients", "shop.pem"))
	awaitStatus(t, path, `"shop" .* is revoked`, "--client", "shop")
	assert.Equal(t, "alice 95\n", succeed(t, path, "balance", "alice"))
}

func TestSeveralRevocationsTakeEffectTogether(t *testing.T) {
	path, c := tlsConfig(t)
	succeed(t, path, "keys", "--client", "a", "--client", "b")
	assert.Contains(t, fail(t, path, "keys", "--revoke", "a", "--revoke", "typo"), "--revoke typo")
	assert.FileExists(t, c.clientCertificates("a").Cert)

	succeed(t, path, "keys", "--revoke", "a", "--revoke", "b", "--revoke", c.clientCertificates("a").Cert)
	ca, err := pki.Read(c.certificates("ca").Cert)
	require.NoError(t, err)
	assert.Len(t, ca.CRLs[0].RevokedCertificateEntries, 2)
}
