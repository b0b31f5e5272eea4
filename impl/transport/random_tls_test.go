package transport

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/testutil/seeded"
	"multipaxos/impl/paxos"
)

// TestRandomCertificates issues, revokes, renews, distributes and damages the TLS files of two
// members, with two authorities. A model of the files says after each operation which connections
// must exist. Each member has its own copy of Files.CA, so neither side's checks can hide a defect
// in the other's.
//
// Certificates expire an hour or two before a whole number of days has passed, and days pass only
// while the members are stopped. So none expires while the model waits for an outcome.
func TestRandomCertificates(t *testing.T) {
	seeded.Test{First: *firstSeed, Seeds: 8, Short: 1, Situations: []string{
		"connected", "revoked while connected", "revoked", "expired", "unknown authority", "wrong identity",
		"unreadable", "expiry warning", "unusable renewal",
	}}.Run(t, func(t *testing.T, r *seeded.Run) {
		withNet(t, func(t *testing.T, n testNet) {
			s := newTLSTest(n, r)
			for range 30 {
				s.verify()
				s.step()
			}
			s.verify()
		})
	})
}

type tlsTest struct {
	testNet
	*authorities
	t       *testing.T
	members [2]*tlsMember
}

type tlsMember struct {
	*node
	id      paxos.NodeID
	files   Files
	trust   trust
	cert    *certificate // in its files
	inUse   *certificate
	damaged bool // any of its files
	lacksCA bool // of these, only the authority's is needed for a connection

	// The connections to the other member.
	own, peer *certificate // those of the handshake; nil without a connection
	since     time.Time
}

func newTLSTest(n testNet, r *seeded.Run) *tlsTest {
	s := &tlsTest{testNet: n, authorities: newAuthorities(n.t, r, false), t: n.t}
	for i := range s.members {
		dir := n.t.TempDir()
		m := &tlsMember{id: paxos.NodeID(i + 1), trust: s.first,
			files: Files{filepath.Join(dir, "ca"), filepath.Join(dir, "cert"), filepath.Join(dir, "key")}}
		s.members[i], m.cert = m, s.issue(0, m.id, Lifetime)
		s.install(m)
	}
	for _, m := range s.members {
		s.restart(m)
	}
	return s
}

func (s *tlsTest) install(m *tlsMember) {
	writeFile(s.t, m.files.CA, m.trust.file)
	writeFile(s.t, m.files.Cert, m.cert.pem)
	writeFile(s.t, m.files.Key, m.cert.key)
	m.damaged, m.lacksCA = false, false
	if m.node == nil {
		return
	}

	// Otherwise the result would depend on whether a connection is made before the next change.
	_, err := m.keyPair.Load()
	if m.objectionTo(m.cert, m.id) != "" && m.objectionTo(m.inUse, m.id) == "" {
		s.Reach("unusable renewal")
		require.Error(s.t, err)
	} else {
		require.NoError(s.t, err)
		m.inUse = m.cert
	}
}

// impose makes m present the certificate in its files. While it trusts none, it takes any.
func (s *tlsTest) impose(m *tlsMember) {
	writeFile(s.t, m.files.CA, newCA(s.t).cert)
	_, err := m.keyPair.Load()
	require.NoError(s.t, err)
	m.inUse = m.cert
	s.install(m)
}

func (s *tlsTest) step() {
	m, other := s.members[0], s.members[1]
	if s.IntN(2) == 0 {
		m, other = other, m
	}
	switch n := s.IntN(20); {
	case n < 5:
		m.cert = s.issue(pick(s, 0, 0, 0, 1), m.id, pick(s, Lifetime, Lifetime, 2*day, 31*day))
		s.install(m)
	case n < 6:
		m.cert = s.issue(0, pick(s, 0, other.id, 3), Lifetime)
		s.install(m)
		s.impose(m)
		s.disconnect()
	case n < 9:
		s.revoke(pick(s, other.cert, other.cert, pick(s, s.issued...)), pick(s, s.issued...))
		fallthrough
	case n < 11:
		m.trust = pick(s, s.current, s.current, s.current, s.first)
		s.install(m)
	case n < 13:
		s.renew(s.IntN(2), pick(s, Lifetime, Lifetime, 20*day)-2*time.Hour)
	case n < 14:
		s.dialAsStranger(m)
		path := pick(s, m.files.CA, m.files.Cert, m.files.Key)
		m.damaged, m.lacksCA = true, m.lacksCA || path == m.files.CA
		if s.IntN(2) == 0 {
			writeFile(s.t, path, nil)
		} else {
			require.NoError(s.t, os.RemoveAll(path))
		}
	case n < 16:
		s.disconnect()
	case n < 17:
		s.restart(m)
	case n < 18:
		s.passDays(m, pick(s, 1, 3, 25))
	default:
		s.dialAsStranger(m)
	}
}

func (s *tlsTest) disconnect() {
	s.Reset(host(1))
	for _, m := range s.members {
		m.own, m.peer = nil, nil
	}
}

// restart checks that a member does not start with unusable files, and then repairs them.
func (s *tlsTest) restart(m *tlsMember) {
	if m.node != nil {
		require.NoError(s.t, m.Close())
	}
	if s.disconnect(); m.damaged || m.cert.member != m.id {
		o := s.options(m.id, 2)
		o.TLS, o.Listener = &m.files, s.listen(address(m.id))
		started, err := Start(o, nil)
		if !assert.Error(s.t, err, "%v started with unusable files", m.id) {
			started.Close()
		}
		o.Listener.Close()
		synctest.Wait()
		m.cert = s.issue(0, m.id, Lifetime)
		s.install(m)
	}
	m.inUse = m.cert
	m.node = s.start(m.id, 2, func(o *Options) { o.TLS = &m.files })
	synctest.Wait()
}

// passDays lets time pass, while m runs alone and must warn once on each of its last 30 days.
func (s *tlsTest) passDays(m *tlsMember, days int) {
	for _, m := range s.members {
		s.restart(m)
	}
	for _, m := range s.members {
		require.NoError(s.t, m.Close())
	}
	var log syncBuffer
	alone := s.start(m.id, 0, func(o *Options) {
		o.Members[m.id], o.TLS, o.Log = address(m.id), &m.files, slog.New(slog.NewTextHandler(&log, nil))
	})
	end, _ := m.ends()
	for passed, want := 0, 0; ; passed++ {
		if synctest.Wait(); time.Until(end) < 30*day {
			s.Reach("expiry warning")
			want++
		}
		require.Equal(s.t, want, strings.Count(log.String(), "certificate expires soon"))
		if passed == days {
			break
		}
		time.Sleep(day)
	}
	require.NoError(s.t, alone.Close())
	for _, m := range s.members {
		s.restart(m)
	}
}

// dialAsStranger sends a valid hello without TLS, without a certificate, or with TLS 1.2.
func (s *tlsTest) dialAsStranger(m *tlsMember) {
	raw := s.dial(m.node)
	defer raw.Close()
	config := &tls.Config{InsecureSkipVerify: true}
	var c net.Conn = tls.Client(raw, config)
	switch s.IntN(3) {
	case 0:
		c = raw
	case 1:
		cert := s.issue(0, 3, Lifetime)
		pair, err := tls.X509KeyPair(cert.pem, cert.key)
		require.NoError(s.t, err)
		config.Certificates, config.MaxVersion = []tls.Certificate{pair}, tls.VersionTLS12
	}
	err := writeMessage(c, hello{Cluster: "test", Config: 7, From: 3, At: address(3), To: m.id,
		Release: oldestRelease, claim: claim{Process: 1}})
	if err == nil {
		err = replyError(c)
	}
	require.Error(s.t, err, "%v admitted a stranger", m.id)
}

// ends returns what Files.Ends must.
func (m *tlsMember) ends() (time.Time, string) {
	if end := m.trust.ends[m.cert.authority]; !end.IsZero() && end.Unix() < m.cert.end.Unix() {
		return end, m.files.CA
	}
	return m.cert.end, m.files.Cert
}

// objection returns why m must not complete a handshake with its peer, or "".
func (m *tlsMember) objection(peer *tlsMember) string { return m.objectionTo(peer.inUse, peer.id) }

func (m *tlsMember) objectionTo(c *certificate, of paxos.NodeID) string {
	switch {
	case m.lacksCA:
		return "unreadable"
	case m.trust.ends[c.authority].IsZero():
		return "unknown authority"
	case time.Now().After(c.end) || time.Now().After(m.trust.ends[c.authority]):
		return "expired"
	case m.trust.revoked[c]:
		return "revoked"
	case c.member != of:
		return "wrong identity"
	}
	return ""
}

// verify allows for the reload of revocations, a heartbeat and a backoff. It then checks that the
// members have exactly the connections of the model, and have kept those that it keeps.
func (s *tlsTest) verify() {
	expiries := func() int { return strings.Count(s.members[0].log.String(), "current time") }
	before := expiries()
	synctest.Sleep(3 * time.Second)
	require.LessOrEqual(s.t, expiries()-before, 2, "an expired certificate is logged once for each direction")
	for i, m := range s.members {
		other := s.members[1-i]
		if m.trust.revoked[m.peer] || other.trust.revoked[m.own] {
			s.Reach("revoked while connected")
			m.own, m.peer = nil, nil
		}
		status, objection := m.Status()[0], cmp.Or(m.objection(other), other.objection(m))
		if m.own == nil && objection == "" {
			s.Reach("connected")
			m.own, m.peer, m.since = m.inUse, other.inUse, status.Since
		} else if m.own == nil {
			s.Reach(objection)
		}
		connected := m.own != nil
		require.Equal(s.t, connected, status.Connected, "%v: %+v; objection: %q", m.id, status, objection)
		require.Equal(s.t, connected, other.Status()[0].Receiving, "%v; objection: %q", other.id, objection)
		require.True(s.t, !connected || status.Since.Equal(m.since), "%v has lost a connection: %+v", m.id, status)
		s.verifyDelivery(m, other, connected)

		if end, file, err := m.files.Ends(); !m.damaged {
			wantEnd, wantFile := m.ends()
			require.NoError(s.t, err)
			require.Equal(s.t, fmt.Sprint(wantEnd.Unix(), wantFile), fmt.Sprint(end.Unix(), file))
		}
	}
}

// verifyDelivery sends frames of both kinds from several goroutines.
func (s *tlsTest) verifyDelivery(from, to *tlsMember, connected bool) {
	var senders sync.WaitGroup
	var got, want []string
	for i := range 4 {
		frame := strings.Repeat(fmt.Sprint(i), pick(s, 1, 100, 20_000))
		senders.Go(func() { assert.Equal(s.t, connected, from.Send(to.id, []byte(frame), i%2 == 0)) })
		if connected {
			want = append(want, fmt.Sprint(from.id, " ", frame))
		}
	}
	senders.Wait()
	for synctest.Wait(); len(to.received) > 0; {
		got = append(got, <-to.received)
	}
	slices.Sort(got)
	require.True(s.t, slices.Equal(got, want), "%v got %d of %d frames, or other ones", to.id, len(got), len(want))
}
