package model

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/internal/testutil/onefield"
)

type allRoles struct {
	Acceptor  Acceptor
	Replica   Replica
	Leader    Leader
	Scout     Scout
	Commander Commander
	Bootstrap Bootstrap
	Seed      Seed
}

func (r allRoles) node() *Node {
	return &Node{Acceptor: r.Acceptor, Replica: r.Replica, Leader: r.Leader, Scout: r.Scout,
		Commanders: Table[Commander]{{1, r.Commander}}, Bootstrap: r.Bootstrap, Seed: r.Seed}
}

// A search would merge the states that a key does not tell apart.
func TestEveryFieldOfARoleIsInItsKeyAndText(t *testing.T) {
	show := func(x *Node) []field {
		x.Acceptor.Running, x.Replica.Running, x.Leader.Running = true, true, true
		x.Scout.Running, x.Bootstrap.Running, x.Seed.Running = true, true, true
		return printer{&Config{}}.fields(x)
	}
	for _, p := range onefield.Pairs[allRoles]() {
		assert.NotEqual(t, p.Zero.node().Key(), p.Changed.node().Key(), p.Name)
		if !strings.HasSuffix(p.Name, ".Running") {
			assert.NotEqual(t, show(p.Zero.node()), show(p.Changed.node()), p.Name)
		}
	}
}

func TestEveryClientInARoleIsRenamed(t *testing.T) {
	for _, p := range onefield.Pairs[allRoles]() {
		renamed := Renaming{2, 1}.Node(*p.Changed.node())
		assert.NotContains(t, fmt.Sprintf("%#v", renamed), "ClientID:2", p.Name)
	}
}
