package stategraph

// This file compares TLC's state graph with the graph of the Go specification, and describes the
// first difference: start reading at graphComparison.run. It walks both graphs breadth first from
// the initial state. In each state, both must have the same edges: the same actions, leading to the
// same states.
//
// A state is encoded as a code, which is a short list of numbers. A worker computes the successors
// of a code in the Go specification. If a model treats its clients as interchangeable (symmetry),
// all states that differ only in the clients' names share one canonical code.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/model"
)

// A difference is the first point at which two graphs diverge: Action leads from a common state to
// different ones. For the action "Init", the initial states differ.
type difference struct {
	Action  string
	Path    []TraceStep   // the path to the common state
	TLC, Go []model.State // the successors that only TLC has, and that only Go has
}

// edge is an action and the number of the state that it leads to.
type edge struct {
	action uint16
	to     uint32
}

func compareEdges(a, b edge) int { return cmp.Or(int(a.action)-int(b.action), cmp.Compare(a.to, b.to)) }

// A graphComparison is a comparison in progress. States are numbered as in TLC's graph, and those
// that only the Go specification has get higher numbers.
type graphComparison struct {
	w        *worker
	g        *dotGraph         // TLC's graph
	numbers  map[string]uint32 // keyed by a state's code
	tlcEdges [][]edge          // TLC's edges, by source state
	parents  []uint32          // each visited state's parent plus 1, or 0 if not visited
	queue    []uint32          // the visited states, in order
	edges    int               // the number of equal edges so far
}

func newGraphComparison(w *worker, g *dotGraph) (*graphComparison, error) {
	k := &graphComparison{w: w, g: g, numbers: map[string]uint32{}, tlcEdges: make([][]edge, len(g.codes)),
		parents: make([]uint32, len(g.codes))}
	for i, s := range g.codes {
		if other, twice := k.numbers[string(key(s))]; twice {
			return nil, fmt.Errorf("states %d and %d of TLC's graph are the same state in the model", other, i)
		}
		k.numbers[string(key(s))] = uint32(i)
	}
	for _, e := range g.edges {
		from, known := g.numbers[e.from]
		to, alsoKnown := g.numbers[e.to]
		if !known || !alsoKnown {
			return nil, fmt.Errorf("edge %d -> %d of TLC's graph refers to an unknown state", e.from, e.to)
		}
		k.tlcEdges[from] = append(k.tlcEdges[from], edge{e.action, to})
	}
	g.edges = nil // free the memory
	for i := range k.tlcEdges {
		slices.SortFunc(k.tlcEdges[i], compareEdges)
		k.tlcEdges[i] = slices.Compact(k.tlcEdges[i])
	}
	return k, nil
}

// number returns the number of s, and assigns a new one if TLC does not have s.
func (k *graphComparison) number(s code) uint32 {
	n, ok := k.numbers[string(key(s))]
	if !ok {
		n = uint32(len(k.g.codes))
		k.numbers[string(key(s))] = n
		k.g.codes = append(k.g.codes, slices.Clone(s))
	}
	return n
}

// goEdges returns the Go specification's edges from s.
func (k *graphComparison) goEdges(s code) []edge {
	var edges []edge
	k.w.successors(s, func(_ int, m *move, to code) {
		if k.w.bounded(to) {
			edges = append(edges, edge{m.action, k.number(k.w.canonical(to))})
		}
	})
	slices.SortFunc(edges, compareEdges)
	return slices.Compact(edges)
}

// run returns the first difference, nil when the graphs are equal.
func (k *graphComparison) run() *difference {
	root := k.number(k.w.initial())
	if !slices.Equal(k.g.initial, []uint32{root}) {
		return &difference{Action: "Init", TLC: k.decodeStates(nil, k.g.initial),
			Go: k.decodeStates(nil, []uint32{root})}
	}
	k.parents[root] = root + 1 // the root is its own parent
	k.queue = []uint32{root}
	for at := 0; at < len(k.queue); at++ {
		from := k.queue[at]
		inGo, inTLC := k.goEdges(k.g.codes[from]), k.tlcEdges[from]
		if !slices.Equal(inGo, inTLC) {
			return k.describeDifference(from, inGo, inTLC)
		}
		k.edges += len(inGo)
		for _, e := range inGo {
			if k.parents[e.to] == 0 {
				k.parents[e.to] = from + 1
				k.queue = append(k.queue, e.to)
			}
		}
	}
	if len(k.queue) != len(k.tlcEdges) {
		panic(fmt.Sprintf("walked %d of the %d states that TLC reached", len(k.queue), len(k.tlcEdges)))
	}
	return nil
}

func subtractEdges(edges, others []edge) []edge {
	return slices.DeleteFunc(slices.Clone(edges), func(e edge) bool { return slices.Contains(others, e) })
}

func (k *graphComparison) describeDifference(from uint32, inGo, inTLC []edge) *difference {
	onlyInGo, onlyInTLC := subtractEdges(inGo, inTLC), subtractEdges(inTLC, inGo)
	action := slices.MinFunc(slices.Concat(onlyInGo, onlyInTLC), compareEdges).action
	d := &difference{Action: k.w.actions[action].Name, Path: k.pathTo(from)}
	targets := func(edges []edge) (to []uint32) {
		for _, e := range edges {
			if e.action == action {
				to = append(to, e.to)
			}
		}
		return to
	}
	at := &d.Path[len(d.Path)-1].State
	d.TLC, d.Go = k.decodeStates(at, targets(onlyInTLC)), k.decodeStates(at, targets(onlyInGo))
	return d
}

// pathTo returns the path from the initial state to a visited one.
func (k *graphComparison) pathTo(to uint32) []TraceStep {
	numbers := []uint32{to}
	for k.parents[to] != to+1 {
		to = k.parents[to] - 1
		numbers = append(numbers, to)
	}
	slices.Reverse(numbers)
	at := k.g.codes[numbers[0]]
	steps := []TraceStep{k.w.traceStep("Init", at)}
	for _, n := range numbers[1:] {
		var action string
		action, at = k.w.stepTo(at, func(_ *move, s code) bool { return slices.Equal(k.w.canonical(s), k.g.codes[n]) })
		steps = append(steps, k.w.traceStep(action, at))
	}
	return steps
}

// decodeStates decodes states. Under symmetry it names the clients so that each state differs least
// from the state before, which may be nil.
func (k *graphComparison) decodeStates(before *model.State, numbers []uint32) []model.State {
	var states []model.State
	for _, n := range numbers {
		nearest := k.w.traceStep("", k.g.codes[n]).State
		for r := range k.w.renamings {
			k.w.rename(k.g.codes[n], r)
			other := k.w.traceStep("", slices.Clone(k.w.renamed)).State
			if before != nil && len(k.w.c.Changes(before, &other)) < len(k.w.c.Changes(before, &nearest)) {
				nearest = other
			}
		}
		states = append(states, nearest)
	}
	return states
}

// format describes a difference, and a path to it.
func (d *difference) format(c *model.Config) string {
	var b strings.Builder
	before := &model.State{}
	if len(d.Path) == 0 {
		fmt.Fprintf(&b, "the initial states differ\n")
	} else {
		before = &d.Path[len(d.Path)-1].State
		fmt.Fprintf(&b, "%s differs in state %d of this path\n%s", d.Action, len(d.Path), formatTrace(c, d.Path))
		fmt.Fprintf(&b, "the state\n")
		for _, line := range c.Show(before) {
			fmt.Fprintf(&b, "      %s\n", line)
		}
	}
	formatSide(&b, c, "TLC", d.Action, before, d.TLC)
	formatSide(&b, c, "Go", d.Action, before, d.Go)
	return b.String()
}

func formatSide(b *strings.Builder, c *model.Config, side, action string, before *model.State, states []model.State) {
	if len(states) == 0 {
		fmt.Fprintf(b, "%s: %s has no successor that the other side lacks\n", side, action)
	}
	for i := range states {
		fmt.Fprintf(b, "only in %s: %s changes\n", side, action)
		lines := c.Changes(before, &states[i])
		if len(before.Cells) == 0 {
			lines = c.Show(&states[i])
		}
		if len(lines) == 0 {
			lines = []string{"nothing"}
		}
		for _, line := range lines {
			fmt.Fprintf(b, "      %s\n", line)
		}
	}
}
