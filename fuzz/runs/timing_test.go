package runs

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// A timer that fires too early, too late or twice violates a timing property of the run.
func TestBadTimersFailTheRun(t *testing.T) {
	scaled := func(kind paxos.TimerKind, times float64) func(*paxos.Out, int) {
		return func(out *paxos.Out, since int) {
			for i := range out.Alarms[since:] {
				if a := &out.Alarms[since+i]; a.Timer.Kind == kind {
					a.After = time.Duration(float64(a.After) * times)
				}
			}
		}
	}
	twice := func(out *paxos.Out, since int) { out.Alarms = append(out.Alarms, out.Alarms[since:]...) }
	for _, c := range []struct {
		property string
		corrupt  func(out *paxos.Out, since int)
	}{
		{OneElection, scaled(paxos.FollowTimeout, 0.2)},
		{sim.Progress, scaled(paxos.FollowTimeout, 30)},
		{"OneAlarmOfAKind", twice},
	} {
		roles := paxos.DefaultRoles()
		roles.Leader = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
			return badLeader{paxos.NewLeader(n, d), c.corrupt}
		}
		roles.Replica = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
			return badReplica{paxos.NewReplica(n, d), c.corrupt}
		}
		found := map[string]bool{}
		for seed := uint64(1); seed <= 30 && !found[c.property]; seed++ {
			s := SoakScenario(seed)
			s.Roles, s.Unjudged, s.Unrefined = roles, true, true
			o, err := s.Run(nil, nil)
			require.NoError(t, err)
			found[o.Property()] = true
		}
		assert.Contains(t, found, c.property)
	}
}

type badLeader struct {
	*paxos.Leader
	corrupt func(out *paxos.Out, since int)
}

func (b badLeader) Fire(out *paxos.Out, kind paxos.TimerKind) {
	since := len(out.Alarms)
	b.Leader.Fire(out, kind)
	b.corrupt(out, since)
}

type badReplica struct {
	*paxos.Replica
	corrupt func(out *paxos.Out, since int)
}

func (b badReplica) Fire(out *paxos.Out, kind paxos.TimerKind) {
	since := len(out.Alarms)
	b.Replica.Fire(out, kind)
	b.corrupt(out, since)
}

// A large cluster, or one with many clients, may take longer.
func TestTimingIsCheckedInSmallClustersOnly(t *testing.T) {
	for nodes, want := range map[int]bool{smallNodes: true, smallNodes + 1: false} {
		o := Outcome{Scenario: Scenario{Nodes: nodes}, Result: sim.Result{Stats: sim.Stats{Healing: recoveryBound + 1}}}
		assert.Equal(t, want, o.checkTiming(false, 9) != nil)
	}
}
