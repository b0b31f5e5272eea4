package transport

import (
	"net"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// Two processes that both spoke for N2 could vote differently in one slot.
func TestOnlyOneProcessSpeaksForAPeer(t *testing.T) {
	const superseded, voting, learning = 7, 8, 9
	voters := paxos.Voters{{Address: 2, Disk: superseded}, {Address: 2, Disk: voting, From: 5}}
	on := func(disk paxos.DiskID, process uint64) claim { return claim{process, Votes{Disk: disk}} }
	for name, test := range map[string]struct {
		first, second claim
		refusal       string
	}{
		"copy of the voter":     {on(voting, 1), on(voting, 2), "two processes"},
		"replaced machine":      {on(voting, 1), on(superseded, 2), "is superseded"},
		"voter after a learner": {on(learning, 1), on(voting, 2), ""},
	} {
		withNet(t, func(t *testing.T, n testNet) {
			one := n.start(1, 2, func(o *Options) { o.Voters = func() paxos.Voters { return voters } })
			h := helloFromN2
			h.claim = test.first
			first, second := n.handshake(one, h), n.dial(one)
			h.claim, h.Bulk = test.second, true
			require.NoError(t, writeMessage(second, h))
			if test.refusal != "" {
				require.ErrorContains(t, replyError(second), test.refusal, name)
				require.NoError(t, replyError(first), name)
			} else {
				require.NoError(t, replyError(second), name)
				require.Error(t, replyError(first), name)
			}
		})
	}
}

// A superseded node no longer gets the log, so only a rejected handshake can tell it of its state.
func TestSupersededNodeIsToldSo(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		voters := paxos.Voters{{Address: 2, Disk: 7}, {Address: 2, Disk: 8, From: 5}}
		one := n.start(1, 2, func(o *Options) { o.Voters = func() paxos.Voters { return voters } })
		two := n.start(2, 2, reporting(Votes{Disk: 7}))
		settle()
		requireDisconnected(t, one)
		require.True(t, two.Status()[0].SupersedesSelf)
	})
}

func TestLogSaysThatAPeerWasDisplaced(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		n.fakePeer(func(c net.Conn, _ hello) { sendHeartbeats(t, c) })
		voters := paxos.Voters{{Address: 2, Disk: 7}}
		one, h := n.start(1, 2, func(o *Options) { o.Voters = func() paxos.Voters { return voters } }), helloFromN2
		synctest.Wait()
		h.Disk = 7
		n.handshake(one, h)
		synctest.Wait()
		require.Contains(t, one.log.String(), "another process has taken the peer's place")
	})
}

// Such a node sends some of its frames in version 3, and would half work.
func TestNodeThatIsTooOldIsRefusedInBothDirections(t *testing.T) {
	const refusal = "N2 runs release 16 or older: stop all nodes, and start them with the new binary"
	withNet(t, func(t *testing.T, n testNet) {
		one, old := n.start(1, 2), helloFromN2
		old.Release = 0
		c := n.dial(one)
		require.NoError(t, writeMessage(c, old))
		require.ErrorContains(t, replyError(c), refusal)
		require.Contains(t, one.log.String(), refusal)
	})
	withNet(t, func(t *testing.T, n testNet) {
		listener := n.listen(address(2))
		one := n.start(1, 2)
		for range 2 { // one for each stream
			c, err := listener.Accept()
			require.NoError(t, err)
			defer c.Close()
			require.NoError(t, readMessage(c, new(hello)))
			require.NoError(t, writeMessage(c, reply{Interval: 10, claim: claim{Process: 1}}))
		}
		synctest.Wait()
		require.False(t, one.Connected(2))
		require.Contains(t, one.log.String(), refusal)
	})
}
