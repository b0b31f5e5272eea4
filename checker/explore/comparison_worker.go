package explore

import (
	"cmp"
	"slices"

	"multipaxos/checker/internal/intern"
)

// This file is one goroutine's share of the comparison of the protocol's code with the Go
// specification. For each state that the search visits, a worker has all steps compared, and counts
// the state and its edges. The shared tables of comparison.go need a lock, so each worker keeps its
// own caches in front of them.
//
// A state has one extended state for each node: the node's own state, with all messages that it has
// sent. An image is an extended state as the specification sees it. A pair holds the steps of node
// n, in the extended state e, with the messages that node i has sent in f.

// A worker compares states for one goroutine.
type worker struct {
	comparison *comparison
	index      *intern.Cache // the index in pairs of each pair that the worker has seen
	pairs      []*pair
	imageOf    [][]*image    // by node and extended state
	unions     *intern.Cache // caches unions of sets of answers to clients
	edges      []edge        // scratch space for the edges (steps) of one node
	selfLoops  map[int]bool  // actions with an edge that leads back to the state
	numbers    []uint32      // scratch space for the numbers of images
}

// Worker returns the function with which one goroutine of the search compares its states.
func (shared *comparison) Worker() func(state []uint32, crashes uint32) error {
	w := &worker{comparison: shared, index: intern.NewCache(), imageOf: make([][]*image, shared.nodes),
		unions: intern.NewCache(), selfLoops: map[int]bool{}}
	return w.visit
}

// visit compares the steps from a state, which has the number of each node's extended state and the
// crashes so far.
func (w *worker) visit(state []uint32, crashes uint32) (err error) {
	mayCrash := int(crashes) < w.comparison.steps.config.MaxCrashes
	edges := 0
	clear(w.selfLoops)
	for n, e := range state {
		w.edges = w.edges[:0]
		for i, f := range state {
			p := w.pair(n, e, i, f)
			err = cmp.Or(err, p.err)
			w.edges = append(w.edges, p.edges...)
		}
		edges += w.countEdges(n, e, mayCrash)
	}
	w.count(w.key(state, crashes), edges+len(w.selfLoops))
	return err
}

// countEdges counts the edges of node n that change the state. An edge that changes nothing is the
// same edge whichever node takes it, so it goes into selfLoops instead.
func (w *worker) countEdges(n int, e uint32, mayCrash bool) (count int) {
	now := w.image(n, e).number
	slices.SortFunc(w.edges, compareEdges)
	for k, edge := range w.edges {
		switch {
		case k > 0 && edge == w.edges[k-1]: // counted already
		case edge.crash && !mayCrash: // the model allows no further crash
		case edge.image == now && edge.answers == 0:
			w.selfLoops[edge.action] = true
		default:
			count++
		}
	}
	return count
}

// specState returns the key of a state of the specification: a hash that is never 0.
func specState(images []uint32, answers, crashes uint32) uint64 {
	key := intern.Mix(1)
	for _, number := range images {
		key = intern.Mix(key^uint64(number)) + 1
	}
	return max(1, intern.Mix(intern.Mix(key^uint64(answers))^uint64(crashes)))
}

// key returns the key of a state as the specification sees it.
func (w *worker) key(state []uint32, crashes uint32) uint64 {
	w.numbers = w.numbers[:0]
	answers := uint32(0)
	for n, e := range state {
		x := w.image(n, e)
		w.numbers = append(w.numbers, x.number)
		answers = w.union(answers, x.answers)
	}
	return specState(w.numbers, answers, crashes)
}

// count adds a specification state and its edges to the totals, unless it was counted before.
func (w *worker) count(key uint64, edges int) {
	shared := w.comparison
	if shared.seen.Add(key, 0) {
		shared.counting.Lock()
		shared.edges += int64(edges)
		shared.counting.Unlock()
	}
}

// image is comparison.image with a cache.
func (w *worker) image(n int, e uint32) *image {
	for len(w.imageOf[n]) <= int(e) {
		w.imageOf[n] = append(w.imageOf[n], make([]*image, len(w.imageOf[n])+1024)...)
	}
	if w.imageOf[n][e] == nil {
		w.comparison.code.Lock()
		defer w.comparison.code.Unlock()
		w.imageOf[n][e] = w.comparison.image(n, e)
	}
	return w.imageOf[n][e]
}

// union returns the union of two sets of answers, with a cache.
func (w *worker) union(a, b uint32) uint32 {
	if a == b || b == 0 {
		return a
	}
	key := uint64(a+1)<<32 | uint64(b)
	u, ok := w.unions.Get(key)
	if !ok {
		w.comparison.code.Lock()
		u = w.comparison.steps.graph.Union(a, b)
		w.comparison.code.Unlock()
		w.unions.Put(key, u)
	}
	return u
}

// pair is comparison.pair with a cache.
func (w *worker) pair(n int, e uint32, i int, f uint32) *pair {
	key := intern.PairKey(n, e, i, f)
	at, ok := w.index.Get(key)
	if !ok {
		at = uint32(len(w.pairs))
		w.pairs = append(w.pairs, w.comparison.pair(n, e, i, f))
		w.index.Put(key, at)
	}
	return w.pairs[at]
}
