package evaluator

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/onefield"
)

func TestEveryFieldOfARoleIsWritten(t *testing.T) {
	type roles struct {
		Acceptor  model.Acceptor
		Replica   model.Replica
		Leader    model.Leader
		Scout     model.Scout
		Commander model.Commander
		Bootstrap model.Bootstrap
		Seed      model.Seed
	}
	encode := func(r roles) []byte {
		r.Acceptor.Running, r.Replica.Running, r.Leader.Running = true, true, true
		r.Scout.Running, r.Bootstrap.Running, r.Seed.Running = true, true, true
		n := &model.Node{Self: 1, Acceptor: r.Acceptor, Replica: r.Replica, Leader: r.Leader, Scout: r.Scout,
			Commanders: model.Table[model.Commander]{{Slot: 1, Value: r.Commander}},
			Bootstrap:  r.Bootstrap, Seed: r.Seed}
		w := NewRun(trace.Header{Nodes: []paxos.Address{1, 2}})
		w.executedBelow, w.reads[[2]int{1, 2}], w.disks[2] = []int{0, 0, 0}, 1, 1
		for _, name := range variables[:msgs] {
			w.variable(name, n, &trace.Event{})
		}
		return w.b
	}
	for _, p := range onefield.Pairs[roles]() {
		if !strings.HasSuffix(p.Name, ".Running") && p.Name != "Replica.Machine" { // that comes from the log
			assert.NotEqual(t, encode(p.Zero), encode(p.Changed), p.Name)
		}
	}
}
