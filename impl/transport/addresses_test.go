package transport

import (
	"context"
	"crypto/x509"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
)

func TestConfiguredAndLearnedAddressesAreBothTried(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		n1 := n.start(1, 2)
		require.False(t, n1.SetAddress(2, "0.0.0.0:7000"))
		require.False(t, n1.SetAddress(2, "no port"))
		require.Contains(t, n1.log.String(), "ignoring a peer's address")
		require.True(t, n1.SetAddress(2, address(12)))
		for _, at := range []string{address(12), address(2)} {
			n2 := n.start(2, 2, func(o *Options) { o.Members[2] = at })
			settle()
			requireDelivery(t, n1, n2, "frame", false)
			require.Equal(t, at, n1.Status()[0].At)
			require.True(t, n1.SetAddress(2, address(22)))
			settle()
			requireDelivery(t, n1, n2, "a working connection stays", true)
			require.NoError(t, n2.Close())
		}
	})
}

// The name has three records: one is unusable, another node responds at the second, and the third
// is right. A portable test has only one loopback address, so the listener plays both nodes.
func TestEveryDNSRecordIsTried(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	go func() {
		for _, response := range []reply{{Refused: "connection for N2 reached N3"}, acceptance} {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			assert.NoError(t, readMessage(c, new(hello)))
			assert.NoError(t, writeMessage(c, response))
			c.Close()
		}
	}()
	defer func() { lookupIP = net.DefaultResolver.LookupIPAddr }()
	lookupIP = func(context.Context, string) ([]net.IPAddr, error) {
		loopback := net.IPAddr{IP: net.IPv4(127, 0, 0, 1)}
		return []net.IPAddr{{IP: net.IPv6loopback, Zone: "]"}, loopback, loopback}, nil
	}
	_, port, err := net.SplitHostPort(listener.Addr().String())
	require.NoError(t, err)

	p := &peer{t: &Transport{options: Options{Self: 1, Silence: time.Hour}}, id: 2, status: Peer{At: "n2:" + port},
		conns: map[net.Conn]bool{}}
	s := &stream{sendQueue: newSendQueue(DefaultMaxQueue), peer: p, bulk: true}
	require.ErrorIs(t, s.connectAndSend(t.Context(), time.Hour), errClosedByPeer, "this follows a handshake")
}

func TestConnectionEndsWhenThePeerJoinsAnotherCluster(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		var id atomic.Value
		id.Store("")
		n1 := n.start(1, 2, func(o *Options) { o.ClusterID = func() string { return "a" } })
		n2 := n.start(2, 2, func(o *Options) { o.ClusterID = func() string { return id.Load().(string) } })
		settle()
		requireDelivery(t, n2, n1, "from an empty node", false)
		id.Store("b")
		settle()
		requireDisconnected(t, n1, n2)
		require.Equal(t, "b", n1.Status()[0].ForeignCluster)
		require.Contains(t, n2.log.String(), `N1 belongs to cluster "a"`)
		id.Store("a")
		settle()
		requireDelivery(t, n2, n1, "from a member", false)
		require.Empty(t, n1.Status()[0].ForeignCluster)
	})
}

func TestNoFlippedBitChangesASavedReport(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		path, want := filepath.Join(t.TempDir(), "peers"), map[paxos.NodeID]record{2: {Votes: Votes{5, 111}},
			3: {Votes: Votes{6, 112}}}
		m := n.start(1, 1, func(o *Options) { o.VotesFile = path })
		require.NoError(t, m.Close())
		load := func(data []byte) map[paxos.NodeID]record {
			require.NoError(t, os.WriteFile(path, data, 0o600))
			return m.loadVotes()
		}
		require.NoError(t, writeVotes(disk.Dir(filepath.Dir(path)), "peers", want))
		data, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, want, load(data))
		for bit := range 8 * len(data) {
			data[bit/8] ^= 1 << (bit % 8)
			require.Subset(t, want, load(data), "%s", data)
			data[bit/8] ^= 1 << (bit % 8)
		}
		release4 := `{"N2":{"disk":"5","voted":111},"N3":{"disk":"6","voted":112}}`
		require.Equal(t, want, load([]byte(release4)))
	})
}

func TestExpiredCertificateIsLoggedOnce(t *testing.T) {
	var l logLimiter
	for i := range 3 {
		now := time.Unix(int64(1e9+i), 0).Format(time.RFC3339)
		err := x509.CertificateInvalidError{Reason: x509.Expired,
			Detail: "current time " + now + " is after 2000-01-01T00:00:00Z"}
		require.Equal(t, i == 0, l.allow(err))
	}
}

// Only a configured address can be a tunnel that the peer's own address must not bypass.
func TestUnlistedNodeIsFoundAtTheAddressThatItAdvertises(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		n1 := n.start(1, 1)
		n1.SetMembers(paxos.AddressesOf(1, 2))
		for _, at := range []string{address(12), address(2)} {
			o := n.options(2, 2)
			o.Listener, o.Members[1] = n.listen(at), address(11) // N1 is not there, so it gets no hello.
			n2 := startNode(t, o)
			require.True(t, n1.SetAddress(2, at))
			settle()
			requireDelivery(t, n1, n2, "frame", false)
			require.NoError(t, n2.Close())
		}
	})
}

func TestStatusShowsThatANameDoesNotResolve(t *testing.T) {
	defer func() { lookupIP = net.DefaultResolver.LookupIPAddr }()
	lookupIP = func(_ context.Context, host string) ([]net.IPAddr, error) {
		return nil, &net.DNSError{Err: "no such host", Name: host}
	}
	withNet(t, func(t *testing.T, n testNet) {
		m := n.start(1, 2, func(o *Options) { o.Dial, o.Open, o.Members[2] = nil, true, "n2.invalid:7000" })
		settle()
		assert.Contains(t, m.Status()[0].LastError, "no such host")
	})
}
