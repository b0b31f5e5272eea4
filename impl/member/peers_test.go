package member

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func newTestMonitor(o *outbox) *peerMonitor {
	ctx := o.nodeContext
	return &peerMonitor{nodeContext: ctx, outbox: o, pings: &pinger{nodeContext: ctx, outbox: o, first: 1000}}
}

func TestPeersAreProbedOnlyByTheLeaderOrOnRequest(t *testing.T) {
	o, network := newTestOutbox()
	p := newTestMonitor(o)
	probes := func(leading bool) int {
		p.tick(threeMembers, leading)
		return len(network.drain(t, o))
	}
	require.Zero(t, probes(false))
	require.Equal(t, 2, probes(true))
	p.keepProbing()
	require.Zero(t, probes(true), "none is due")
	p.probeNow()
	require.Equal(t, 2, probes(false))
	p.now = p.now.Add(probeInterval)
	require.Zero(t, probes(false))
	p.keepProbing()
	require.Equal(t, 2, probes(false))
}

func TestResponsesToProbesDateFromWhenTheProbeWasSent(t *testing.T) {
	o, _ := newTestOutbox()
	p := newTestMonitor(o)
	m := &core{pings: p.pings, peers: p, router: &router{}}
	first, start := urgentPing|p.pings.number(), p.now
	p.now = start.Add(10)
	second := urgentPing | p.pings.number()
	m.handlePong(2, pong{number: second, condition: &condition{canLead: true}})
	m.handlePong(2, pong{number: first, condition: &condition{}})
	m.handlePong(3, pong{number: first})
	for _, foreign := range []uint64{first - 1, second + 1} {
		m.handlePong(4, pong{number: foreign})
	}
	require.Equal(t, paxos.AddressesOf(2, 3), p.successorsSince(start))
	require.Equal(t, paxos.AddressesOf(2), p.successorsSince(start.Add(1)))
	require.Equal(t, paxos.AddressesOf(3), p.olderBinariesSince(start))

	p.now = p.now.Add(contactTimeout)
	_, known := p.conditionOf(2)
	require.True(t, known)
	p.now = p.now.Add(1)
	_, known = p.conditionOf(2)
	require.False(t, known)
}

func TestLastQuorumIsTheLatestTimeOfAMajority(t *testing.T) {
	node, p := testNode(), &peerMonitor{nodeContext: testContext()}
	elect(t, node)
	start := p.now
	p.now = start.Add(100)
	for _, test := range []struct {
		from     paxos.Address
		disk     paxos.DiskID
		at, want time.Duration
	}{{2, 2, 10, 10}, {3, 3, 20, 20}, {2, 9, 30, 20}, {2, 2, 40, 40}} {
		p.handlePong(test.from, start.Add(test.at), pong{condition: &condition{disk: test.disk}})
		require.Equal(t, start.Add(test.want), p.lastQuorum(node), test)
	}
}
