package stategraph

// This file computes the successors of a state: start reading at worker.successors.
//
// A cell is one node with the messages sent to it. Many states share a cell, so the interner, a
// table that all workers share, gives each distinct cell a number. The search works on those
// numbers:
//
//   - A code is a whole state: one cell number for each node, and a last word for the rest.
//   - A move is one step of a cell: the node's next cell, and what the node sends and answers. A
//     worker computes the moves of each cell once, and caches them.
//
// To take a step, a worker replaces the node's cell, and adds the sent messages to the cells of
// their receivers. If Config.Reduced is set, the reduction in reduce.go then drops the messages
// that can no longer have an effect.

import (
	"slices"

	"multipaxos/checker/internal/intern"
	"multipaxos/checker/model"
)

// A code is an encoded state: the number of each node's cell, and then this word:
//
//	bits 31 to 8   the interner's number for the set of answers to clients
//	bits 7 to 0    how many crashes there have been
type code = []uint32

const crashBits = 8

func answersOf(s code) uint32 { return s[len(s)-1] >> crashBits }
func crashesOf(s code) int    { return int(s[len(s)-1] % (1 << crashBits)) }

// withAnswers returns the last word of a code with another set of answers.
func withAnswers(word, set uint32) uint32 { return set<<crashBits | word%(1<<crashBits) }

// A cellCache holds what a worker has computed about a cell.
type cellCache struct {
	cell     *cell
	bounded  bool              // the node is within the model's bounds
	violated int8              // the index plus 1 of the invariant that the cell violates, or 0
	reads    []readID          // the reads whose requests (Asks) are in the inbox
	prepares []promisedPrepare // in a reduced model, the Prepares of the Acceptor's promised ballot

	// Each of these is computed on first use.
	hasMoves     bool
	moves        []move
	copies       map[uint32][]move // the results of appendCopies, by message
	withMessages map[uint32]uint32 // the resulting cell, by the set of messages added
	reduced      map[uint32]uint32 // the reduced cell, by the inputs that reduceCell describes
	open         map[uint32]bool   // whether each Promise would count and is not yet in the inbox
	renamed      []uint32          // the cell with its clients renamed, by renaming
}

// A move is a model.Move whose parts are the interner's numbers.
type move struct {
	action    uint16 // an index in worker.actions
	violated  int8   // the index plus 1 of the step invariant that it violates, or 0
	crash     bool
	resumes   bool   // the read has begun before
	reads     int    // the number of the read that it begins or resumes, or 0
	unreduced uint32 // the node's next cell, before the reduction
	answers   uint32 // the set of its answers to clients
	sent      []outgoing
}

// outgoing is a set of messages for another node, whose index is to.
type outgoing struct{ to, set uint32 }

// A worker computes successor states. Its caches are its own; it shares the interner with the other
// workers.
type worker struct {
	c  *model.Config
	in *interner

	// What the model selects.
	actions        []model.Action
	invariants     []model.Invariant
	stepInvariants []model.StepInvariant
	renamings      []model.Renaming

	caches          []*cellCache               // by the cell's number
	transitionCache map[[2]uint32][]transition // by node and message
	unions          map[[2]uint32]uint32       // the unions of sets of answers

	// Buffers for results, which the next call overwrites.
	unreduced, next code // of step, before and after the reduction
	renamed         code // of rename
}

func newWorker(c *model.Config, in *interner) *worker {
	width := len(c.Nodes) + 1
	w := &worker{c: c, in: in, unreduced: make(code, width), next: make(code, width), renamed: make(code, width)}
	for _, a := range model.Actions {
		if slices.Contains(c.Next, a.Name) {
			w.actions = append(w.actions, a)
		}
	}
	for _, i := range model.Invariants {
		if slices.Contains(c.Invariants, i.Name) {
			w.invariants, in.checksInvariants = append(w.invariants, i), true
		}
	}
	for _, i := range model.StepInvariants {
		if slices.Contains(c.Properties, i.Name) {
			w.stepInvariants = append(w.stepInvariants, i)
		}
	}
	if c.Symmetry {
		w.renamings = model.Symmetry(len(c.Clients))
	}
	return w
}

// initial is the code of the initial state.
func (w *worker) initial() code {
	s := make(code, len(w.c.Nodes)+1)
	for i, cell := range model.Inits[w.c.Start](w.c) {
		s[i] = w.intern(cell)
	}
	return slices.Clone(w.canonical(s))
}

// intern returns the number of a cell that was built elsewhere.
func (w *worker) intern(cell *model.Cell) uint32 {
	return locked(w.in, func() uint32 {
		var inbox []uint32
		for _, m := range cell.Inbox {
			inbox = append(inbox, w.in.message(m))
		}
		return w.in.cell(w.in.node(cell.Node), sortedSet(inbox))
	})
}

// state decodes s.
func (w *worker) state(s code, into *model.State) {
	n := len(w.c.Nodes)
	into.Cells = into.Cells[:0]
	for _, id := range s[:n] {
		into.Cells = append(into.Cells, &w.cacheOf(id).cell.Cell)
	}
	into.Answers = nil
	if answersOf(s) != 0 {
		into.Answers = w.in.lookUpAnswers(answersOf(s))
	}
	into.Crashes = crashesOf(s)
}

// cacheOf returns the cache of the cell with the given number.
func (w *worker) cacheOf(id uint32) *cellCache {
	if int(id) < len(w.caches) {
		if cache := w.caches[id]; cache != nil {
			return cache
		}
	} else {
		w.caches = append(w.caches, make([]*cellCache, int(id)+1+len(w.caches)-len(w.caches)/2)...)
	}
	cache := w.newCellCache(id)
	w.caches[id] = cache
	return cache
}

func (w *worker) newCellCache(id uint32) *cellCache {
	cache := &cellCache{cell: w.in.lookUpCell(id)}
	cache.bounded = !w.c.IsBounded || w.c.Bounded(cache.cell.Node)
	for i, inv := range w.invariants {
		if inv.Cell != nil && !inv.Cell(w.c, &cache.cell.Cell) {
			cache.violated = int8(i + 1)
			break
		}
	}
	for _, m := range cache.cell.Inbox {
		if m.Type == model.Ask {
			cache.reads = append(cache.reads, readID{m.From, m.Number})
		}
	}
	if !w.c.Reduced {
		return cache
	}
	for i, m := range cache.cell.Inbox {
		if m.Type == model.Prepare && m.BallotNum == cache.cell.Node.Acceptor.BallotNum {
			p := model.PromiseFor(cache.cell.Node, m)
			number := locked(w.in, func() uint32 { return w.in.message(&p) })
			cache.prepares = append(cache.prepares, promisedPrepare{cache.cell.inbox[i], number, uint32(m.From - 1)})
		}
	}
	return cache
}

// successors yields every move from s, and the state that it leads to. That state is valid only
// during the call. It is not yet canonical, which is the one naming of the clients that the search
// stores.
func (w *worker) successors(s code, yield func(node int, m *move, to code)) {
	last := len(s) - 1
	for n, id := range s[:last] {
		moves := w.moves(w.cacheOf(id))
		if w.c.MayLearn(w.c.Nodes[n]) {
			moves = w.appendCopies(slices.Clip(moves), w.cacheOf(id), s)
		}
		for k := range moves {
			if m := &moves[k]; w.isEnabled(s, n, m) {
				yield(n, m, w.step(s, n, m))
			}
		}
	}
}

// moves returns the steps of a cell, in the order of the actions.
func (w *worker) moves(cache *cellCache) []move {
	if cache.hasMoves {
		return cache.moves
	}
	cache.hasMoves = true
	at := cache.cell
	for _, m := range at.inbox {
		cache.moves = w.appendMoves(cache.moves, at, w.transitions(at.node, m))
	}
	cache.moves = w.appendMoves(cache.moves, at, w.transitions(at.node, noMessage))
	slices.SortStableFunc(cache.moves, func(a, b move) int { return int(a.action) - int(b.action) })
	return cache.moves
}

// appendCopies appends the steps in which a learner receives a copy of a message in s. A learner is
// a node that does not vote yet, and gets copies of what a leader sends to itself. If the learner
// has sent such a message itself, it has two equal steps, as in TLC's count.
func (w *worker) appendCopies(moves []move, learner *cellCache, s code) []move {
	for _, id := range s[:len(s)-1] {
		sender := w.cacheOf(id).cell
		for i, number := range sender.inbox {
			if model.IsCopied(sender.Inbox[i]) {
				moves = append(moves, intern.Memoize(&learner.copies, number, func() []move {
					return w.appendMoves(nil, learner.cell, w.transitions(learner.cell.node, number))
				})...)
			}
		}
	}
	return moves
}

// violatedStepInvariant returns the index plus 1 of a step invariant that a step violates, or 0.
func (w *worker) violatedStepInvariant(before, after *model.Node, crash bool) int8 {
	for i, s := range w.stepInvariants {
		if !s.Node(w.c, before, after, crash) {
			return int8(i + 1)
		}
	}
	return 0
}

// addMessages returns the cell that results from adding a set of messages to cell id.
func (w *worker) addMessages(id, set uint32) uint32 {
	cache := w.cacheOf(id)
	return intern.Memoize(&cache.withMessages, set, func() uint32 {
		return locked(w.in, func() uint32 {
			return w.in.cell(cache.cell.node, sortedSet(slices.Concat(cache.cell.inbox, w.in.setAt[set])))
		})
	})
}

// step applies a move of node n to s. The result is valid until the next call.
func (w *worker) step(s code, n int, m *move) code {
	last := len(s) - 1
	copy(w.unreduced, s)
	w.unreduced[n] = m.unreduced
	for _, p := range m.sent {
		w.unreduced[p.to] = w.addMessages(s[p.to], p.set)
	}
	if m.answers != 0 {
		w.unreduced[last] = withAnswers(s[last], w.union(answersOf(s), m.answers))
	}
	if m.crash {
		w.unreduced[last]++ // the crashes are in the lowest bits
	}
	if !w.c.Reduced {
		return w.unreduced
	}
	mayCrash := crashesOf(w.unreduced) < w.c.MaxCrashes
	for i := range last {
		w.next[i] = w.reduceCell(i, mayCrash)
	}
	w.next[last] = w.unreduced[last]
	return w.next
}

// union returns the number of the union of two sets of answers.
func (w *worker) union(a, b uint32) uint32 {
	return intern.Memoize(&w.unions, [2]uint32{a, b}, func() uint32 {
		return locked(w.in, func() uint32 {
			both := slices.Concat(w.in.answersAt[a], w.in.answersAt[b])
			slices.SortFunc(both, model.CompareAnswers)
			return w.in.answerSet(slices.Compact(both))
		})
	})
}

// violatedInvariant returns the name of an invariant that s violates, or "".
func (w *worker) violatedInvariant(s code, into *model.State) string {
	for _, id := range s[:len(s)-1] {
		if violated := w.cacheOf(id).violated; violated != 0 {
			return w.invariants[violated-1].Name
		}
	}
	w.state(s, into)
	for _, inv := range w.invariants {
		if inv.State != nil && !inv.State(w.c, into) {
			return inv.Name
		}
	}
	return ""
}

// bounded reports whether every node of s is within the model's bounds.
func (w *worker) bounded(s code) bool {
	for _, id := range s[:len(s)-1] {
		if !w.cacheOf(id).bounded {
			return false
		}
	}
	return true
}

// A readID identifies a read by its node and number.
type readID struct {
	from   model.Address
	number int
}

// freshRead reports whether node n has never read with the number, across restarts and disks.
func (w *worker) freshRead(s code, n model.Address, number int) bool {
	for _, id := range s[:len(s)-1] {
		for _, q := range w.cacheOf(id).reads {
			if q == (readID{n, number}) {
				return false
			}
		}
	}
	return true
}

// isEnabled reports whether the node with index n may take move m in s, as far as that depends on
// other cells.
func (w *worker) isEnabled(s code, n int, m *move) bool {
	if m.crash && crashesOf(s) >= w.c.MaxCrashes {
		return false
	}
	// A new read needs a fresh number, and a resumed read needs a used one.
	return m.reads == 0 || w.freshRead(s, w.c.Nodes[n], m.reads) != m.resumes
}
