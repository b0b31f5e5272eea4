package nodes

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/internal/intern"
)

// generated is a small random protocol. Its steps and statuses are hashes of their arguments.
type generated struct {
	seed          uint64
	size, numbers int
	fuel          int  // fuel bounds the messages that one node sends.
	cyclic        bool // cyclic lets a node's number return. Otherwise it only grows.
	encodings     []any
	names         []string // names holds the names of the model's client calls.
	terms         int      // terms is the number of terms, counting 0.

	// One in so many statuses or steps has this feature; 0 means none.
	leads, logs, conflicts, answers, panics int
}

// A value is the state of a generated node.
type value struct{ number, fuel int }

// effects is the result of a step of a generated node.
type effects struct {
	to      value
	refused bool
	panics  bool
	sent    []message
	answers []answer
}

// draw returns a number below n that depends only on the seed and the arguments.
func (g *generated) draw(n int, what string, args ...int) int {
	h := g.seed
	for _, c := range []byte(what) {
		h = h*131 + uint64(c)
	}
	for _, a := range args {
		h = intern.Mix(h) + uint64(a)
	}
	return int(intern.Mix(h) % uint64(n))
}

func (g *generated) oneIn(n int, what string, args ...int) bool {
	return n > 0 && g.draw(n, what, args...) == 0
}

func (g *generated) step(id int, v value, in input) effects {
	code := g.draw(1<<30, in.order+in.message, in.from)
	draw := func(n int, what string, i int) int { return g.draw(n, what, id, v.number, code, i) }
	e := effects{to: v, refused: draw(7, "refuses", 0) == 0, panics: g.oneIn(g.panics, "panics", id, v.number, code)}
	if in.order == "save" { // Deferred work must come to an end.
		e.refused, e.to.number = v.number != 1, 2
	} else if next := draw(g.numbers, "next", 0); draw(4, "stays", 0) > 0 && (g.cyclic || next > v.number) {
		e.to.number = next
	}
	if count := draw(3, "count", 0); count <= v.fuel {
		e.to.fuel -= count
		for i := range count {
			to, body := 1+draw(g.size, "to", 0), strconv.Itoa(draw(2, "body", i))
			if draw(10, "outside", i) == 0 {
				to = (g.size + 1) * draw(2, "side", i)
			}
			e.sent = append(e.sent, message{id, to, body, body})
		}
	}
	if len(g.names) > 0 && g.oneIn(g.answers, "answers", id, v.number, code) {
		name, read, isCall := parseCall(in.order)
		if !isCall {
			name = g.names[draw(len(g.names), "name", 0)]
		}
		index := uint64(draw(4, "index", 0))
		if at := slices.Index(agreedLog, name); at >= 0 && !g.oneIn(g.conflicts, "misplaces", id, v.number, code) {
			index = uint64(at + 1)
		}
		if s := g.status(id, e.to.number); read && draw(4, "overshoots", 0) > 0 {
			index = min(index, s.Commit, s.first()+uint64(len(s.Log))-1)
		}
		if isCall || slices.Contains(agreedLog, name) || draw(4, "unasked", 0) == 0 {
			e.answers = append(e.answers, answer{call: name, index: index})
		}
	}
	return e
}

// agreedLog is what generated nodes commit, unless they conflict.
var agreedLog = []string{"x", "y", "", "x"}

func (g *generated) status(id, number int) (s Status) {
	if number == 0 && !g.oneIn(8, "starts with a status", id) {
		return s
	}
	number -= g.draw(2, "hides", id, number) * min(number, 1) // Different states can have one status.
	draw := func(n int, what string, i int) int { return g.draw(n, what, id, number, i) }
	s.Leads, s.Term = g.oneIn(g.leads, "leads", id, number), uint64(draw(g.terms, "term", 0))
	if !g.oneIn(g.logs, "logs", id, number) {
		return s
	}
	s.First, s.Commit = uint64(draw(3, "first", 0)), uint64(draw(5, "commit", 0))
	for index := max(int(s.First), 1); index <= 1+draw(4, "last", 0); index++ {
		e := Entry{Data: agreedLog[index-1], Term: uint64(g.draw(g.terms, "entry term", index))}
		if g.oneIn(g.conflicts, "other data", id, number, index) {
			e.Data = []string{"y", "z \"\n"}[draw(2, "data", index)]
		}
		if g.oneIn(g.conflicts, "other term", id, number, index) {
			e.Term = uint64(draw(g.terms, "term", index))
		}
		if draw(6, "hole", index) == 0 {
			s.Holes, e.Data = append(s.Holes, uint64(index)), "unknown"
		}
		s.Log = append(s.Log, e)
	}
	return s
}

// generatedNode is a Node whose number the explorer can tell only by the encoding.
type generatedNode struct {
	g        *generated
	id       int
	number   int
	fuel     int
	encoding any
	inputs   counter // inputs is noise, which keeps a search from ending unless it is ignored.
}

type counter int

func (n *generatedNode) Do(order string, out *Out) bool { return n.step(input{order: order}, out) }
func (n *generatedNode) Status() Status                 { return n.g.status(n.id, n.number) }

func (n *generatedNode) Receive(from int, message string, out *Out) bool {
	return n.step(input{from: from, message: message}, out)
}

func (n *generatedNode) step(in input, out *Out) bool {
	e := n.g.step(n.id, value{n.number, n.fuel}, in)
	if e.panics && !e.refused {
		panic("generated")
	}
	for _, m := range e.sent { // The effects of a refused step must be discarded.
		out.Send(m.to, m.body)
	}
	for _, a := range e.answers {
		out.Answer(a.call, a.index)
	}
	if n.inputs++; !e.refused {
		n.number, n.fuel, n.encoding = e.to.number, e.to.fuel, n.g.encodings[e.to.number]
	}
	return !e.refused
}

type both[T any] struct{ a, b T }

// encodings holds families of values that are different, but easy to confuse.
var encodings = [][]any{
	{0, 1, -1, 1 << 40},
	{uint(0), uint(1), uint(256), uint(1 << 40)},
	{0.0, 0.5, -0.5, 1.0},
	{both[bool]{}, both[bool]{a: true}, both[bool]{b: true}, both[bool]{true, true}},
	{both[string]{"ab", ""}, both[string]{"a", "b"}, both[string]{"", "ab"}, both[string]{"ba", ""}},
	{int8(1), int16(1), uint8(2), nil},
	{[]int(nil), []int{}, []int{0}, []int{1}},
	{[]byte{1, 2}, []byte{2, 1}, []byte{1}, []byte{}},
	{both[[]int]{[]int{}, []int{-1, -1}}, both[[]int]{[]int{-1}, []int{-1}}, both[[]int]{[]int{-1, -1}, []int{}},
		both[[]int]{}},
	{[2]int{0, 0}, [2]int{0, 1}, [2]int{1, 0}, [2]int{1, 1}},
	{map[int]int{1: 2, 3: 4, 5: 6}, map[int]int{2: 1, 3: 4, 5: 6}, map[int]int{1: 4, 3: 2, 5: 6}, map[int]int{1: 2,
		3: 4, 7: 6}},
	{both[map[bool]bool]{map[bool]bool{}, map[bool]bool{true: true}}, both[map[bool]bool]{map[bool]bool{true: true},
		map[bool]bool{}},
		both[map[bool]bool]{nil, map[bool]bool{}}, both[map[bool]bool]{}},
	{both[*int]{}, both[*int]{a: new(0)}, both[*int]{b: new(0)}, both[*int]{a: new(1)}},
	{strings.ToLower, strings.ToUpper, strings.TrimSpace, (func(string) string)(nil)},
}

// numbersOf returns the numbers of all nodes.
func numbersOf(nodes []Node) (numbers []int) {
	for _, n := range nodes {
		numbers = append(numbers, n.(*generatedNode).number)
	}
	return numbers
}

// generateModel returns a random protocol, and a model with random options.
func generateModel(seed uint64) (*generated, Model) {
	r := rand.New(rand.NewPCG(seed, 0))
	pick := func(list ...int) int { return list[r.IntN(len(list))] }
	g := &generated{seed: intern.Mix(seed), size: pick(1, 2, 2, 2, 3), numbers: pick(3, 4), cyclic: r.IntN(2) == 0,
		encodings: encodings[r.IntN(len(encodings))], terms: pick(1, 2, 3), leads: pick(0, 0, 2, 4),
		logs: pick(0, 1, 1, 2), conflicts: pick(0, 4, 10), answers: pick(1, 1, 2), panics: pick(0, 0, 0, 40)}
	g.fuel = pick(1, 2, 3) - g.size/3
	m := Model{Name: fmt.Sprint("seed ", seed), Size: g.size, Crashes: pick(0, 0, 0, 1, 2), Raft: r.IntN(2) == 0,
		Ignore: []string{"g", "generatedNode.number", "nodes.counter"},
		New: func(id int) Node {
			return &generatedNode{g: g, id: id, fuel: g.fuel, encoding: g.encodings[0]}
		}}
	m.Once, m.FIFO = r.IntN(2) == 0, r.IntN(3) == 0
	if r.IntN(6) == 0 {
		m.Always = []string{"save"}
	}
	orders := []string{"go", "go", "go", "ready", Crash}
	if r.IntN(3) > 0 {
		orders = []string{"write x", "write y", "read a", "read b", "go"}
	}
	r.Shuffle(len(orders), func(i, k int) { orders[i], orders[k] = orders[k], orders[i] })
	for i, order := range orders[:pick(2, 3, 3, 4)] {
		if name, _, isCall := parseCall(order); isCall {
			g.names = append(g.names, name)
		}
		if order = fmt.Sprintf("N%d %s", 1+r.IntN(g.size), order); i == 0 && r.IntN(4) == 0 {
			m.Before = append(m.Before, order)
		} else {
			m.May = append(m.May, order)
		}
	}
	condition := func(name string, rarity int) func([]Node) bool {
		return func(nodes []Node) bool { return g.oneIn(rarity, name, numbersOf(nodes)...) }
	}
	if fails := condition("invariant", 15); r.IntN(4) == 0 {
		m.Invariant = func(nodes []Node) error {
			if fails(nodes) {
				return errors.New("generated")
			}
			return nil
		}
	}
	if r.IntN(4) == 0 {
		m.Sometimes = map[string]func([]Node) bool{"s": condition("sometimes", 4)}
	}
	if r.IntN(4) == 0 {
		m.Eventually = map[string]func([]Node) bool{"e": condition("eventually", 2)}
	}
	return g, m
}
