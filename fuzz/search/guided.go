package search

import (
	"math/rand/v2"
	"slices"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// This file has the search method "guided", which works like a coverage-guided fuzzer. Its inputs
// are lists of acts. Its coverage is the set of abstract states that the cluster has been in (see
// state.go).
//
// The method keeps the runs that reached new states in a corpus, and derives other runs from
// them: it mutates a few acts, and a random scheduler of sample.go continues from there. Three
// quarters of the runs are entirely random, so the method is never much worse than those
// schedulers.

// guided is the state of the method.
type guided struct {
	runCount  int // the number of runs so far
	random    *rand.Rand
	corpus    []entry
	queue     []entry // the entries to mutate next; their energy counts down
	seen      *stateSet
	states    projection // computes abstract states
	newStates int        // the number of states that the current run was the first to reach
}

// An entry is a run of the corpus. Its energy is how often it gets mutated: once for each
// state that it was the first to reach, up to maxEnergy.
type entry struct {
	run    runs.Run
	energy int
}

const (
	corpusSize = 2000
	maxEnergy  = 20
	plainRuns  = 16 // the first runs use the method uniform, because some failures show in any run
)

func newGuided(r *rand.Rand) *guided { return &guided{random: r, seen: newStateSet()} }

// begin returns the cluster and the scheduler of the next run.
func (g *guided) begin() (runs.Run, sim.Scheduler) {
	g.newStates = 0
	g.runCount++
	if g.runCount <= plainRuns {
		return randomCluster(g.random), g.watch(newUniform(g.random, randomLength(g.random)))
	}
	sample := oneOf(g.random, newPOS, newPOS, newPOS, newPCT) // two schedulers that give events random priorities
	if len(g.queue) == 0 && len(g.corpus) > 0 {
		g.queue = append(g.queue, entry{oneOf(g.random, g.corpus...).run, 1})
	}
	if len(g.queue) == 0 || g.random.IntN(4) > 0 {
		return randomCluster(g.random), g.watch(sample(g.random, randomLength(g.random)))
	}
	last := &g.queue[len(g.queue)-1]
	parent := last.run
	last.energy--
	if last.energy <= 0 {
		g.queue = g.queue[:len(g.queue)-1]
	}
	return parent, g.watch(&continued{runs.Follow(g.mutate(parent.Acts)), sample(g.random, randomLength(g.random))})
}

// end receives the run with its acts, and keeps it if it has reached new states.
func (g *guided) end(run runs.Run) {
	if g.newStates == 0 {
		return
	}
	e := entry{run, min(g.newStates, maxEnergy)}
	g.queue = append(g.queue, e)
	if len(g.queue) > corpusSize {
		g.queue = slices.Delete(g.queue, 0, corpusSize/2)
	}
	if len(g.corpus) < corpusSize {
		g.corpus = append(g.corpus, e)
	} else {
		g.corpus[g.random.IntN(corpusSize)] = e
	}
}

// continued is a Scheduler that follows a list of acts, and then delegates to another.
type continued struct{ first, after sim.Scheduler }

func (c *continued) Next(v sim.View) (sim.Act, bool) {
	if a, ok := c.first.Next(v); ok {
		return a, true
	}
	return c.after.Next(v)
}

// watched is a Scheduler that counts the new states of its run.
type watched struct {
	sim.Scheduler
	g *guided
}

func (g *guided) watch(s sim.Scheduler) sim.Scheduler { return watched{s, g} }

func (w watched) Next(v sim.View) (sim.Act, bool) {
	if w.g.seen.add(w.g.states.project(v)) {
		w.g.newStates++
	}
	return w.Scheduler.Next(v)
}

// mutate returns a copy of acts with one to four mutations.
func (g *guided) mutate(acts []sim.Act) []sim.Act {
	acts = slices.Clone(acts)
	for range 1 + g.random.IntN(4) {
		acts = g.mutateOnce(acts)
	}
	return acts
}

// mutateOnce applies one random mutation to the list.
func (g *guided) mutateOnce(acts []sim.Act) []sim.Act {
	if len(acts) == 0 {
		return []sim.Act{randomAct(g.random, oneOf(g.random, faults...))}
	}
	k := g.random.IntN(len(acts))
	switch g.random.IntN(7) {
	case 0: // replace an act
		acts[k] = randomAct(g.random, oneOf(g.random, runs.AllActs...))
	case 1: // insert a fault
		acts = slices.Insert(acts, k, randomAct(g.random, oneOf(g.random, faults...)))
	case 2: // delete an act
		acts = slices.Delete(acts, k, k+1)
	case 3: // swap two acts
		j := min(len(acts)-1, k+1+g.random.IntN(4))
		acts[k], acts[j] = acts[j], acts[k]
	case 4: // select a neighboring event: add 1 or -1
		acts[k].Which += uint8(1 + 2*g.random.IntN(2) - 2)
	case 5: // truncate
		acts = acts[:k]
	case 6: // splice with another run of the corpus
		other := oneOf(g.random, g.corpus...).run.Acts
		acts = append(acts[:k:k], other[min(k, len(other)):]...)
	}
	return acts
}
