package space

import (
	"cmp"
	"slices"

	"multipaxos/checker/internal/intern"
)

// queued is the state space over a network that delivers each message at most once. A global state
// has two parts for each node: its extended state, and its inbox of messages in flight. An inbox is
// a multiset; with FIFO links it is sorted by sender, and then in sending order.
//
// The extended states include the sent messages only for a Checker, whose Views need them. Loss
// needs no step: a lost message is one that is never delivered.
type queued struct {
	network
	queues []*intern.Sets // queues interns the inboxes of each node.
	// consumeIgnored makes the delivery of a message that changes nothing a step. Safety does not
	// depend on such steps, and Stateright omits them. But they unblock a FIFO link, and they may
	// waste a message that progress needs later.
	consumeIgnored bool
}

func newQueued(y *System, width int) *queued {
	q := &queued{network: newNetwork(y, width, 2*y.Protocol.Nodes(), 14),
		consumeIgnored: y.FIFO || y.goals() > 0}
	if q.delivery = atMostOnce; y.FIFO {
		q.delivery = inOrder
	}
	for range q.nodes {
		q.queues = append(q.queues, intern.NewSets())
	}
	return q
}

func (q *queued) initial() ([]uint64, error) {
	return q.initialState(func(s []uint64, n int, t transition) {
		q.place(s, n, q.after(n, 0, &t))
		for k, list := range q.route(n, t.sent) {
			q.place(s, q.nodes+k, q.enqueue(k, q.inbox(s, k), list))
		}
	})
}

func (q *queued) inbox(s []uint64, n int) uint32 { return q.parts[q.nodes+n].get(s) }

// after returns the extended state of node n after a step, given the set that it had sent before.
func (q *queued) after(n int, sent uint32, t *transition) uint32 {
	if q.checker != nil {
		sets := q.extended[n].sent
		added := slices.Compact(slices.Sorted(slices.Values(q.memo.nodes[n].sent.Members[t.sent])))
		sent = sets.Union(sent, sets.ID(added))
	}
	return q.extend(n, t.to, sent)
}

// route splits the messages that a step of node n sends into one list for each inbox.
func (q *queued) route(n int, sent uint32) []uint32 {
	lists := make([][]uint32, q.nodes)
	for _, id := range q.memo.nodes[n].sent.Members[sent] {
		if to := q.messages[id].To; to != Client {
			lists[to] = append(lists[to], id)
		}
	}
	ids := make([]uint32, q.nodes)
	for k, list := range lists {
		ids[k] = q.queues[k].ID(list)
	}
	return ids
}

// enqueue returns the inbox of node k with a list of messages added. The caller holds the lock.
func (q *queued) enqueue(k int, inbox, list uint32) uint32 {
	sets := q.queues[k]
	if q.delivery != inOrder {
		return sets.Sum(inbox, list)
	}
	all := slices.Concat(sets.Members[inbox], sets.Members[list])
	slices.SortStableFunc(all, func(a, b uint32) int { return cmp.Compare(q.messages[a].From, q.messages[b].From) })
	return sets.ID(all)
}

// lockedEnqueue is enqueue for callers that do not hold the lock.
func (q *queued) lockedEnqueue(k int, inbox, list uint32) uint32 {
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.logLookup(q, q.size(), lookup{Kind: lookupEnqueue, A: uint32(k), B: inbox, C: list})
	return q.enqueue(k, inbox, list)
}

// A move is a step of one node together with its effect on the inboxes.
type move struct {
	transition
	state uint32   // state is the node's extended state after the step.
	inbox uint32   // inbox is the node's inbox after the step.
	adds  []uint32 // adds holds the list that is added to each other inbox.
}

// moves holds the steps of a node from one extended state and inbox.
type moves struct {
	list    []move
	blocked bool // blocked reports whether a step other than a crash exceeds the model's bounds.
}

// moves returns the steps of node n that fail or change something.
func (q *queued) moves(n int, e, inbox uint32) (all moves) {
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.logLookup(q, q.size(), lookup{Kind: lookupMoves, A: uint32(n), B: e, C: inbox})
	from, queue := q.extended[n].list[e], q.queues[n].Members[inbox]
	add := func(t transition, at int) {
		all.blocked = all.blocked || t.blocked && !t.crash
		if t.err != nil {
			all.list = append(all.list, move{transition: t})
			return
		}
		changes := t.to != from.base || t.sent != 0 || t.events != 0 || t.crash || at >= 0 && q.consumeIgnored
		if !t.taken || !changes {
			return
		}
		rest := inbox
		if at >= 0 {
			first := at // On a FIFO link, the messages that this one overtakes are lost.
			for q.delivery == inOrder && first > 0 && q.messages[queue[first-1]].From == q.messages[queue[at]].From {
				first--
			}
			rest = q.queues[n].ID(slices.Concat(queue[:first], queue[at+1:]))
		}
		m := move{transition: t, state: q.after(n, from.sent, &t), adds: q.route(n, t.sent)}
		m.inbox, m.adds[n] = q.enqueue(n, rest, m.adds[n]), 0
		all.list = append(all.list, m)
	}
	for at, id := range queue {
		if at == 0 || q.overtakes(id, queue[at-1]) {
			add(*q.receive(n, from.base, id), at)
		}
	}
	for _, step := range q.choices(n, from.base) {
		add(q.memo.nodes[n].steps[step], -1)
	}
	return all
}

// overtakes reports whether a message can be delivered before its predecessor in an inbox, and is
// different from it.
func (q *queued) overtakes(id, predecessor uint32) bool {
	if q.delivery == inOrder {
		return q.messages[id].From != q.messages[predecessor].From || q.messages[id].Flushes
	}
	return id != predecessor
}

// apply changes s into the state after a move of node n.
func (q *queued) apply(s []uint64, n int, m *move, enqueue func(k int, inbox, list uint32) uint32,
	histories *intern.Cache) error {
	q.place(s, n, m.state)
	q.place(s, q.nodes+n, m.inbox)
	for k, list := range m.adds {
		if list != 0 {
			q.place(s, q.nodes+k, enqueue(k, q.inbox(s, k), list))
		}
	}
	if m.crash {
		q.crashes.set(s, q.crashes.get(s)+1)
	}
	return q.recordEvents(s, m.events, histories)
}

func (q *queued) steps(s []uint64) (list []labeledStep) {
	for n := range q.nodes {
		for _, m := range q.moves(n, q.parts[n].get(s), q.inbox(s, n)).list {
			if m.crash && !q.mayCrash(s) {
				continue
			}
			l := labeledStep{node: n, step: m.transition}
			if m.err == nil {
				l.next = slices.Clone(s)
				l.step.err = q.apply(l.next, n, &m, q.lockedEnqueue, nil)
			}
			list = append(list, l)
		}
	}
	return list
}

// queuedWorker computes successors for one goroutine. Its caches spare it the lock.
type queuedWorker struct {
	*queued
	moveIndex    *intern.Cache // moveIndex maps a node, its state and its inbox to an index in moveLists.
	moveLists    []moves
	pairIndex    *intern.Cache // pairIndex maps two nodes and their states to an index in pairs.
	pairs        []pairResult
	enqueued     *intern.Cache
	historyCache *intern.Cache
	supports     []uint64
}

func (q *queued) worker() worker {
	return &queuedWorker{queued: q, moveIndex: intern.NewCache(), pairIndex: intern.NewCache(),
		enqueued: intern.NewCache(), historyCache: intern.NewCache(), supports: make([]uint64, q.nodes)}
}

func (w *queuedWorker) canonicalize([]uint64) {}

// inboxKey is a cache key for a node and two numbers below 2^29.
func inboxKey(n int, a, b uint32) uint64 { return uint64(n+1)<<58 | uint64(a)<<29 | uint64(b) }

func (w *queuedWorker) cachedMoves(s []uint64, n int) *moves {
	e, inbox := w.parts[n].get(s), w.inbox(s, n)
	key := inboxKey(n, e, inbox)
	at, ok := w.moveIndex.Get(key)
	if !ok {
		at = uint32(len(w.moveLists))
		w.moveLists = append(w.moveLists, w.moves(n, e, inbox))
		w.moveIndex.Put(key, at)
	}
	return &w.moveLists[at]
}

func (w *queuedWorker) cachedEnqueue(k int, inbox, list uint32) uint32 {
	key := inboxKey(k, inbox, list)
	sum, ok := w.enqueued.Get(key)
	if !ok {
		sum = w.lockedEnqueue(k, inbox, list)
		w.enqueued.Put(key, sum)
	}
	return sum
}

func (w *queuedWorker) cachedPair(s []uint64, n, i int) *pairResult {
	e, f := w.parts[n].get(s), w.parts[i].get(s)
	key := intern.PairKey(n, e, i, f)
	at, ok := w.pairIndex.Get(key)
	if !ok {
		at = uint32(len(w.pairs))
		w.mu.Lock()
		w.pairs = append(w.pairs, w.evaluatePair(n, e, i, f))
		w.mu.Unlock()
		w.pairIndex.Put(key, at)
	}
	return &w.pairs[at]
}

func (w *queuedWorker) expand(s []uint64, out *successors) {
	if len(w.moveLists)+len(w.pairs) > maxEntries {
		w.moveLists, w.pairs = nil, nil
		w.moveIndex.Reset()
		w.pairIndex.Reset()
	}
	w.checkInvariants(s, out)
	for n := range w.nodes {
		list := w.cachedMoves(s, n).list
		for i := range list {
			w.emit(s, n, &list[i], out)
		}
	}
}

// emit appends the state after a move of node n.
func (w *queuedWorker) emit(s []uint64, n int, m *move, out *successors) {
	if m.crash && !w.mayCrash(s) {
		return
	}
	if m.err != nil {
		out.fail(stepError{m.action, m.err})
		return
	}
	at := len(out.words)
	out.words = append(out.words, s...)
	if err := w.apply(out.words[at:], n, m, w.cachedEnqueue, w.historyCache); err != nil {
		out.fail(stepError{m.action, err})
	}
	out.steps++
}

func (w *queuedWorker) checkInvariants(s []uint64, out *successors) {
	if w.checker == nil && w.checkPair == nil {
		return
	}
	for n := range w.nodes {
		var needs uint64
		for i := range w.nodes {
			if w.checker == nil && i <= n {
				continue
			}
			r := w.cachedPair(s, n, i)
			if r.err != nil {
				out.fail(r.err)
			}
			needs, w.supports[i] = needs|r.needs, r.supports
		}
		if needs != 0 {
			out.fail(w.checkMajority(n, w.parts[n].get(s), needs, w.supports))
		}
	}
}

func (w *queuedWorker) liveness(s []uint64) (waiting uint64, blocked bool) {
	for n := range w.nodes {
		blocked = blocked || w.cachedMoves(s, n).blocked
		if w.live && w.cachedPair(s, n, n).waiting {
			waiting |= 1 << n
		}
	}
	return waiting, blocked
}
