package shrink

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search/plan"
	"multipaxos/impl/paxos"
)

// impatientRequester sends its command once, and never again.
type impatientRequester struct{ *paxos.Requester }

func (q impatientRequester) Fire(out *paxos.Out, kind paxos.TimerKind) {
	if kind == paxos.Started {
		q.SendInvoke(out)
	}
}

// stuckRun returns a long schedule that does not recover.
func stuckRun(t *testing.T) *runs.Outcome {
	for seed := range uint32(100) {
		p := plan.New(seed)
		p.Cluster = episode.Resize(p.Cluster, 5)
		p.Episodes, p.Cluster.SkipValidation, p.Cluster.Roles = []uint32{1, 2, 3, 4, 5, 6}, true, paxos.DefaultRoles()
		p.Cluster.Roles.Requester = func(n *paxos.Node, client paxos.ClientID, seq uint64, input string) paxos.Role {
			return impatientRequester{paxos.NewRequester(n, client, seq, input)}
		}
		r, err := p.Run()
		require.NoError(t, err)
		if r.Property() == "Liveness" && r.Size() > 100 {
			return r.Outcome
		}
	}
	require.Fail(t, "no run is stuck")
	return nil
}

func TestStuckRunShrinksWithinTheCostOfFewWaits(t *testing.T) {
	stuck := stuckRun(t)
	small, err := Run(stuck.Run, Options{Budget: 10 * Cost(1, stuck.Steps, false)})
	require.NoError(t, err)
	assert.Equal(t, "Liveness", small.Outcome.Property())
	assert.Zero(t, small.Run.HealWithin, "the result has had the full wait")
	assert.Less(t, small.Run.Size(), 10)
}

func TestScriptOfStuckRunOmitsTheWait(t *testing.T) {
	stuck := stuckRun(t)
	script, err := goal{property: "Liveness"}.scriptToFailure(stuck.Run)
	require.NoError(t, err)
	assert.InDelta(t, len(stuck.Acts), len(script), float64(len(stuck.Acts))/4)
}
