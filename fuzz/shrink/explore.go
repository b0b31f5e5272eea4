package shrink

import (
	"bytes"
	"context"
	"io"
	"math"
	"slices"

	"multipaxos/checker/explore"
	"multipaxos/checker/linear"
	"multipaxos/checker/model"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// Package explore gets deeper than a breadth-first search over whole runs, because it executes each
// step of a node once. It checks only refinement. Its network never loses a message, so the
// simulator cannot follow all of its paths.

// Bounds returns the models that shrinking and 'check dev shortest' explore: one node with one or
// two clients, and two nodes. They allow every kind of event and one crash. As in a simulated run,
// a client waits for its response before it calls again.
func Bounds() map[string]*model.Config {
	bounds := map[string]*model.Config{
		"one": {Nodes: []model.Address{1}, Clients: []string{"c1"}, MaxSeq: 2,
			Heartbeats: true, MaxBallot: []int{2}},
		"clients": {Nodes: []model.Address{1}, Clients: []string{"c1", "c2"}, MaxSeq: 1,
			Heartbeats: true, MaxBallot: []int{2}},
		"two": {Nodes: []model.Address{1, 2}, Clients: []string{"c1"}, MaxSeq: 1, MaxBallot: []int{1, 1}},
	}
	for _, c := range bounds {
		c.Callers, c.Candidates, c.Waits, c.Follow = []model.Address{1}, []model.Address{1}, true, true
		c.CheckpointEvery, c.Window, c.MaxSlot = 1, 1, 2
		c.MaxCrashes, c.MaxDisks, c.Founder = 1, 1, 1
		c.Start, c.IsBounded = "Init", true
		for client := range c.Clients {
			for seq := range c.MaxSeq {
				c.Commands = append(c.Commands, model.Command{ClientID: client + 1, Seq: seq + 1})
			}
		}
		for _, a := range model.Actions {
			c.Next = append(c.Next, a.Name)
		}
	}
	return bounds
}

// The exploration of a cluster ends after exploredStates states. Each state is charged as
// stateCost.
const (
	exploredStates = 20_000
	stateCost      = 20
)

// exploreAll explores all models and keeps the shortest path. It reports whether that path is known
// to be the shortest: an incomplete exploration, or a path that no run can follow, could hide a
// shorter one.
func (m *minimizer) exploreAll(of runs.Schedule) bool {
	if !explore.Knows(of.Roles) {
		return false
	}
	bounds := Bounds()
	followed, open := math.MaxInt, math.MaxInt
	for _, name := range []string{"one", "clients", "two"} {
		if !m.more() {
			return false
		}
		c, before := bounds[name], m.bestSize
		f := bootstrapCluster{cluster: runs.Schedule{Nodes: len(c.Nodes), Clients: len(c.Clients), Operations: len(c.Commands),
			Checkpoint: c.CheckpointEvery, Window: c.Window}}
		out := m.exploreModel(f.withRoles(of), c)
		switch {
		case out.Violation != "" && !slices.Equal(before, m.bestSize):
			followed = len(out.Path)
		case out.Violation != "":
			open = min(open, len(out.Path))
		case !out.Complete:
			open = min(open, out.Depth)
		}
	}
	return followed <= open
}

// exploreModel explores one model, and tries to follow the shortest path to a wrong step in the
// simulator.
func (m *minimizer) exploreModel(cluster runs.Schedule, bounds *model.Config) explore.Outcome {
	small, err := explore.FromSpec("founding", bounds)
	if err != nil {
		panic(err)
	}
	var path bytes.Buffer
	out, err := explore.Run(context.Background(), io.Discard, explore.Options{Model: small, Equal: bounds,
		MaxStates: min(exploredStates, 1+(m.Budget-m.Spent)/(4*stateCost)), Roles: cluster.Roles, Trace: &path})
	m.Spent += stateCost * out.States
	if err != nil || out.Violation == "" {
		return out // a wrong initial state shows in any run
	}
	script, err := scriptOf(&path, &linear.History{}, cluster.Clients, math.MaxUint64, false)
	if err != nil {
		return out // a step panics, and no trace records that
	}
	s := &scriptMinimizer{minimizer: m, cluster: cluster, by: byActs}
	b := &breadthSearch{scriptMinimizer: s, cluster: cluster, seen: map[runs.Digest]bool{}, runs: 1000}
	before := walk{script: withDuplicates(script)}
	// The path ends before the wrong step. If that is a restart, the simulator needs two more
	// events.
	_, found := b.explore(&before)
	for level, i := []walk{before}, 0; i < 2 && !found; i++ {
		level, found = b.nextLevel(level)
	}
	return out
}

// withDuplicates returns the script with each message between nodes duplicated before it arrives.
// The explorer's network can deliver a message any number of times.
func withDuplicates(script []event) (longer []event) {
	for _, ev := range script {
		if ev.kind == sim.Deliver && ev.envelope.From != ev.envelope.To {
			twice := ev
			twice.kind = sim.Duplicate
			longer = append(longer, twice)
		}
		if ev.kind != sim.Duplicate {
			longer = append(longer, ev)
		}
	}
	return longer
}
