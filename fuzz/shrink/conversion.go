package shrink

import (
	"math"
	"slices"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// This file converts a run to a script, the list of its events, and a cluster on which that script
// can be followed. The simulator records the events. The goal says which property the run violates.

// scriptOf repeats a run, and returns its events and its outcome.
func scriptOf(r runs.Run) (script []event, o *runs.Outcome, err error) {
	r.RecordEvents = true
	r.SkipExplanation = true
	if !r.IsRandom() {
		r = r.Trial(runs.Follow(r.Acts), runs.Budget) // a candidate may exceed the limits of a saved run
	}
	o, err = r.Do(nil)
	if err != nil {
		return nil, nil, err
	}
	for _, e := range o.Events {
		// The recovery adds one client for each node, in the nodes' order. In a script these are
		// ordinary clients, and an ordinary client i calls at the node i mod Nodes.
		if node := e.Client - o.Clients; node >= 0 {
			e.Client = o.Clients + (node-o.Clients%o.Nodes+o.Nodes)%o.Nodes
		}
		script = append(script, event(e))
	}
	return script, o, nil
}

// upTo returns the part of a script that leads to the given event of its run's trace.
func upTo(script []event, last uint64) []event {
	if end := slices.IndexFunc(script, func(ev event) bool { return ev.After >= last }); end >= 0 {
		return script[:end]
	}
	return script
}

// scriptToFailure returns the events of a failing run, as far as they matter for its failure.
func (g goal) scriptToFailure(failing runs.Run) ([]event, error) {
	script, o, err := scriptOf(failing)
	if err != nil {
		return nil, err
	}
	last := uint64(math.MaxUint64)
	if g.property == runs.Refinement && o.WrongStep() != nil {
		last = o.WrongStep().Seq // what follows a step that the specification forbids does not matter
	}
	if g.check() == "Liveness" && o.ScheduleEnd != 0 {
		last = o.ScheduleEnd // the simulator adds the long wait that follows by itself
	}
	if o.Probed != nil {
		last = min(last, o.Probed.Event) // the run's Probe describes the test of progress that follows
	}
	return upTo(script, last), nil
}

// clustersFor returns the clusters on which to try the script of a failing run. A run from acts has
// its own. The operations of a random run cannot be repeated, so it gets several: the simpler state
// machine first, and several seeds if the operations matter.
func (g goal) clustersFor(failing runs.Run, script []event) (list []runs.Run) {
	run := failing.WithoutActs()
	calls := 0
	for _, ev := range script {
		if ev.Kind == sim.Turn {
			calls++
			run.Clients = max(run.Clients, ev.Client+1)
		}
	}
	run.Operations = max(calls, run.Operations)
	if !failing.IsRandom() {
		return []runs.Run{run}
	}
	seeds := uint64(1)
	if g.check() == runs.Linearizability {
		seeds = 16
	}
	for _, machine := range []string{"kv", "bank"} {
		for seed := range seeds {
			run.Machine = machine
			run.Seed = seed
			list = append(list, run)
		}
	}
	if run.Reads {
		list = append(list, withReadsOf(script, run))
	}
	return list
}

// withReadsOf returns a cluster whose clients read at the same calls as in the script. A quorum
// read bypasses the log, so a write in its place changes the course of the run.
func withReadsOf(script []event, cluster runs.Run) runs.Run {
	cluster.Machine = "bank"
	cluster.Seed = 0
	cluster.Calls = make([][]runs.Call, min(cluster.Clients, runs.MaxClients))
	for _, ev := range script {
		if ev.Kind != sim.Turn || ev.Client >= len(cluster.Calls) {
			continue
		}
		call := runs.CallDeposit
		if ev.IsRead {
			call = runs.CallRead
		}
		cluster.Calls[ev.Client] = append(cluster.Calls[ev.Client], call)
	}
	return cluster
}
