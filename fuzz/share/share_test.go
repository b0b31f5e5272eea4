package share

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/explore"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

func testOptions(runs int, names ...string) Options {
	return Options{Spec: "../../spec", Models: "../testdata/share", Corpus: "../testdata/fuzz", Names: names,
		Runs: runs, Seed: 1, Workers: 1}
}

// More runs visit more states, no strategy visits all of them, and no run leaves the reachable
// states.
func TestMeasureStateCoverage(t *testing.T) {
	var text strings.Builder
	all, err := Measure(t.Context(), &text, testOptions(100, "alone", "pair"))
	require.NoError(t, err)
	require.Len(t, all, 2*5)
	for _, s := range all {
		assert.Greater(t, s.Steps, s.Runs, s)
		assert.Positive(t, s.Points[0], s)
		assert.IsNonDecreasing(t, s.Points, s)
		assert.Less(t, s.Points[len(s.Points)-1], s.States, s)
	}
	random, walks := all[1], all[4]
	require.Equal(t, []string{"random schedules", "explorer's walks"}, []string{random.Kind, walks.Kind})
	assert.Greater(t, random.Points[1], random.Points[0]*5/4)
	assert.Greater(t, walks.Points[1], 2*random.Points[1])
	assert.Contains(t, text.String(), "| alone | 3839 | committed corpus | 33 | ")
	again, err := Measure(t.Context(), io.Discard, testOptions(100, "alone"))
	require.NoError(t, err)
	require.Equal(t, all[:5], again)
}

// With a mutant, the simulator reaches states that the explorer has not visited.
func TestMutantsLeaveTheModel(t *testing.T) {
	testenv.Need(t, testenv.Release)
	for _, p := range []struct {
		bug, model, shows string
		plant             func(c *paxos.Constructors)
	}{
		{"S3: a Leader forgets the ballots that it used before a restart", "alonecrash",
			"Start at N1: the explorer never reaches this state of a node", func(c *paxos.Constructors) {
				c.Leader = func(n *paxos.Node, _ *paxos.Durable) paxos.Role {
					return paxos.NewLeader(n, &paxos.Durable{})
				}
			}},
		{"S5: a Replica starts without its sessions", "alonecrash",
			"Start at N1: the explorer never reaches this state of a node", func(c *paxos.Constructors) {
				c.Replica = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
					r := paxos.NewReplica(n, d)
					r.Sessions = nil
					return r
				}
			}},
		{"a Commander counts a vote that was never cast", "pair",
			"ReceivePromise at N1: the explorer never reaches this state of N1", func(c *paxos.Constructors) {
				c.Commander = func(n *paxos.Node, b paxos.Ballot, s paxos.Slot, q paxos.Proposal) paxos.Role {
					m := paxos.NewCommander(n, b, s, q)
					m.Accepted = m.Accepted.With(2)
					return m
				}
			}},
	} {
		t.Run(p.bug, func(t *testing.T) {
			o := testOptions(300, p.model)
			o.Roles = paxos.DefaultRoles()
			p.plant(&o.Roles)
			_, err := Measure(t.Context(), io.Discard, o)
			require.ErrorIs(t, err, explore.ErrUnreached)
			require.ErrorContains(t, err, p.shows)
			t.Logf("%.300s", err)
		})
	}
}
