package member

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/outbox"
	"multipaxos/internal/member/peermsg"
	"multipaxos/internal/member/peers"
	"multipaxos/internal/member/router"
)

func newTestMonitor(o *outbox.Outbox) *peers.Monitor {
	env := o.env
	return &peers.Monitor{env: env, outbox: o, pings: &peers.Pinger{env: env, outbox: o, first: 1000}}
}

func TestPeersAreProbedOnlyByTheLeaderOrOnRequest(t *testing.T) {
	o, network := newTestOutbox()
	p := newTestMonitor(o)
	probes := func(leading bool) int {
		p.Tick(threeMembers, leading)
		return len(network.drain(t, o))
	}
	require.Zero(t, probes(false))
	require.Equal(t, 2, probes(true))
	p.KeepProbing()
	require.Zero(t, probes(true), "none is due")
	p.ProbeNow()
	require.Equal(t, 2, probes(false))
	p.env.Now = p.env.Now.Add(base.ProbeInterval)
	require.Zero(t, probes(false))
	p.KeepProbing()
	require.Equal(t, 2, probes(false))
}

func TestResponsesToProbesDateFromWhenTheProbeWasSent(t *testing.T) {
	o, _ := newTestOutbox()
	p := newTestMonitor(o)
	m := &core{pings: p.pings, peers: p, router: &router.Router{}}
	first, start := peermsg.UrgentPing|p.pings.Number(), p.env.Now
	p.env.Now = start.Add(10)
	second := peermsg.UrgentPing | p.pings.Number()
	m.handlePong(2, peermsg.Pong{number: second, condition: &peermsg.Condition{CanLead: true}})
	m.handlePong(2, peermsg.Pong{number: first, condition: &peermsg.Condition{}})
	m.handlePong(3, peermsg.Pong{number: first})
	for _, foreign := range []uint64{first - 1, second + 1} {
		m.handlePong(4, peermsg.Pong{number: foreign})
	}
	require.Equal(t, paxos.AddressesOf(2, 3), p.SuccessorsSince(start))
	require.Equal(t, paxos.AddressesOf(2), p.SuccessorsSince(start.Add(1)))
	require.Equal(t, paxos.AddressesOf(3), p.OlderBinariesSince(start))

	p.env.Now = p.env.Now.Add(base.ContactTimeout)
	_, known := p.ConditionOf(2)
	require.True(t, known)
	p.env.Now = p.env.Now.Add(1)
	_, known = p.ConditionOf(2)
	require.False(t, known)
}

func TestLastQuorumIsTheLatestTimeOfAMajority(t *testing.T) {
	node, p := testNode(), &peers.Monitor{env: testContext()}
	elect(t, node)
	start := p.env.Now
	p.env.Now = start.Add(100)
	for _, test := range []struct {
		from     paxos.NodeID
		disk     paxos.DiskID
		at, want time.Duration
	}{{2, 2, 10, 10}, {3, 3, 20, 20}, {2, 9, 30, 20}, {2, 2, 40, 40}} {
		p.HandlePong(test.from, start.Add(test.at), peermsg.Pong{condition: &peermsg.Condition{Disk: test.disk}})
		require.Equal(t, start.Add(test.want), p.LastQuorum(node), test)
	}
}
