package oracle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/server/simhook"
	"multipaxos/impl/paxos"
)

// diverge gives a node a wrong state.
func (s *scene) diverge(d *Divergence, n *env.Node) {
	s.world.DivergedDisk = n.Disk
	n.Machine().State = &env.State{Diverged: true}
	d.Injected()
}

// A busyProbe is that of a member whose state machine is always within a job.
type busyProbe struct{ simhook.Probe }

func (p busyProbe) Machine() (paxos.Machine, bool) {
	machine, _ := p.Probe.Machine()
	return machine, false
}

// No guarantee covers a state that has spread before its detection.
func TestRunIsAbandonedIfABusyMemberHasCopiedAWrongState(t *testing.T) {
	for name, reveal := range map[string]func(*scene, *env.Node){
		"query": func(s *scene, n *env.Node) {
			s.world.Running = new(env.Process)
			emit(s.world.On.MachineCalled, env.MachineCall{Machine: n.Machine(), Method: "Read"})
		},
		"quarantine": func(s *scene, n *env.Node) {
			n.Server.Status.Quarantined, n.Server.PreviousStatus.Quarantined = true, true
			s.endTurn(n)
		},
	} {
		for _, hasCopied := range []bool{false, true} {
			s := newScene(t, plan.Options{})
			s.diverge(newDivergence(s.checker), s.head)
			n := s.follower
			n.Server.Probe = busyProbe{n.Server.Probe}
			if hasCopied {
				n.Machine().State = s.head.Machine().State
			}
			reveal(s, n)
			require.Equal(t, hasCopied, s.verdict.Abandoned, name)
		}
	}
}

func TestDetectionMayWaitForTheRestAfterDelayedChecksums(t *testing.T) {
	testExcuse(t, propertyDivergence, plan.Options{CompareEvery: time.Second}, func(s *scene, wasDelayed bool) {
		if wasDelayed {
			s.world.Faults = []plan.Fault{{Kind: plan.Race}}
		}
		d := newDivergence(s.checker)
		s.diverge(d, s.follower)
		s.world.Now += 10 * env.RaceDelay
		d.Awaited()
	})
}

func TestPanicMayStayDisputedIfNoPeerHasAppliedItsSlot(t *testing.T) {
	testExcuse(t, propertyDivergence, plan.Options{Nodes: 2, CompareEvery: time.Second}, func(s *scene, lags bool) {
		peer, n := s.world.Nodes[0], s.world.Nodes[1]
		n.MachineFaults = env.MachineFaults{Diverge: true, Silently: true}
		s.invoke(peer)
		s.runUntil(func() bool { return len(n.Server.Status.Differ) == 2 })
		n.Silently = false // to the oracle, it has panicked
		peer.Disk.Put("standing", []byte("quarantined false source 2 slot 1"))

		d := newDivergence(s.checker)
		s.endTurn(peer) // its first, as after a restart
		n.Replica().Slot = peer.Replica().Slot
		if lags {
			n.Replica().Slot--
		}
		s.diverge(d, n)
		s.world.Now += time.Hour
		d.Awaited()
	})
}

func TestOnlyADivergedStateMaySkipACommandThatMimicsAPanic(t *testing.T) {
	testExcuse(t, propertyResponses, plan.Options{}, func(s *scene, hasDiverged bool) {
		o := newCommands(s.checker, s.history, newDivergence(s.checker))
		cmd := s.history.NewCommand(env.Mimic, "")
		output := "1 " + cmd.Name
		if hasDiverged {
			output += env.DivergedSuffix
		}
		o.Returned(&env.Client{Invokes: true}, cmd, s.begin(s.head, "Invoke", cmd.Name, env.Never), output)
		require.Equal(t, hasDiverged, len(s.world.Stats.Responses.Clusters[0].Responses) == 0,
			"the history leaves out what is wrong on purpose")
	})
}
