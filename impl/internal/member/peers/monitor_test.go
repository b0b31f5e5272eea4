package peers

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

func newTestMonitor() (*Monitor, *outbox.Outbox, *membertest.Network) {
	env, network := membertest.Env(), &membertest.Network{}
	o := outbox.New(env, outbox.Config{Network: network, MaxFrame: math.MaxInt})
	return NewMonitor(env, o, 1000), o, network
}

func TestPeersAreProbedOnlyByTheLeaderOrOnRequest(t *testing.T) {
	p, o, network := newTestMonitor()
	probes := func(leading bool) int {
		p.Tick(membertest.ThreeMembers, leading)
		return len(network.Drain(t, o))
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
	p, _, _ := newTestMonitor()
	first, start := peermsg.UrgentPing|p.PingNumber(), p.env.Now
	p.env.Now = start.Add(10)
	second := peermsg.UrgentPing | p.PingNumber()
	p.HandleCondition(2, peermsg.PongCondition{Number: second, Condition: peermsg.Condition{CanLead: true}})
	p.HandleCondition(2, peermsg.PongCondition{Number: first})
	p.HandleLatency(3, peermsg.PongLatency{Number: first})
	for _, foreign := range []uint64{first - 1, second + 1} {
		p.HandleLatency(4, peermsg.PongLatency{Number: foreign})
		require.False(t, p.HandleCondition(4, peermsg.PongCondition{Number: foreign}))
	}
	require.Equal(t, paxos.AddressesOf(2), p.SuccessorsSince(start), "N3 has reported no condition")
	require.Equal(t, paxos.AddressesOf(2), p.SuccessorsSince(start.Add(1)))

	p.env.Now = p.env.Now.Add(base.ContactTimeout)
	_, known := p.ConditionOf(2)
	require.True(t, known)
	p.env.Now = p.env.Now.Add(1)
	_, known = p.ConditionOf(2)
	require.False(t, known)
}

func TestLastQuorumIsTheLatestTimeOfAMajority(t *testing.T) {
	p, _, _ := newTestMonitor()
	node := membertest.Node()
	membertest.Elect(t, node)
	first, start := peermsg.UrgentPing|p.PingNumber(), p.env.Now
	p.env.Now = start.Add(100)
	for _, test := range []struct {
		from     paxos.NodeID
		disk     paxos.DiskID
		at, want time.Duration
	}{{2, 2, 10, 10}, {3, 3, 20, 20}, {2, 9, 30, 20}, {2, 2, 40, 40}} {
		p.HandleCondition(test.from,
			peermsg.PongCondition{Number: first + uint64(test.at), Condition: peermsg.Condition{Disk: test.disk}})
		require.Equal(t, start.Add(test.want), p.LastQuorum(node), test)
	}
}

func TestDuplicateResponseDoesNotLengthenTheRoundTrip(t *testing.T) {
	p, _, _ := newTestMonitor()
	number, sentAt := peermsg.UrgentPing|p.PingNumber(), p.env.Now
	for _, delay := range []time.Duration{time.Millisecond, time.Second} {
		p.env.Now = sentAt.Add(delay)
		p.HandleLatency(2, peermsg.PongLatency{Number: number})
		require.Equal(t, time.Millisecond, p.Health(2).RoundTrip)
	}
}

func TestAcceptIsNeedlessOnlyForALaggardWithoutAVoteThatNoQuorumNeeds(t *testing.T) {
	respond := func(p *Monitor, from paxos.NodeID, disk paxos.DiskID) {
		p.HandleCondition(from,
			peermsg.PongCondition{Number: peermsg.UrgentPing | p.PingNumber(), Condition: peermsg.Condition{Disk: disk}})
	}
	onlyResponds := func(from paxos.NodeID, disk paxos.DiskID) func(*Monitor) {
		return func(p *Monitor) {
			p.env.Now = p.env.Now.Add(base.ContactTimeout + 1)
			respond(p, from, disk)
		}
	}
	for name, test := range map[string]struct {
		then       func(*Monitor)
		isNeedless bool
	}{
		"N3 has no vote":       {func(*Monitor) {}, true},
		"N3 has got its vote":  {func(p *Monitor) { respond(p, 3, 3) }, false},
		"N3 has fallen silent": {onlyResponds(2, 2), false},
		"N2 has fallen silent": {onlyResponds(3, peermsg.NoVote), false},
		"N2 has lost its vote": {func(p *Monitor) { respond(p, 2, peermsg.NoVote) }, false},
		"N3 has nearly caught up": {func(p *Monitor) {
			p.HandleCondition(3, peermsg.PongCondition{Number: peermsg.UrgentPing | p.PingNumber(),
				Condition: peermsg.Condition{Disk: peermsg.NoVote, Recoverable: 1}})
		}, false},
		"N3 now runs a release that reports no condition": {func(p *Monitor) {
			p.HandleLatency(3, peermsg.PongLatency{Number: peermsg.UrgentPing | p.PingNumber()})
		}, false},
	} {
		p, _, _ := newTestMonitor()
		respond(p, 2, 2)
		respond(p, 3, peermsg.NoVote)
		test.then(p)
		require.Equal(t, test.isNeedless, p.WithholdsAccept(membertest.Node(), 3, base.MaxProposals+1), name)
	}
}
