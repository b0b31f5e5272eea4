package search

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/checker/predicate"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/paxos"
)

// Only a cluster of four has this predicate's failure, and only a smaller one has the wrong step.
func TestShrinkKeepsAPredicateDespiteAnotherBug(t *testing.T) {
	const name = "TestFourthNodeNeverJoins"
	predicate.All[name] = func(nodes []*model.Node) error {
		for _, n := range nodes {
			if n.Self == 4 && n.Replica.Slot > 1 {
				return errors.New("N4 has executed a slot")
			}
		}
		return nil
	}
	defer delete(predicate.All, name)
	roles := paxos.DefaultRoles()
	roles.Acceptor = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
		if len(n.Config.Contacts) < 4 {
			return faultyroles.Plants["forgetful"].Acceptor(n, d)
		}
		return paxos.NewAcceptor(n, d)
	}
	found, err := runs.Run{Machine: "kv", Nodes: 4, Clients: 1, Operations: 2, Roles: roles}.Do(nil)
	require.NoError(t, err)
	require.Equal(t, []string{name}, found.BrokenInvariants())

	small, err := Shrink(t.Context(), found, shrink.Options{Budget: 200_000})
	require.NoError(t, err)
	assert.Equal(t, []string{name}, small.Outcome.BrokenInvariants(), small.Outcome.Failure())
}
