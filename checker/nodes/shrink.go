package nodes

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"unicode"

	"multipaxos/checker/space"
	"multipaxos/internal/ddmin"
)

// The budgets of shrinking count work instead of time, so that the result is reproducible.
const (
	shrinkSteps  = 3_000_000
	shrinkStates = 4_000_000 // This is divided by the number of pairs of nodes, which sets the cost.
	remoteCost   = 20        // remoteCost divides both for subprocesses, whose steps are slower.
)

// A shrinker looks for a shorter run that violates the same rule.
type shrinker struct {
	*plan
	ctx      context.Context
	progress func(format string, args ...any)
	best     *execution
	rule     string
	cost     int // cost is what one step takes from the budget.
	spent    int
	err      error // err is the hang or model error that has stopped the shrinker.
}

// shrink returns a short run that fails like x, and the error that has stopped it early, if any.
//
// Most steps of a long run are deliveries, which follow from its few orders. So the shrinker first
// cuts off what cannot have caused the failure, then removes orders together with their
// consequences, and only then single steps. If the run is still long, it tries other seeds. At last
// it explores the remaining orders exhaustively. If that finds the violation, the result is the
// shortest with them.
func (p *plan) shrink(ctx context.Context, x *execution, seed uint64,
	progress func(string, ...any)) (*execution, error) {
	if len(x.turns) == 0 || x.turns[len(x.turns)-1].hangs {
		return x, nil // Each attempt to repeat a hang would take half a minute.
	}
	s := &shrinker{plan: p, ctx: ctx, progress: progress, best: x, rule: ruleOf(x.err), cost: 1}
	if isRemote(x.nodes[0]) {
		s.cost = remoteCost
	}
	s.removeSteps()
	s.tryShorterRuns(seed)
	s.removePairs()
	s.exploreOrders()
	return s.best, s.err
}

// ruleOf names the rule that err violates. For a panic, that is its text without numbers.
func ruleOf(err error) string {
	name, _, _ := strings.Cut(err.Error(), ":")
	if name != "panic" && name != "assertion" {
		return name
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return -1
		}
		return r
	}, firstLine(err.Error()))
}

func (s *shrinker) stopped() bool { return s.ctx.Err() != nil || s.err != nil }
func (s *shrinker) more() bool    { return s.spent <= shrinkSteps && !s.stopped() }

// try runs work on a new execution, and makes that the best run if it violates the same rule in
// fewer steps.
func (s *shrinker) try(work func(x *execution) *execution) bool {
	x, err := s.start()
	if err != nil {
		s.err = err
		return false
	}
	x = work(x)
	s.spent += s.cost * (1 + len(x.turns))
	s.progress("shrinking: %d steps", len(s.best.turns))
	if isModelError(x.err) || x.nodes == nil { // A run that hangs has no nodes.
		s.err = x.withEvidence(x.err)
		return false
	}
	if x.err == nil || ruleOf(x.err) != s.rule || len(x.turns) >= len(s.best.turns) {
		return false
	}
	s.best = x
	return true
}

// tryTurns tries to repeat the failure with some of the turns of the best run.
func (s *shrinker) tryTurns(turns []turn) bool {
	return s.try(func(x *execution) *execution { return x.watch(s.ctx, func() { x.follow(s.ctx, turns) }) })
}

// removeSteps removes steps until no single one can be removed.
func (s *shrinker) removeSteps() {
	for before := len(s.best.turns) + 1; len(s.best.turns) < before && s.more(); {
		before = len(s.best.turns)
		s.keepCauses()
		s.removeOrders()
		ddmin.ReduceBackward(s.best.turns, s.more, func(turns []turn) ([]turn, bool) {
			ok := s.tryTurns(turns)
			return s.best.turns, ok
		})
	}
}

// keepCauses stops each node as early as the failure allows, by bisection. The steps of the node
// that others depend on stay, so these candidates are exact parts of the run.
func (s *shrinker) keepCauses() {
	for id := 1; id <= s.Size; id++ {
		turns := s.best.turns
		for low, high := 0, len(turns)-1; low < high && s.more(); {
			middle := (low + high) / 2
			kept := causes(turns, func(i int) bool { return turns[i].node != id || i < middle || i == len(turns)-1 })
			if len(kept) >= len(s.best.turns) || s.tryTurns(kept) {
				high = middle
			} else {
				low = middle + 1
			}
		}
	}
}

// causes returns the selected turns and those that they depend on: the earlier turns of the same
// node, and the turns that have sent their messages.
func causes(turns []turn, selected func(i int) bool) (kept []turn) {
	type key struct {
		from, to int
		body     string
	}
	sentIn := map[key]int{}
	senders := make([]int, len(turns)) // senders holds 1 + the index of the turn that sent each message.
	for i, t := range turns {
		senders[i] = sentIn[key{t.from, t.node, t.message}]
		for _, m := range t.out.sent {
			sentIn[key{m.from, m.to, m.body}] = i + 1
		}
	}
	needed, neededNodes := make([]bool, 1+len(turns)), map[int]bool{}
	for i, t := range slices.Backward(turns) {
		if selected(i) || needed[1+i] || neededNodes[t.node] {
			kept, needed[senders[i]], neededNodes[t.node] = append(kept, t), true, true
		}
	}
	slices.Reverse(kept)
	return kept
}

// removeOrders removes orders by delta debugging. The deliveries of what they caused are skipped.
func (s *shrinker) removeOrders() {
	turns := s.best.turns
	var orders []int
	for i, t := range turns {
		if t.order != "" {
			orders = append(orders, i)
		}
	}
	ddmin.Reduce(orders, s.more, func(orders []int) ([]int, bool) {
		var kept []turn
		for i, t := range turns {
			if _, found := slices.BinarySearch(orders, i); found || t.order == "" {
				kept = append(kept, t)
			}
		}
		return orders, s.tryTurns(kept)
	})
}

// tryShorterRuns tries other seeds, because a failure may have a much shorter form that is no part
// of this run.
func (s *shrinker) tryShorterRuns(seed uint64) {
	limit := s.spent + shrinkSteps/3
	for steps := 25; steps < len(s.best.turns)/2; steps *= 2 {
		for i := 0; i < 300 && s.spent < limit && s.more(); i++ {
			seed++
			if s.try(func(x *execution) *execution { return x.runRandomly(s.ctx, seed, steps) }) {
				s.removeSteps()
				return
			}
		}
	}
}

// removePairs removes two turns at once, because one order often only prepares another.
func (s *shrinker) removePairs() {
	for i := 0; i < len(s.best.turns) && s.more(); i++ {
		for k := i + 1; k < len(s.best.turns) && s.more(); k++ {
			if turns := s.best.turns; s.tryTurns(slices.Concat(turns[:i], turns[i+1:k], turns[k+1:])) {
				s.removeSteps()
				i, k = 0, 0
			}
		}
	}
}

// follow takes those of the turns that are still possible. If a message was not sent this time, it
// delivers another of the same kind on the same link.
func (x *execution) follow(ctx context.Context, turns []turn) {
	for _, t := range turns {
		if x.err != nil || ctx.Err() != nil {
			break
		}
		if t.order != "" {
			x.step(t)
			continue
		}
		onLink := func(m *packet) bool { return m.from == t.from && m.to == t.node }
		at := slices.IndexFunc(x.network, func(m *packet) bool { return onLink(m) && m.body == t.message })
		if at < 0 || !x.deliverable(at) {
			at = slices.IndexFunc(x.network, func(m *packet) bool {
				return onLink(m) && !m.delivered && kind(m.text) == kind(t.text)
			})
		}
		if at < 0 || !x.deliverable(at) || !x.step(x.network[at].turn()) {
			continue
		}
		if x.network[at].delivered = true; !x.duplicates() {
			x.consume(at)
		}
	}
}

// exploreOrders searches exhaustively for the shortest run with the orders of the best one.
func (s *shrinker) exploreOrders() {
	if s.stopped() {
		return
	}
	m := *s.Model
	m.May, m.Often, m.Crashes, m.Sometimes = nil, nil, 0, nil
	for _, t := range s.best.turns {
		if t.action == noAction {
			continue
		}
		switch s.actions[t.action].source {
		case fromCrashes:
			m.Crashes++
		case fromMay, fromOften:
			m.May = append(m.May, action{node: t.node, order: t.order}.String())
		}
	}
	p, err := m.plan()
	if err != nil {
		return
	}
	limit := space.Options{MaxStates: 1 + shrinkStates/(m.Size*m.Size*s.cost)}
	limit.Chunk = min(limit.MaxStates, 1<<12) // The limit is checked after each chunk.
	e := &exploration{}
	err = e.run(s.ctx, io.Discard, p, limit, func(int) int { return 0 })
	if _, failed := errors.AsType[*childError](err); failed {
		s.err = err
	} else if err == nil && e.Run != nil && ruleOf(errors.New(e.Violation)) == s.rule {
		// Other errors do not matter: random runs do not need a model that can be explored.
		turns := e.path(nil).turns
		for i := range turns {
			turns[i].action = noAction // The index refers to the other plan.
		}
		s.tryTurns(turns)
	}
}
