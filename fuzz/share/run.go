package share

import (
	"fmt"

	"multipaxos/checker/explore"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
)

// A meter runs the simulator on a model's cluster, and records the states that it visits.
type meter struct {
	reachable *explore.Reachable
	roles     paxos.Constructors
	hit       map[uint64]bool
	steps     int
}

// options returns the options for a run of the model's cluster, whose clients call the model's
// commands.
func (m *meter) options() sim.Options {
	of := m.reachable.Model
	calls := map[int]uint64{}
	o := sim.Options{Nodes: of.Nodes, Operations: len(of.Commands), NewMachine: explore.NewJournal,
		CheckpointEvery: of.CheckpointEvery, Window: of.Window,
		Next: func(_ sim.Chooser, client int) string {
			calls[client]++
			return explore.Command{Client: paxos.ClientID(client + 1), Seq: calls[client]}.String()
		}}
	for _, c := range of.Commands {
		o.Clients = max(o.Clients, int(c.Client))
	}
	return o
}

// simulate does one run with random faults. It makes one more call than the model has, because
// faults end with the last call.
func (m *meter) simulate(seed uint64) error {
	o, chooser := m.options(), sim.Seeded(seed)
	o.Faults = sim.Swarm(chooser)
	o.Faults.Wipe, o.Faults.Elsewhere, o.Faults.Abandon = false, false, false
	if m.reachable.Model.MaxCrashes == 0 {
		o.Faults.Crash, o.Faults.Torn = false, false
	}
	o.Operations++
	return m.run(o, chooser)
}

// schedule does one run that follows the acts.
func (m *meter) schedule(acts []sim.Act) error {
	o := m.options()
	o.Scheduler = runs.Follow(acts)
	return m.run(o, &sim.Recorded{})
}

// recordState counts a step and records the state after it.
func (m *meter) recordState(state uint64) {
	m.hit[state] = true
	m.steps++
}

// run runs the simulator, and looks up each state among the reachable ones.
func (m *meter) run(o sim.Options, chooser sim.Chooser) error {
	visit, nodes := m.reachable.Follow(), map[paxos.Address]*paxos.Node{}
	o.Roles = trackNodes(m.roles, nodes)
	o.Trace = trace.NewRecorder(nil, o.Header(0, "journal", nil))
	var wrong error
	o.Trace.Observe(func(e *trace.Event) {
		if wrong == nil {
			var state uint64
			state, wrong = visit.Step(e, nodes[e.Node])
			if state != 0 {
				m.recordState(state)
			}
		}
	})
	result, err := sim.Run(o, chooser)
	switch {
	case wrong != nil:
		return wrong
	case err != nil:
		return err
	case result.Violation != nil:
		return fmt.Errorf("%w: %w", explore.ErrUnreached, result.Violation)
	}
	return nil
}

// trackNodes wraps the roles so that each node that starts is stored in nodes. A node creates one
// of the wrapped roles first.
func trackNodes(roles paxos.Constructors, nodes map[paxos.Address]*paxos.Node) paxos.Constructors {
	if roles.Acceptor == nil {
		roles = paxos.DefaultRoles()
	}
	watch := func(make func(*paxos.Node, *paxos.Durable) paxos.Role) func(*paxos.Node, *paxos.Durable) paxos.Role {
		return func(n *paxos.Node, d *paxos.Durable) paxos.Role {
			nodes[n.Self] = n
			return make(n, d)
		}
	}
	roles.Acceptor, roles.Bootstrap, roles.Seed = watch(roles.Acceptor), watch(roles.Bootstrap), watch(roles.Seed)
	return roles
}
