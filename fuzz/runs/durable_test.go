package runs

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// lateEditor is an Acceptor that changes a checkpoint after its node has taken note of that write.
// Node.Durable then differs from the disk, in a field that does not affect safety.
type lateEditor struct{ *paxos.Acceptor }

func (l lateEditor) Fire(out *paxos.Out, kind paxos.TimerKind) {
	for i, w := range out.Writes {
		if checkpoint, ok := w.(paxos.Checkpointed); ok {
			checkpoint.Retained = false
			out.Writes[i] = checkpoint
		}
	}
	l.Acceptor.Fire(out, kind)
}

func TestRunFailsIfNodeDurableDiffersFromTheDisk(t *testing.T) {
	roles := paxos.DefaultRoles()
	roles.Acceptor = func(n *paxos.Node, d *paxos.Durable) paxos.Role { return lateEditor{paxos.NewAcceptor(n, d)} }
	s := Run{Source: FromSeed, Machine: "kv", Nodes: 3, Clients: 1, Operations: 40, Faults: sim.Faults{Crash: true},
		Seed:  1,
		Roles: roles, SkipValidation: true}
	o, err := s.Do(nil)
	require.NoError(t, err)
	require.Positive(t, o.Crashes)
	assert.Regexp(t, `^DurableAgrees: Node.Durable of N\d differs from its disk in retained`, o.Failure())
}
