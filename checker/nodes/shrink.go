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
	remoteCost   = 100       // remoteCost is roughly how much slower a step of a subprocess is.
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
}

// shrink returns a short run that fails like x, or an execution that ended in a model error. It
// tries shorter random runs, then removes turns, and finally explores the remaining orders
// exhaustively. If that search finds the violation, the result is the shortest with these orders.
func (p *plan) shrink(ctx context.Context, x *execution, seed uint64, progress func(string, ...any)) *execution {
	if len(x.turns) == 0 || x.turns[len(x.turns)-1].hangs {
		return x // Each attempt to repeat a hang would take half a minute.
	}
	s := &shrinker{plan: p, ctx: ctx, progress: progress, best: x, rule: ruleOf(x.err), cost: 1}
	if _, ok := x.nodes[0].(*remote); ok {
		s.cost = remoteCost
	}
	s.tryShorterRuns(seed)
	s.removeChunks()
	s.removePairs()
	s.exploreOrders()
	return s.best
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

func (s *shrinker) stopped() bool   { return s.ctx.Err() != nil || isModelError(s.best.err) }
func (s *shrinker) exhausted() bool { return s.spent > shrinkSteps || s.stopped() }

// adopt makes x the best run if it violates the same rule in fewer steps.
func (s *shrinker) adopt(x *execution) bool {
	s.spent += s.cost * (1 + len(x.turns))
	s.progress("shrinking: %d steps", len(s.best.turns))
	if isModelError(x.err) {
		s.best = &execution{err: x.err}
		return false
	}
	if x.err == nil || ruleOf(x.err) != s.rule || len(x.turns) >= len(s.best.turns) {
		return false
	}
	s.best = x
	return true
}

// restart returns a new execution. If the setup fails, the execution holds a model error.
func (s *shrinker) restart() *execution {
	x, err := s.start()
	if err != nil {
		return &execution{err: &space.ModelError{Err: err}}
	}
	return x
}

func (s *shrinker) tryShorterRuns(seed uint64) {
	for steps := 25; steps < len(s.best.turns)/2; steps *= 2 {
		for range 300 {
			if s.spent > shrinkSteps/3 || s.stopped() {
				return
			}
			seed++
			x := s.restart()
			if x.err == nil {
				x = x.runRandomly(s.ctx, seed, steps)
			}
			if s.adopt(x) {
				return
			}
		}
	}
}

// removeChunks removes turns by delta debugging, until no single turn can be removed.
func (s *shrinker) removeChunks() {
	for before := len(s.best.turns) + 1; len(s.best.turns) < before; {
		before = len(s.best.turns)
		ddmin.ReduceBackward(s.best.turns, func() bool { return !s.exhausted() }, func(turns []turn) ([]turn, bool) {
			ok := s.adopt(s.repeat(turns))
			return s.best.turns, ok
		})
	}
}

// removePairs removes two turns at once, because one order often only prepares another.
func (s *shrinker) removePairs() {
	for i := 0; i < len(s.best.turns) && !s.exhausted(); i++ {
		for k := i + 1; k < len(s.best.turns) && !s.exhausted(); k++ {
			turns := s.best.turns
			if s.adopt(s.repeat(slices.Concat(turns[:i], turns[i+1:k], turns[k+1:]))) {
				s.removeChunks()
				i, k = 0, 0
			}
		}
	}
}

// repeat takes those of the turns that are still possible. If a message was not sent this time, it
// delivers another of the same kind on the same link.
func (s *shrinker) repeat(turns []turn) *execution {
	x := s.restart()
	for _, t := range turns {
		if x.err != nil {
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
		if x.network[at].delivered = true; !s.duplicates() {
			x.remove(at)
		}
	}
	return x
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
	out, err := p.explore(s.ctx, io.Discard, limit, func(int) int { return 0 })
	if _, failed := errors.AsType[*childError](err); failed {
		s.adopt(&execution{err: &space.ModelError{Err: err}})
	} else if err == nil && out.Run != nil { // Random runs do not need a model that can be explored.
		turns := p.turnsOf(out.Taken)
		for i := range turns {
			turns[i].action = noAction // The index refers to the other plan.
		}
		s.adopt(&execution{turns: turns, err: errors.New(out.Violation)})
	}
}
