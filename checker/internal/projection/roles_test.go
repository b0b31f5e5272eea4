package projection

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/internal/testutil/onefield"
)

// assertKeepsFields converts a role to the model and back, with each of its fields set in turn.
func assertKeepsFields[R, M any](t *testing.T, to func(*R) M, back func(M) *R, omitted ...string) {
	for _, p := range onefield.Pairs[struct{ Role *R }]() {
		isKept := !assert.ObjectsAreEqual(back(to(p.Zero.Role)), back(to(p.Changed.Role)))
		assert.Equal(t, !slices.Contains(omitted, p.Name), isKept, "%s of %T", p.Name, p.Zero.Role)
	}
}

func TestEveryFieldOfARoleIsConverted(t *testing.T) {
	p := &Projection{Proposal: Proposal}
	assertKeepsFields(t, p.Acceptor, AcceptorOf)
	assertKeepsFields(t, p.Replica, ReplicaOf, "Role.Sessions", "Role.Voters") // those are in a MachineState
	assertKeepsFields(t, p.Leader, LeaderOf)
	assertKeepsFields(t, p.Scout, ScoutOf)
	assertKeepsFields(t, p.Commander, CommanderOf)
	assertKeepsFields(t, p.Bootstrap, BootstrapOf)
	assertKeepsFields(t, p.Seed, SeedOf)
}
