package transport

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestConfiguredAndLearnedAddressesAreBothTried(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		n1 := n.start(1, 2)
		require.False(t, n1.SetAddress(2, "0.0.0.0:7000"))
		require.False(t, n1.SetAddress(2, "no port"))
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
		path, want := filepath.Join(t.TempDir(), "peers"), map[paxos.Address]Votes{2: {5, 111}, 3: {6, 112}}
		m := n.start(1, 1, func(o *Options) { o.VotesFile = path })
		require.NoError(t, m.Close())
		load := func(data []byte) map[paxos.Address]Votes {
			require.NoError(t, os.WriteFile(path, data, 0o600))
			return m.loadVotes()
		}
		require.NoError(t, writeVotes(path, want))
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
