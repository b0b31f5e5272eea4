package stategraph

// This file computes the successors of a state.
//
// A cell is one node with the messages sent to it. Many states share a cell, so the interner gives
// each distinct cell a number, and the search works on those numbers:
//
//   - A code is a whole state: one cell number for each node, and a last word for the rest.
//   - A move is one step of a cell: the node's next cell, and what the node sends and answers.
//   - A view is a worker's cache for one cell. It holds the moves, so that they are computed once.
//
// To take a step, a worker replaces the node's cell, and adds the sent messages to the cells of
// their receivers. That result is called raw. A reduced model then drops the messages that can no
// longer have an effect (model.Config.Useful).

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

// A view caches what a worker has computed about a cell. Each field is computed on first use.
type view struct {
	cell     *cell
	bounded  bool
	violated int8 // the index plus 1 of the invariant that the cell violates, or 0

	moved   bool
	moves   []move
	copies  map[uint32][]move // the steps that receive a copy, by message
	gained  map[uint32]uint32 // the resulting cell, by the set of messages added
	kept    map[uint32]uint32 // the reduced cell, by the other inputs of Kept
	asks    []ask             // the Prepares of the ballot that the Acceptor promised
	open    map[uint32]bool   // whether each Promise would count and is not yet in the inbox
	renamed []uint32          // the renamed cell, by renaming
	asked   []readID          // the reads that the inbox's Asks belong to
}

// ask is a Prepare and the promise that it would get.
type ask struct{ prepare, promise, from uint32 }

// A move is a model.Move in interned form. raw is the resulting cell, before Kept is applied.
type move struct {
	action   uint16
	violated int8 // the index plus 1 of the step invariant that it violates, or 0
	crash    bool
	resumes  bool // the read has begun before
	reads    int  // the number of the read that it begins or resumes, or 0
	raw      uint32
	answers  uint32
	sent     []outgoing
}

// outgoing is a set of messages for another node.
type outgoing struct{ to, set uint32 }

// A worker computes successor states. Its caches are its own; it shares the interner with the other
// workers.
type worker struct {
	c       *model.Config
	in      *interner
	actions []model.Action
	local   []model.Invariant // checked on cells
	global  []model.Invariant // checked on states
	steps   []model.StepInvariant
	renames []model.Renaming
	views   []*view
	done    map[[2]uint32][]transition // keyed by node and message
	unions  map[[2]uint32]uint32       // caches unions of answer sets
	raw     code
	next    code
	other   code
}

func newWorker(c *model.Config, in *interner) *worker {
	width := len(c.Nodes) + 1
	w := &worker{c: c, in: in, raw: make(code, width), next: make(code, width), other: make(code, width)}
	for _, a := range model.Actions {
		if slices.Contains(c.Next, a.Name) {
			w.actions = append(w.actions, a)
		}
	}
	for _, i := range model.Invariants {
		if slices.Contains(c.Invariants, i.Name) {
			w.local, w.global, in.checksInvariants = append(w.local, i), append(w.global, i), true
		}
	}
	for _, i := range model.StepInvariants {
		if slices.Contains(c.Properties, i.Name) {
			w.steps = append(w.steps, i)
		}
	}
	if c.Symmetry {
		w.renames = model.Symmetry(len(c.Clients))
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
		into.Cells = append(into.Cells, &w.view(id).cell.Cell)
	}
	into.Answers = nil
	if s[n]>>8 != 0 {
		into.Answers = w.in.lookAnswers(s[n] >> 8)
	}
	into.Crashes = int(s[n] & 255)
}

func (w *worker) view(id uint32) *view {
	if int(id) < len(w.views) {
		if v := w.views[id]; v != nil {
			return v
		}
	} else {
		w.views = append(w.views, make([]*view, int(id)+1+len(w.views)-len(w.views)/2)...)
	}
	v := w.newView(id)
	w.views[id] = v
	return v
}

func (w *worker) newView(id uint32) *view {
	v := &view{cell: w.in.lookCell(id)}
	v.bounded = !w.c.IsBounded || w.c.Bounded(v.cell.Node)
	for i, inv := range w.local {
		if inv.Cell != nil && !inv.Cell(w.c, &v.cell.Cell) {
			v.violated = int8(i + 1)
			break
		}
	}
	for _, m := range v.cell.Inbox {
		if m.Type == model.Ask {
			v.asked = append(v.asked, readID{m.From, m.Number})
		}
	}
	if !w.c.Reduced {
		return v
	}
	for i, m := range v.cell.Inbox {
		if m.Type == model.Prepare && m.BallotNum == v.cell.Node.Acceptor.BallotNum {
			p := model.PromiseFor(v.cell.Node, m)
			number := locked(w.in, func() uint32 { return w.in.message(&p) })
			v.asks = append(v.asks, ask{v.cell.inbox[i], number, uint32(m.From - 1)})
		}
	}
	return v
}

// moves returns the steps of a cell, in the order of the actions.
func (w *worker) moves(v *view) []move {
	if v.moved {
		return v.moves
	}
	v.moved = true
	at := v.cell
	for _, m := range at.inbox {
		v.moves = w.appendMoves(v.moves, at, w.transitions(at.node, m))
	}
	v.moves = w.appendMoves(v.moves, at, w.transitions(at.node, noMessage))
	slices.SortStableFunc(v.moves, func(a, b move) int { return int(a.action) - int(b.action) })
	return v.moves
}

// appendCopies appends the steps in which a learner receives a copy of a message in s. Like TLC, it
// counts a message that the learner has sent to itself a second time.
func (w *worker) appendCopies(moves []move, learner *view, s code) []move {
	for _, id := range s[:len(s)-1] {
		sender := w.view(id).cell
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

func (w *worker) violatedStepInvariant(before, after *model.Node, crash bool) int8 {
	for i, s := range w.steps {
		if !s.Node(w.c, before, after, crash) {
			return int8(i + 1)
		}
	}
	return 0
}

// addMessages returns the cell that results from adding a set of messages to cell id.
func (w *worker) addMessages(id, set uint32) uint32 {
	v := w.view(id)
	return intern.Memoize(&v.gained, set, func() uint32 {
		return locked(w.in, func() uint32 {
			return w.in.cell(v.cell.node, sortedSet(slices.Concat(v.cell.inbox, w.in.setAt[set])))
		})
	})
}

// step applies a move of node n to s. The result is valid until the next call.
func (w *worker) step(s code, n int, m *move) code {
	last := len(s) - 1
	copy(w.raw, s)
	w.raw[n] = m.raw
	for _, p := range m.sent {
		w.raw[p.to] = w.addMessages(s[p.to], p.set)
	}
	if m.answers != 0 {
		w.raw[last] = w.union(s[last]>>8, m.answers)<<8 | s[last]&255
	}
	if m.crash {
		w.raw[last]++
	}
	if !w.c.Reduced {
		return w.raw
	}
	mayCrash := int(w.raw[last]&255) < w.c.MaxCrashes
	for i := range last {
		w.next[i] = w.reduceCell(i, mayCrash)
	}
	w.next[last] = w.raw[last]
	return w.next
}

func (w *worker) union(a, b uint32) uint32 {
	return intern.Memoize(&w.unions, [2]uint32{a, b}, func() uint32 {
		return locked(w.in, func() uint32 {
			both := slices.Concat(w.in.answersAt[a], w.in.answersAt[b])
			slices.SortFunc(both, model.CompareAnswers)
			return w.in.answerSet(slices.Compact(both))
		})
	})
}

// reduceCell returns cell i of raw with only the useful messages. Other cells matter only for open
// Prepares, so the result is cached under the bit mask given:
//
//	bit 0     a node may still crash
//	bit k+1   the sender of v.asks[k] still waits for the Promise
func (w *worker) reduceCell(i int, mayCrash bool) uint32 {
	v := w.view(w.raw[i])
	given := uint32(0)
	if mayCrash {
		given = 1
	}
	for k, a := range v.asks {
		if w.isOpen(w.view(w.raw[a.from]), a.promise) {
			given |= 2 << k
		}
	}
	return intern.Memoize(&v.kept, given, func() uint32 { return w.useful(v, mayCrash, given) })
}

func (w *worker) useful(v *view, mayCrash bool, given uint32) uint32 {
	if len(v.asks) > 30 {
		panic("stategraph: more than 30 Prepares of one ballot at one node")
	}
	at := v.cell
	open := func(m *model.Message) bool {
		for k, a := range v.asks {
			if at.Inbox[slices.Index(at.inbox, a.prepare)] == m {
				return given&(2<<k) != 0
			}
		}
		panic("stategraph: a Prepare of the promised ballot is missing from view.asks")
	}
	kept := w.c.Useful(at.Node, at.Inbox, mayCrash, open)
	return locked(w.in, func() uint32 { return w.in.cell(at.node, w.in.inbox(kept)) })
}

// isOpen reports whether a Promise has not been sent to v, and would count there.
func (w *worker) isOpen(v *view, number uint32) bool {
	return intern.Memoize(&v.open, number, func() bool {
		m := locked(w.in, func() *model.Message { return w.in.messageAt[number] })
		return !slices.Contains(v.cell.inbox, number) && w.c.PromiseCounts(v.cell.Node, m)
	})
}

// canonical returns the least code among the states that differ from s only in client names.
func (w *worker) canonical(s code) code {
	least := s
	for r := range w.renames {
		if w.rename(s, r); slices.Compare(w.other, least) < 0 {
			least = slices.Clone(w.other)
		}
	}
	return least
}

// rename sets other to s with the clients renamed.
func (w *worker) rename(s code, r int) {
	last := len(s) - 1
	for i, id := range s[:last] {
		v := w.view(id)
		if v.renamed == nil {
			v.renamed = w.renameCell(v.cell)
		}
		w.other[i] = v.renamed[r]
	}
	w.other[last] = s[last]
	if set := s[last] >> 8; set != 0 {
		w.other[last] = w.renameAnswers(set, r)<<8 | s[last]&255
	}
}

func (w *worker) renameCell(at *cell) []uint32 {
	var renamed []uint32
	for _, to := range w.renames {
		node := to.Node(*at.Node)
		var inbox []model.Message
		for _, m := range at.Inbox {
			inbox = append(inbox, to.Message(*m))
		}
		renamed = append(renamed, locked(w.in, func() uint32 { return w.in.cell(w.in.node(&node), w.in.inbox(inbox)) }))
	}
	return renamed
}

func (w *worker) renameAnswers(set uint32, r int) uint32 {
	var renamed []model.Answer
	for _, a := range w.in.lookAnswers(set) {
		renamed = append(renamed, w.renames[r].Answer(a))
	}
	slices.SortFunc(renamed, model.CompareAnswers)
	return locked(w.in, func() uint32 { return w.in.answerSet(renamed) })
}

// violatedInvariant returns the name of an invariant that s violates, or "".
func (w *worker) violatedInvariant(s code, into *model.State) string {
	for _, id := range s[:len(s)-1] {
		if b := w.view(id).violated; b != 0 {
			return w.local[b-1].Name
		}
	}
	w.state(s, into)
	for _, inv := range w.global {
		if inv.State != nil && !inv.State(w.c, into) {
			return inv.Name
		}
	}
	return ""
}

// bounded reports whether every node of s is within the model's bounds.
func (w *worker) bounded(s code) bool {
	for _, id := range s[:len(s)-1] {
		if !w.view(id).bounded {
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
		for _, q := range w.view(id).asked {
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
	return (!m.crash || int(s[len(s)-1]&255) < w.c.MaxCrashes) &&
		(m.reads == 0 || w.freshRead(s, w.c.Nodes[n], m.reads) != m.resumes)
}
