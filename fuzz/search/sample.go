package search

import (
	"math"
	"math/rand/v2"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// This file has the search methods whose runs are independent of each other: uniform, pos (partial
// order sampling) and pct (probabilistic concurrency testing). The package's comment cites their
// papers.
//
// Each method is a sim.Scheduler, which answers the simulator with one act at a time. An act
// delivers a message, fires a timer or injects a fault, and names a pending event by its rank: its
// position by due time. The zero act lets the earliest event happen. pos and pct first draw whether
// to inject a fault. If not, they choose an event by their priorities.

// sampler makes a Scheduler for one run of at most n acts.
type sampler func(r *rand.Rand, n int) sim.Scheduler

// sampling is a method whose runs are independent of each other. begin draws the cluster and the
// scheduler of a run, and end learns nothing from it.
type sampling struct {
	random  *rand.Rand
	sampler sampler
}

func (s *sampling) begin() (runs.Run, sim.Scheduler) {
	return randomCluster(s.random), s.sampler(s.random, randomLength(s.random))
}

func (s *sampling) end(runs.Run) {}

// randomCluster draws a cluster: most often three nodes, few operations, and checkpoints after few
// slots.
func randomCluster(r *rand.Rand) runs.Run {
	run := runs.Run{
		Machine:    oneOf(r, workload.Machines...),
		Nodes:      oneOf(r, 3, 3, 3, 3, 3, 5, 5, 4, 2, 1),
		Clients:    oneOf(r, 1, 2, 3, 4, 6, 8),
		Operations: oneOf(r, 3, 8, 20, 60, 120, 200),
		Checkpoint: oneOf(r, 0, 0, 1, 2, 4),
		Window:     oneOf(r, 0, 0, 1, 2, 4),
		Seed:       runs.ShortSeed(r.Uint32()),
	}
	run.Reads = run.Seed%4 == 0
	return run
}

// oneOf returns a random element of a list. Repeat an element to make it more likely.
func oneOf[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

// randomLength draws the maximum number of acts of a run.
func randomLength(r *rand.Rand) int { return 50 << r.IntN(8) }

// randomAct returns an act of the given kind with random fields.
func randomAct(r *rand.Rand, k sim.ActKind) sim.Act {
	return sim.Act{Kind: k, Which: uint8(r.Uint32()), How: uint8(r.Uint32())}.Canonical()
}

// weighted is a Scheduler that draws acts by the weights of their kinds.
type weighted struct {
	random    *rand.Rand
	left      int // the number of acts that remain
	weights   [sim.Kinds]float64
	sum       float64 // of the weights
	zeroShare float64 // the probability of the zero act, which injects no fault
}

func (w *weighted) Next(v sim.View) (sim.Act, bool) {
	if w.left == 0 || v.Idle() {
		return sim.Act{}, false
	}
	w.left--
	return w.draw(), true
}

func (w *weighted) draw() sim.Act {
	if w.random.Float64() < w.zeroShare {
		return sim.Act{}
	}
	x := w.random.Float64() * w.sum
	for k, weight := range w.weights {
		if x -= weight; x < 0 {
			return randomAct(w.random, sim.ActKind(k))
		}
	}
	return sim.Act{}
}

// newUniform draws acts with the same distribution as random fuzzer input.
func newUniform(r *rand.Rand, n int) sim.Scheduler {
	w := &weighted{random: r, left: n, sum: float64(len(runs.AllActs))}
	for _, k := range runs.AllActs {
		w.weights[k]++
	}
	return w
}

// faults are the acts that the methods pos, pct and guided inject. See also withReturns.
var faults = []sim.ActKind{
	sim.Drop, sim.Duplicate, sim.Delay, sim.Partition, sim.Mend, sim.Kill, sim.CrashBeforeWrites, sim.CrashAfterWrites,
	sim.Wipe, sim.Restart, sim.Retry, sim.Abandon, sim.Skew, sim.Fire, sim.Turn,
}

// newFaulty returns a Scheduler that lets the earliest event happen, except for a random share of
// faults of some kinds. Runs without certain faults reach other states than runs with all (Groce et
// al., Swarm Testing, ISSTA 2012).
func newFaulty(r *rand.Rand, n int) *weighted {
	w := &weighted{random: r, left: n, zeroShare: 1 - 1/float64(int(4)<<r.IntN(7))} // one fault in 4 to 256 acts
	for _, k := range faults {
		if r.IntN(3) > 0 {
			w.weights[k] = float64(int(1) << r.IntN(4))
			w.sum += w.weights[k]
		}
	}
	return w
}

// withReturns is a Scheduler that turns half of another's disk losses, after the first, into the
// return of an earlier disk. A disk can only return after a loss, so drawing the two independently
// would waste most returns.
type withReturns struct {
	sim.Scheduler
	wiped bool
}

func (w *withReturns) Next(v sim.View) (sim.Act, bool) {
	a, ok := w.Scheduler.Next(v)
	if a.Kind == sim.Wipe {
		if w.wiped && a.How%2 == 1 { // How is random: one bit decides, and the rest selects the disk
			a = sim.Act{Kind: sim.Return, Which: a.Which, How: a.How / 2}
		}
		w.wiped = true
	}
	return a, ok
}

// pos executes the pending event of the highest random priority. Events at the same node race with
// it, and draw new priorities.
type pos struct {
	*weighted
	timerExponent float64            // a timer's priority is a random number to this power
	priority      map[uint64]float64 // by the ID of a pending event
}

func newPOS(r *rand.Rand, n int) sim.Scheduler {
	return &pos{
		weighted: newFaulty(r, n), timerExponent: float64(int(1) << r.IntN(7)),
		priority: map[uint64]float64{},
	}
}

func (p *pos) Next(v sim.View) (sim.Act, bool) {
	a, ok := p.weighted.Next(v)
	if !ok || a != (sim.Act{}) {
		return a, ok
	}
	rank, first := highestPriority(v, func(pending sim.Pending) float64 {
		if _, known := p.priority[pending.ID]; !known {
			p.priority[pending.ID] = p.draw(pending.Kind)
		}
		return p.priority[pending.ID]
	})
	p.redraw(v, first.Node)
	return sim.Act{Kind: sim.Step, Which: uint8(rank)}, true
}

// highestPriority returns the pending event of the highest priority, and its rank. An act has one
// byte for a rank, so only the first 256 events count.
func highestPriority(v sim.View, priority func(sim.Pending) float64) (rank int, first sim.Pending) {
	best := math.Inf(-1)
	for i := range min(v.Len(), steer.MaxRanks) {
		pending := v.Pending(i)
		if x := priority(pending); x > best {
			best, rank, first = x, i, pending
		}
	}
	return rank, first
}

// draw returns a random priority. Events other than messages get a lower one: see timerExponent.
func (p *pos) draw(kind sim.PendingKind) float64 {
	x := p.random.Float64()
	if kind == sim.Message {
		return x
	}
	for i := 1.0; i < p.timerExponent; i *= 2 {
		x *= x
	}
	return x
}

// redraw gives a new priority to each pending event of a node.
func (p *pos) redraw(v sim.View, node paxos.Address) {
	for i := range min(v.Len(), steer.MaxRanks) {
		if pending := v.Pending(i); pending.Node == node {
			p.priority[pending.ID] = p.draw(pending.Kind)
		}
	}
}

// chain identifies events that stay in time order: the messages of a link, or the timers or clients
// of a node.
type chain struct {
	kind     sim.PendingKind
	from, to paxos.Address
}

func chainOf(p sim.Pending) chain { return chain{p.Kind, p.Envelope.From, p.Node} }

// pct executes the earliest event of the chain with the highest priority. That chain drops to the
// lowest priority at random points, and after each timer or client event, because those chains
// never end and would starve the others.
type pct struct {
	*weighted
	change   map[int]bool // the values of left at which the running chain loses its priority
	priority map[chain]float64
	lowest   float64 // the priority of the chain that has dropped last
}

func newPCT(r *rand.Rand, n int) sim.Scheduler {
	p := &pct{
		weighted: newFaulty(r, n), change: map[int]bool{}, priority: map[chain]float64{},
	}
	for range 1 + r.IntN(6) {
		p.change[r.IntN(n)] = true
	}
	return p
}

func (p *pct) Next(v sim.View) (sim.Act, bool) {
	a, ok := p.weighted.Next(v)
	if !ok || a != (sim.Act{}) {
		return a, ok
	}
	rank, first := highestPriority(v, func(pending sim.Pending) float64 {
		c := chainOf(pending)
		if _, known := p.priority[c]; !known {
			p.priority[c] = p.random.Float64()
		}
		return p.priority[c]
	})
	if first.Kind != sim.Message || p.change[p.left] {
		p.lowest--
		p.priority[chainOf(first)] = p.lowest
	}
	return sim.Act{Kind: sim.Step, Which: uint8(rank)}, true
}
