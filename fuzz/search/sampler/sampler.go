// Package sampler draws the runs on which a user's properties are tested (see package predicate). A
// false property may hold in all but a few rare states, and each generator of runs reaches other
// states. So there is a Sampler for each generator. The caller's watcher sees the steps of each
// run, and evaluates the properties.
package sampler

import (
	"math/rand/v2"

	"multipaxos/checker/predicate"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search/plan"
	"multipaxos/impl/sim"
)

// SmallClusters have small limits, so that compaction, expiry and membership changes happen soon.
var SmallClusters = []runs.Run{
	{Nodes: 3, Checkpoint: 2, Window: 1, Sessions: 1},
	{Nodes: 4, Checkpoint: 2, Window: 2, Faults: sim.Faults{Members: true}},
	{Nodes: 3, Checkpoint: 1, Window: 1, Faults: sim.Faults{Members: true, Learners: true}},
	{Nodes: 3},
	{Nodes: 5, Checkpoint: 3, Window: 2},
	{Nodes: 2, Checkpoint: 2, Window: 2, Sessions: 1},
}

// A Sampler draws a run, and runs it with a watcher, which may be nil. It leaves out the check of
// linearizability. Calls may take as long as the protocol's timers allow, so that a slow call
// raises no false alarm.
type Sampler func(*rand.Rand, predicate.NewWatcher) (*runs.Outcome, error)

// Samplers reach different states: a short run; a walk, in which all kinds of events overlap; a
// plan, which is a sequence of episodes such as elections; and a long run with random faults.
var Samplers = []Sampler{
	func(random *rand.Rand, watcher predicate.NewWatcher) (*runs.Outcome, error) {
		return SampleShort(SmallClusters[random.IntN(len(SmallClusters))], random, watcher)
	},
	sampleWalk,
	func(random *rand.Rand, watcher predicate.NewWatcher) (*runs.Outcome, error) {
		return samplePlan(plan.New(random.Uint32()).Extend(random, 0, 24), watcher)
	},
	SampleSoak,
}

// sampleWalk is the Sampler of walks. Half of them have a server's settings: limits in bytes, and
// reads that overlap (AskAhead).
func sampleWalk(random *rand.Rand, watcher predicate.NewWatcher) (*runs.Outcome, error) {
	w := episode.Walk{Seed: random.Uint64()}
	likeServer := random.IntN(2) == 0
	w.Adapt = func(run runs.Run) runs.Run {
		run.ExtraCheck = watcher
		run.SkipLinearizability = true
		run.AskAhead = likeServer
		return run
	}
	w.ByteLimits = likeServer
	return w.AsRun().Do(nil)
}

// SampleSoak is the Sampler of long runs with random faults.
func SampleSoak(random *rand.Rand, watcher predicate.NewWatcher) (*runs.Outcome, error) {
	run := runs.SoakSimulation(uint64(random.Uint32()))
	run.ExtraCheck = watcher
	run.SkipLinearizability = true
	run.WorstCase = true
	return run.Do(nil)
}

// SampleShort draws a short run of a small cluster. In most runs, leaders compete for a slot,
// across a partition (Split) or under an adversary that hides decisions (Challenge). Random faults
// almost never get conflicting votes so early.
func SampleShort(run runs.Run, random *rand.Rand, watcher predicate.NewWatcher) (*runs.Outcome, error) {
	run.Source = runs.FromSeed
	run.Machine = "bank"
	run.Operations = 12
	if run.Nodes > 2 && random.IntN(4) > 0 { // two nodes have only one quorum
		p := plan.Plan{Cluster: episode.Resize(run.WithoutActs(), run.Nodes), Style: random.Uint32()}
		p.Split = random.IntN(2) == 0
		episodes := 12
		if p.Split {
			episodes = 3
		} else {
			p.Challenge = plan.DrawChallenge(random)
		}
		return samplePlan(p.Extend(random, 0, episodes), watcher)
	}
	faults := sim.AllFaults()
	faults.Members = run.Faults.Members
	faults.Learners = run.Faults.Learners
	faults.Return = random.IntN(2) == 0
	run.Clients = 2 + random.IntN(4)
	run.Operations = 2 + random.IntN(24)
	run.Reads = random.IntN(2) == 0
	run.Faults = faults
	run.Seed = random.Uint64()
	run.ExtraCheck = watcher
	run.SkipLinearizability = true
	run.WorstCase = true
	return run.Do(nil)
}

// samplePlan runs a plan as a Sampler does.
func samplePlan(p plan.Plan, watcher predicate.NewWatcher) (*runs.Outcome, error) {
	p.Cluster.ExtraCheck = watcher
	p.Cluster.SkipLinearizability = true
	return p.AsRun().Do(nil)
}
