package member

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestPeersAreProbedOnlyByTheLeaderOrOnRequest(t *testing.T) {
	o, network := newTestOutbox()
	p := &peerMonitor{nodeContext: o.nodeContext, outbox: o}
	probes := func(leading bool) int {
		p.tick(threeMembers, leading, nil)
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
	p := &peerMonitor{nodeContext: o.nodeContext, outbox: o, pings: pingClock{first: 1000}}
	first, start := probeFlag|p.pings.number(p.now), p.now
	p.now = start.Add(10)
	second := probeFlag | p.pings.number(p.now)
	p.handleResponse(2, second, &condition{canLead: true})
	p.handleResponse(2, first, &condition{})
	p.handleResponse(3, first, nil)
	for _, foreign := range []uint64{first - 1, second + 1} {
		p.handleResponse(4, foreign, nil)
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
	p.pings.number(start)
	p.now = start.Add(100)
	for _, test := range []struct {
		from     paxos.Address
		disk     paxos.DiskID
		at, want time.Duration
	}{{2, 2, 10, 10}, {3, 3, 20, 20}, {2, 9, 30, 20}, {2, 2, 40, 40}} {
		p.handleResponse(test.from, uint64(test.at), &condition{disk: test.disk})
		require.Equal(t, start.Add(test.want), p.lastQuorum(node), test)
	}
}

func TestEachProbeIsAnsweredOnce(t *testing.T) {
	o, network := newTestOutbox()
	p := &peerMonitor{nodeContext: o.nodeContext, outbox: o}
	p.handleProbe(2, probeFlag|5)
	for range 2 {
		p.tick(threeMembers, false, func() condition { return condition{disk: 7} })
	}
	require.Equal(t, []input{{from: 1, event: probeResponse{probeFlag | 5, &condition{disk: 7}}}}, network.drain(t, o))
}
