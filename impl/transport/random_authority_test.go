package transport

import (
	"crypto/x509"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/testutil/seeded"
	"multipaxos/impl/paxos"
	"multipaxos/internal/system/pki"
)

// TestRandomAuthorities issues, revokes and renews with two authorities that share a file, and
// checks what each certificate is then good for. Without connections, this is much cheaper than
// TestRandomCertificates.
func TestRandomAuthorities(t *testing.T) {
	seeded.Test{First: *firstSeed, Seeds: 12, Short: 3}.Run(t, func(t *testing.T, r *seeded.Run) {
		synctest.Test(t, func(t *testing.T) {
			s, dir := newAuthorities(t, r, r.IntN(3) == 0), t.TempDir()
			lifetime := func() time.Duration { return pick(r, 24*time.Minute, 2*day, 40*day, Lifetime, 2*Lifetime) }
			for range 20 {
				s.issue(r.IntN(2), pick[paxos.NodeID](r, 0, 1), lifetime())
				switch r.IntN(4) {
				case 0:
					s.renew(r.IntN(2), lifetime())
				case 1:
					time.Sleep(pick(r, time.Hour, 3*day))
				default:
					s.revoke(pick(r, s.issued...), pick(r, s.issued...))
				}
				s.verifyCertificate(pick(r, s.issued...), dir)
			}
		})
	})
}

// authorities is a model of two authorities and of what they have issued.
type authorities struct {
	*seeded.Run
	t            *testing.T
	keys         [2][]byte
	first        trust  // the first authority's original certificate alone
	current      trust  // both authorities, and all revocations
	intermediate []byte // the second authority's certificate, if the first has issued it
	authority    *Authority
	index        int // of authority
	issued       []*certificate
}

// A trust is a content of Files.CA.
type trust struct {
	file    []byte
	ends    [2]time.Time // zero for an authority that is missing
	revoked map[*certificate]bool
}

type certificate struct {
	pem, key  []byte
	leaf      *x509.Certificate
	authority int
	member    paxos.NodeID // 0 for a client
	end       time.Time
}

func newAuthorities(t *testing.T, r *seeded.Run, intermediate bool) *authorities {
	s := &authorities{Run: r, t: t, current: trust{revoked: map[*certificate]bool{}}}
	root, cert, key, err := NewAuthority("test")
	require.NoError(t, err)
	require.Equal(t, time.Now().Add(Lifetime-time.Hour-time.Second).Unix(), root.Expiry().Unix())
	s.keys[0], s.first = key, trust{file: cert, ends: [2]time.Time{root.Expiry()}}

	// The second authority is like those of earlier releases, which may not sign revocation lists.
	template := newTemplate("authority of cluster test", Lifetime-day)
	template.IsCA, template.BasicConstraintsValid, template.KeyUsage = true, true, x509.KeyUsageCertSign
	if intermediate {
		template.Subject.CommonName = "intermediate"
		cert, s.keys[1], err = issue(template, root)
		s.intermediate = cert
	} else {
		cert, s.keys[1], err = issue(template, nil)
	}
	require.NoError(t, err)
	s.current.file, s.current.ends = slices.Concat(s.first.file, cert), [2]time.Time{root.Expiry(), template.NotAfter}
	_, err = ReadAuthority(s.first.file, s.keys[1])
	require.Error(t, err, "a key was accepted for another authority's certificate")
	return s
}

// verifyCertificate checks for what and until when a certificate is valid.
func (s *authorities) verifyCertificate(c *certificate, dir string) {
	files := Files{filepath.Join(dir, "ca"), filepath.Join(dir, "cert"), filepath.Join(dir, "key")}
	writeFile(s.t, files.CA, s.current.file)
	writeFile(s.t, files.Cert, c.pem)
	writeFile(s.t, files.Key, c.key)
	config, err := files.Client("")
	require.NoError(s.t, err)
	valid := !time.Now().After(c.end) && !time.Now().After(s.current.ends[c.authority])
	for usage, allowed := range map[x509.ExtKeyUsage]bool{
		x509.ExtKeyUsageClientAuth: true, x509.ExtKeyUsageServerAuth: c.member != 0} {
		_, err := c.leaf.Verify(x509.VerifyOptions{Roots: config.RootCAs, KeyUsages: []x509.ExtKeyUsage{usage}})
		require.Equal(s.t, valid && allowed, err == nil, "usage %v: %v", usage, err)
	}

	// What follows the chain's end does not count.
	chain, unrelated := c.pem, pick(s, s.issued...).pem
	end, file, authorityEnd := c.end, files.Cert, s.current.ends[c.authority]
	if c.authority == 1 && s.intermediate != nil { // The chain leads to the first authority.
		bundle, err := pki.Parse(s.current.file)
		require.NoError(s.t, err)
		bundle.Certs, authorityEnd = bundle.Certs[:1], s.current.ends[0]
		writeFile(s.t, files.CA, bundle.PEM())
		chain = slices.Concat(chain, s.intermediate)
	}
	writeFile(s.t, files.Cert, slices.Concat(chain, unrelated))
	if authorityEnd.Before(end) {
		end, file = authorityEnd, files.CA
	}
	gotEnd, gotFile, err := files.Ends()
	require.NoError(s.t, err)
	require.Equal(s.t, fmt.Sprint(end.Unix(), file), fmt.Sprint(gotEnd.Unix(), gotFile))
}

// open returns an authority. Like an operator's command, it often reads it from the files again.
func (s *authorities) open(index int) *Authority {
	if s.authority == nil || s.index != index || s.IntN(2) == 0 {
		a, err := ReadAuthority(s.current.file, s.keys[index])
		require.NoError(s.t, err)
		s.authority, s.index = a, index
	}
	require.Equal(s.t, s.current.ends[index].Unix(), s.authority.Expiry().Unix())
	return s.authority
}

func (s *authorities) issue(index int, member paxos.NodeID, lifetime time.Duration) *certificate {
	c, role := &certificate{authority: index, member: member}, Admin
	var err error
	if member == 0 { // A client may have any name, even a member's.
		role = pick(s, Admin, Application)
		c.pem, c.key, err = s.open(index).IssueClient(lifetime, pick(s, "n1.test", "n2.test"), role)
	} else {
		c.pem, c.key, err = s.open(index).IssueFor(lifetime, host(member), fmt.Sprintf("n%d.test", member))
	}
	require.NoError(s.t, err)
	start := time.Now().Add(-min(time.Hour, lifetime/24))
	c.end = slices.MinFunc([]time.Time{start.Add(lifetime - time.Second), s.current.ends[index]}, time.Time.Compare)
	bundle, err := pki.Parse(c.pem)
	require.NoError(s.t, err)
	leaf := bundle.Certs[0]
	c.leaf = leaf
	assert.Equal(s.t, start.Unix(), leaf.NotBefore.Unix())
	assert.Equal(s.t, c.end.Unix(), leaf.NotAfter.Unix())
	assert.Equal(s.t, role == Admin, pki.IsAdmin(leaf))
	assert.Equal(s.t, member != 0, leaf.VerifyHostname(host(member)) == nil)
	assert.False(s.t, leaf.IsCA)
	s.issued = append(s.issued, c)
	return c
}

func (s *authorities) revoke(certs ...*certificate) {
	index, revoked := certs[0].authority, maps.Clone(s.current.revoked)
	var text []byte
	for _, c := range slices.Compact(certs) {
		text, revoked[c] = append(text, c.pem...), revoked[c] || c.authority == index
	}
	if s.IntN(4) == 0 {
		_, err := s.open(1 - index).Revoke(slices.Concat(certs[0].pem, s.current.file))
		require.Error(s.t, err, "an authority revoked another's certificate, or its own")
	}
	file, err := s.open(index).Revoke(text)
	require.NoError(s.t, err)
	s.current.revoked = revoked
	s.update(file)
}

func (s *authorities) renew(index int, lifetime time.Duration) {
	file, err := s.open(index).Renew(lifetime)
	if index == 1 && s.intermediate != nil {
		require.Error(s.t, err, "an intermediate authority renewed itself")
		return
	}
	require.NoError(s.t, err)
	s.current.ends[index] = time.Now().Add(lifetime)
	require.Equal(s.t, s.current.ends[index].Unix(), s.authority.Expiry().Unix())
	s.update(file)
}

// update checks that a new content of Files.CA revokes exactly what it should.
func (s *authorities) update(file []byte) {
	s.current.file = file
	bundle, err := pki.Parse(file)
	require.NoError(s.t, err)
	require.Len(s.t, bundle.Certs, 2)
	for i, c := range bundle.Certs {
		require.Equal(s.t, s.current.ends[i].Unix(), c.NotAfter.Unix())
	}
	listed := 0
	for _, crl := range bundle.CRLs {
		listed += len(crl.RevokedCertificateEntries)
	}
	for i, c := range s.issued {
		require.Equal(s.t, s.current.revoked[c], bundle.CheckRevoked(c.leaf) != nil, "certificate %d", i)
		if s.current.revoked[c] {
			listed--
		}
	}
	require.Zero(s.t, listed, "the lists have entries that they do not need")
}
