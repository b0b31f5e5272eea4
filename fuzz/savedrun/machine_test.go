package savedrun

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
)

// meddler is a Replica that applies a command as soon as it is proposed. No trace shows that.
type meddler struct{ *paxos.Replica }

func (r meddler) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	if propose, ok := m.(paxos.Propose); ok {
		r.Machine.Apply(propose.Proposal.Input)
	}
	r.Replica.Deliver(out, from, m)
}

func TestWrongStepIsTheOneThatDamagesTheMachine(t *testing.T) {
	roles := paxos.DefaultRoles()
	roles.Replica = func(n *paxos.Node, d *paxos.Durable) paxos.Role { return meddler{paxos.NewReplica(n, d)} }
	s := runs.Run{Machine: "bank", Nodes: 1, Clients: 1, Operations: 1, Roles: roles,
		Calls: [][]runs.Call{{runs.CallDeposit}}}

	o, err := s.Do(nil)
	require.NoError(t, err)
	require.NotNil(t, o.WrongStep())
	require.NotEqual(t, "ReceivePropose", o.WrongStep().Action, "an ordinary run takes no snapshots")

	f, err := New("", "", "", s)
	require.NoError(t, err)
	assert.Equal(t, "ReceivePropose", f.WrongStep.Action)
	assert.Contains(t, f.Failure, "replica.machine")
}
