package search

import (
	"math/rand/v2"
	"slices"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search/plan"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/workload"
)

// This file draws the new plans of the search for harm. A plan is a cluster and a list of random
// episodes, such as elections and restarts. The search begins with a run that has shown a bug, the
// origin. Each plan runs the origin's code, and one in eight first repeats a prefix of the origin,
// so that its episodes begin where the bug has just struck.

// maxPrefix is the number of events beyond which a run is too long to start from.
const maxPrefix = 1500

// freshPlans draws plans that are no mutations of earlier ones.
type freshPlans struct {
	origin   *runs.Outcome
	prefixes []runs.Run
	random   *rand.Rand
	hurry    <-chan struct{} // when it is closed, a run soon gives up on an endless step
}

// adversarial returns a plan that tries to get a slot decided twice.
func (f *freshPlans) adversarial() plan.Plan {
	p := f.newPlan().Extend(f.random, 0, 1+f.random.IntN(5))
	p.Challenge = plan.DrawChallenge(f.random)
	return p
}

// ordinary returns a plan with what adversarial ones lack: timeouts, torn writes, clients that
// give up, and a recovery.
func (f *freshPlans) ordinary() plan.Plan {
	return f.newPlan().Extend(f.random, 0, 2+f.random.IntN(9))
}

// newPlan returns a plan without episodes: one of the prefixes, or a new cluster.
func (f *freshPlans) newPlan() plan.Plan {
	if len(f.prefixes) > 0 && f.random.IntN(8) == 0 {
		return plan.Plan{Cluster: oneOf(f.random, f.prefixes...), Style: f.random.Uint32()}
	}
	p := plan.New(f.random.Uint32())
	if f.origin.Run.Reads && !p.Cluster.Reads {
		p = plan.New(f.random.Uint32()) // prefer clusters that are like the origin
	}
	if f.random.IntN(8) == 0 {
		// One or two nodes take few steps, and often suffice for a bug that needs no rival leader.
		p.Cluster = episode.Resize(p.Cluster, 1+f.random.IntN(2))
	}
	origin := f.origin.WithoutActs()
	p.Cluster.Learners = origin.Learners
	p.Cluster.AskAhead = origin.AskAhead
	p.Cluster.CheckpointBytes = origin.CheckpointBytes
	p.Cluster.CatchupWindow = origin.CatchupWindow
	p.Cluster = f.adapt(p.Cluster)
	return p
}

// adapt returns the cluster with the origin's protocol code (Roles) and, unless that is a built-in
// one, its state machine.
func (f *freshPlans) adapt(run runs.Run) runs.Run {
	run.Roles = f.origin.Roles
	run.Watchdog = f.origin.Watchdog
	run.KeepGoing = true
	run.SkipLinearizability = true
	run.SkipValidation = false
	run.Watchdog.Hurry = f.hurry
	run.Dropped = f.origin.Dropped
	if !slices.Contains(workload.Machines, f.origin.Machine) {
		run.Machine = f.origin.Machine
		run.Calls = nil
		run.Seed = runs.ShortSeed(f.random.Uint32())
	}
	return run
}

// findPrefixes records runs that repeat the origin, which is the outcome of from: up to its first
// wrong step, up to shortly before its violation, and up to its last act.
func (f *freshPlans) findPrefixes(from runs.Run) error {
	o := f.origin
	if o.Probed != nil { // a prefix cannot repeat the steps of a probe, the final test of progress
		return nil
	}
	var events []uint64
	if o.WrongStep() != nil {
		events = append(events, o.WrongStep().Seq, o.WrongStep().Seq) // twice, to be chosen more often
	}
	if breaksInvariant(o) {
		for _, back := range []uint64{1, 4, 12} {
			events = append(events, o.Violation().Event-min(o.Violation().Event, back))
		}
	}
	if !from.IsRandom() && o.WrongStep() != nil {
		// Nearly every act is one event of the trace, and each node begins with one.
		events = append(events, uint64(o.Nodes+len(from.Acts)))
	}
	for _, event := range events {
		cluster := f.extendedCluster()
		if event == 0 || event > maxPrefix || cluster.Validate() != nil {
			continue
		}
		prefix, err := shrink.Prefix(from, event, cluster)
		if err != nil {
			return err
		}
		f.prefixes = append(f.prefixes, prefix)
	}
	return nil
}

// extendedCluster returns a cluster on which the origin can be repeated, with clients to spare.
func (f *freshPlans) extendedCluster() runs.Run {
	o := f.origin
	run := o.On(o.WithoutActs().Cluster)
	run.Machine = "bank"
	run.Clients = max(o.Clients, min(runs.MaxClients, 2*o.Nodes))
	run = f.adapt(run)
	w, err := workload.New(o.Machine)
	if run.Machine != "bank" || err != nil {
		run.Seed = runs.ShortSeed(o.Seed)
		return run
	}
	// Each client repeats its reads and writes, which take different paths through the protocol.
	run.Calls = make([][]runs.Call, run.Clients)
	for _, e := range o.History.Events {
		if client := int(e.Client) - 1; e.Kind == linear.Call && client < o.Clients {
			call := runs.CallDeposit
			if run.Reads && w.ReadOnly(e.Input) {
				call = runs.CallRead
			}
			run.Calls[client] = append(run.Calls[client], call)
		}
	}
	for client := range run.Calls {
		run.Calls[client] = append(run.Calls[client], episode.Calls(run, client)...)
	}
	return run
}
