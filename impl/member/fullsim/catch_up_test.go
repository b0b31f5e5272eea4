package fullsim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/internal/testutil/testenv"
)

// onBusyLinks returns a run in which the leader's commands fill a part of each shared link of
// 10 Mbit/s. The load lasts long enough for CatchUp/spare-capacity to fail after a fault at N3.
func onBusyLinks(percent float64, kind plan.Kind, down time.Duration) Options {
	const size = 16_000
	return Options{Seed: *seed, SharedLinks: true, Rate: plan.PromisedRate, Delay: 10 * ms, Pause: time.Second,
		Load: &plan.Load{For: 100 * time.Second, PerSecond: plan.PromisedRate * percent / 100 / size, Size: size,
			Nodes: []paxos.Address{1}, Deadline: 2 * time.Second},
		Faults: []Fault{{At: 6 * time.Second, Kind: kind, Node: 3, For: down}}}
}

func TestNodeCatchesUpOnABusySharedLink(t *testing.T) {
	fiveNodes := onBusyLinks(70, plan.Kill, 8*time.Second)
	fiveNodes.Nodes = 5
	for name, o := range map[string]Options{
		"restart":     onBusyLinks(70, plan.Kill, 7*time.Second),
		"five nodes":  fiveNodes,
		"cut":         onBusyLinks(60, plan.Cut, 10*time.Second),
		"replacement": onBusyLinks(80, plan.Lose, time.Second),
	} {
		t.Run(name, func(t *testing.T) {
			if name != "restart" {
				testenv.Need(t, testenv.CI)
			}
			result, err := Run(o)
			require.NoError(t, err)
			require.Positive(t, result.Excuses[plan.Excuse{Clause: "CatchUp/spare-capacity"}], "no lag was judged")
		})
	}
}

func TestNodesCatchUpAfterRandomFaultsOnBusyLinks(t *testing.T) {
	seeds := uint64(1)
	if testenv.AtLeast(testenv.Release) {
		seeds = 100
	}

	judged := 0
	for seed := range seeds {
		result := requirePasses(t, plan.BusyLinks(sim.Seeded(seed), seed))
		judged += result.Excuses[plan.Excuse{Clause: "CatchUp/spare-capacity"}]
	}
	require.Positive(t, judged, "no lag was judged")
}

func TestLaggingReplacementGetsNoAcceptUntilItHasItsVote(t *testing.T) {
	o := onBusyLinks(70, plan.Lose, time.Second)
	o.Load.For = 30 * time.Second // the commands must outlast the admission
	var needless, useful int
	_, err := run(o, func(w *env.World) {
		w.On.Sent.Do(func(f env.Frame) {
			// The leader learns from the responses to its first pings that the process has no vote.
			n := w.Node(3)
			if f.To != 3 || n.Starts == 1 || !n.Up() || w.Now < n.Server.StartedAt+w.Timeout() {
				return
			}
			for _, part := range f.Parts {
				switch accept, ok := part.Paxos.(paxos.Accept); {
				case ok && n.Server.Probe.Node().Acceptor != nil:
					useful++
				case ok && (!n.Joined() || n.Replica().Slot+base.MaxProposals < accept.Slot):
					needless++
				}
			}
		})
	})
	require.NoError(t, err)
	assert.Zero(t, needless)
	assert.Positive(t, useful)
}
