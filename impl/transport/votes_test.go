package transport

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func reporting(v Votes) func(*Options) {
	return func(o *Options) { o.Votes = func() Votes { return v } }
}

const oldCopyError = "data directory 7 of N2 is an old copy: it had voted in slot 150, but now ends at slot 149"

func TestOldCopyIsRejected(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		one := n.start(1, 2)
		var voted atomic.Uint64
		two := n.start(2, 2, func(o *Options) { o.Votes = func() Votes { return Votes{7, paxos.Slot(voted.Load())} } })
		settle()
		voted.Store(150)
		settle()
		require.EqualValues(t, 150, one.Status()[0].Voted, "heartbeats carry the report")
		require.NoError(t, two.Close())

		two = n.start(2, 2, reporting(Votes{7, 149}))
		settle()
		assert.Contains(t, one.log.String(), oldCopyError)
		assert.Contains(t, two.log.String(), "rejected by peer: "+oldCopyError)
		requireDisconnected(t, one)
		require.NoError(t, two.Close())

		for _, valid := range []Votes{{7, 150}, {8, 1}} {
			two = n.start(2, 2, reporting(valid))
			settle()
			requireDelivery(t, one, two, "ping", false)
			requireDelivery(t, two, one, "pong", true)
			require.NoError(t, two.Close())
		}
	})
}

func TestOldCopyIsRejectedAfterRestart(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		path := filepath.Join(t.TempDir(), "peers")
		saving := func(o *Options) { o.VotesFile = path }
		one, two := n.start(1, 2, saving), n.start(2, 2, reporting(Votes{7, 150}))
		settle()
		require.FileExists(t, path, "a crash must not lose the reports")
		require.NotContains(t, one.log.String(), "ignoring the saved vote reports", "a first start has none")
		require.NoError(t, one.Close())
		require.NoError(t, two.Close())

		one, _ = n.start(1, 2, saving), n.start(2, 2, reporting(Votes{7, 149}))
		settle()
		assert.Contains(t, one.log.String(), oldCopyError)
		requireDisconnected(t, one)
		require.NoError(t, one.Close())

		require.NoError(t, os.WriteFile(path, nil, 0o600)) // as after a power failure
		one = n.start(1, 2, saving)
		settle()
		assert.Contains(t, one.log.String(), "ignoring the saved vote reports")
		assert.True(t, one.Connected(2))
	})
}

func TestLatestCopyIsAdmittedAtOnce(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		one := n.start(1, 2)
		for _, last := range []paxos.Slot{150, 149, 150} {
			two := n.start(2, 2, reporting(Votes{7, last}))
			synctest.Wait()
			require.EqualValues(t, 150, one.Status()[0].Voted, "the handshake carries the report")
			require.Equal(t, last == 150, one.Status()[0].Receiving)
			require.Equal(t, last == 150, one.Connected(2))
			require.NoError(t, two.Close())
			settle()
		}
	})
}

func TestVotesAreSavedOnlyWhenTheyChange(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		path := filepath.Join(t.TempDir(), "peers")
		require.NoError(t, os.MkdirAll(path+".new/full", 0o700)) // makes the write fail
		one := n.start(1, 2, func(o *Options) { o.VotesFile = path })
		n.start(2, 2, reporting(Votes{7, 150}))
		settle()
		require.Contains(t, one.log.String(), "cannot save the vote reports")
		require.NoError(t, os.RemoveAll(path+".new"))
		settle()
		require.NoError(t, os.Remove(path), "a failed write is repeated")
		settle()
		require.NoFileExists(t, path)
	})
}

func TestPartlyValidVotesFileIsIgnored(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		path := filepath.Join(t.TempDir(), "peers")
		writeFile(t, path, []byte(`{"N2": {"disk": "7", "voted": 150}, "N3": 1}`))
		require.Zero(t, n.start(1, 2, func(o *Options) { o.VotesFile = path }).Status()[0].Voted)
	})
}

// A suspended node later finds the hellos of processes that have ended in its listen backlog.
func TestLateHelloIsNotLoggedAsAnOldCopy(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		one, two := n.start(1, 2), n.start(2, 2, reporting(Votes{7, 150}))
		settle()
		late, c := helloFromN2, n.dial(one)
		late.claim = claim{2, Votes{7, 149}}
		require.NoError(t, writeMessage(c, late))
		response, err := readReply(c)
		require.ErrorContains(t, err, oldCopyError)
		require.Equal(t, Votes{7, 150}, response.Remembered)
		require.NotContains(t, one.log.String(), "old copy")
		requireDelivery(t, two, one, "undisturbed", false)
	})
}

func TestOldCopyOfTheVoterIsRejectedAmongOtherDisks(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		voters := paxos.Voters{{Address: 2, Disk: 7}}
		one := n.start(1, 2, func(o *Options) { o.Voters = func() paxos.Voters { return voters } })
		for _, v := range []Votes{{6, 20}, {7, 150}, {8, 1}, {7, 149}} {
			two := n.start(2, 2, reporting(v))
			settle()
			assert.Equal(t, v != Votes{7, 149}, one.Connected(2), v)
			require.NoError(t, two.Close())
		}
	})
}
