package runs

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// votingBelow returns roles whose Acceptor ignores the Accepts from a slot on.
func votingBelow(end paxos.Slot) paxos.Constructors {
	roles := paxos.DefaultRoles()
	roles.Acceptor = func(n *paxos.Node, d *paxos.Durable) paxos.Role {
		return tiredAcceptor{paxos.NewAcceptor(n, d), end}
	}
	return roles
}

type tiredAcceptor struct {
	*paxos.Acceptor
	end paxos.Slot
}

func (a tiredAcceptor) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	if accept, ok := m.(paxos.Accept); !ok || accept.Slot < a.end {
		a.Acceptor.Deliver(out, from, m)
	}
}

func TestEveryCheckDescribesAStuckCall(t *testing.T) {
	roles := votingBelow(2)
	probed := withStages(t, "delay=50ms write=N1")
	probed.Roles, probed.SkipValidation = roles, true
	plain := Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 2, Roles: roles, SkipValidation: true}
	timed := Run{Source: FromSeed, Machine: "kv", Nodes: 3, Clients: 1, Operations: 9, Roles: roles,
		SkipValidation: true}

	for _, c := range []struct {
		name, property string
		run            Run
	}{
		{"probe", sim.CallsKeepBound, probed},
		{"silence", sim.Progress, timed},
		{"recovery", "Liveness", plain},
		{"budget", "Budget", plain.Trial(Follow(nil), 2000)},
	} {
		t.Run(c.name, func(t *testing.T) {
			o, err := c.run.Do(nil)
			require.NoError(t, err)
			require.Equal(t, c.property, o.Property())
			require.NotNil(t, o.Stuck)
			for _, want := range []string{
				fmt.Sprintf("open call: client %d at N", o.Stuck.Client), "all links work", "has executed 1 of",
				": Accept ", "how it came about",
			} {
				assert.Contains(t, o.Verdict(), want)
			}
		})
	}
}
