package runs

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/sim/probe"
)

func mustRun(t *testing.T, s Run) *Outcome {
	o, err := s.Do(nil)
	require.NoError(t, err)
	return o
}

func TestFlapBreaksTheLeaderAgainAndAgain(t *testing.T) {
	for _, kind := range []probe.FlapKind{probe.Down, probe.Paused, probe.Isolated, probe.Deaf, probe.Mute} {
		// N1 leads again while it works, and the call comes when it has broken for the second time.
		flap := fmt.Sprintf("delay=10ms flap=N1:%s:5s:3s ", kind)
		o := mustRun(t, withStages(t, flap+"for=6s", flap+"campaign=N1 for=2.1s", flap+"write=N2"))
		assert.Empty(t, o.Failure(), kind)
		assert.Greater(t, o.Probed.Took, paxos.LeaderTimeout/4, kind)
		assert.Equal(t, kind == probe.Down, o.Crashes == 2, kind)
		assert.Equal(t, kind == probe.Paused, o.Cut+o.Missed == 0, kind)
	}
}

func TestLeaderThatCampaignsAfterEachRestartHasNoExcuse(t *testing.T) {
	s := withStages(t, "delay=100ms flap=N1:down:100ms:100ms writer=N1 write=N2")
	require.Empty(t, mustRun(t, s).Failure())

	s.Roles, s.SkipValidation, s.SkipLinearizability = paxos.DefaultRoles(), true, true
	s.Roles.Replica = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
		r := paxos.NewReplica(n, d)
		r.Leader = 1
		return r
	}
	o := mustRun(t, s)
	assert.Equal(t, sim.Progress, o.Property())
	assert.False(t, o.Probed.Outbid)
}

// docs/reference/defects.md names this schedule.
func TestOutbidCallDoesNotPass(t *testing.T) {
	r, err := ReadRun("testdata/outbid.txt")
	require.NoError(t, err)
	o := mustRun(t, r)
	require.Contains(t, o.Failure(), "known defect", "if the defect remains, try other seeds in the line probe")

	var tally probe.Tally
	tally.Count(*o.Probed)
	assert.Equal(t, probe.Tally{Outbid: 1, Steps: o.Probed.Steps}, tally)
}

func TestLearnerIsServedAfterAFailover(t *testing.T) {
	s := withStages(t, "delay=10ms down=N1 write=N2")
	s.Nodes, s.Joiners = 4, 1
	first, last := &s.Probe.Stages[0], &s.Probe.Stages[1]
	first.Learner, last.Learner, last.Write = 4, 4, 4
	o := mustRun(t, s)
	assert.Empty(t, o.Failure())
	assert.True(t, o.Probed.AtLearner)
	assert.Equal(t, paxos.AddressesOf(2, 3, 4), o.Probed.Majority)
}

func TestOnlyAPlainFailoverHasTheTightBound(t *testing.T) {
	for before, isPlain := range map[string]bool{"for=2s": true, "write=N2 for=20ms": false, "cut=N2->N3 for=2s": false} {
		o := mustRun(t, withStages(t, "delay=10ms campaign=N3 for=1s", "delay=10ms "+before,
			"delay=10ms down=N3 write=N2"))
		assert.Empty(t, o.Failure(), before)
		assert.Equal(t, isPlain, o.Probed.Limit() < 4*time.Second, before)
	}
}
