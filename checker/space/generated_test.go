package space

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/internal/intern"
)

// generated is a small random protocol. Its steps and properties are hashes of their arguments, so
// it has no structure that could hide a mistake of the explorer.
type generated struct {
	seed     uint64
	nodes    int
	states   int  // states is the number of values of a node.
	fuel     int  // fuel bounds the messages that one node sends, and so the state space.
	cyclic   bool // cyclic lets values return. Otherwise they only grow.
	rotates  bool // rotates makes all nodes alike, so that rotating the ring is a symmetry.
	private  bool // private adds a step that commutes with all others.
	unless   bool
	flushes  bool
	rarity   int // One in rarity evaluations of a property fails. 0 means none.
	bounded  bool
	patience int // One in patience values is waiting.
}

// value is a local state of a generated protocol.
type value struct {
	node, number, fuel int
	polished           bool // polished is set by the private step, and invisible to properties.
}

func (v value) Key() string {
	return strconv.Itoa(v.number) + strconv.FormatBool(v.polished) + strconv.Itoa(v.fuel)
}

// draw returns a number below n that depends only on the seed and the arguments.
func (g *generated) draw(n int, what string, args ...int) int {
	h := intern.Mix(g.seed)
	for i := range len(what) {
		h = h*131 + uint64(what[i])
	}
	for _, a := range args {
		h = intern.Mix(h) + uint64(a)
	}
	return int(intern.Mix(h) % uint64(n))
}

func (g *generated) fails(what string, args ...int) error {
	if g.rarity > 0 && g.draw(g.rarity, what, args...) == 0 {
		return errors.New(what + ": fails")
	}
	return nil
}

// role is what distinguishes a node from the others.
func (g *generated) role(n int) int {
	if g.rotates {
		return 0
	}
	return n
}

func (g *generated) offset(from, to int) int { return (to - from + g.nodes) % g.nodes }

func (g *generated) Nodes() int { return g.nodes }

func (g *generated) Start(n int) Step {
	s := g.step(value{node: n, fuel: g.fuel}, 99)
	s.Blocked, s.Err = false, nil
	return s
}

func (g *generated) step(v value, input int) Step {
	role, number := g.role(v.node), v.number
	draw := func(n int, what string, i int) int { return g.draw(n, what, role, number, input, i) }
	if next := draw(g.states, "next", 0); draw(3, "stays", 0) > 0 && input != 99 && (g.cyclic || next > v.number) {
		v.number = next
	}
	s := Step{Blocked: g.bounded && draw(12, "blocked", 0) == 0, Err: g.fails("step", role, number, input)}
	send := func(to, key int) {
		s.Sent = append(s.Sent, Message{From: v.node, To: to, Key: strconv.Itoa(key), Action: "receives", Body: key})
	}
	if count := draw(4, "count", 0); count > 0 && count <= v.fuel {
		v.fuel -= count
		for i := range count {
			if to := (v.node + draw(g.nodes, "to", i/2)) % g.nodes; draw(8, "client", i) == 0 {
				send(Client, draw(2, "key", i))
			} else {
				send(to, draw(2, "key", i))
			}
		}
		if last := &s.Sent[count-1]; g.flushes && draw(2, "flushes", 0) == 0 {
			last.Key, last.Flushes = fmt.Sprint(last.Key, "!", v.fuel), true // The key identifies the step.
		}
	} else if input >= 10 && input < 99 && draw(5, "forwards", 0) == 0 { // This can go on forever.
		send((v.node+draw(g.nodes, "to", 0))%g.nodes, draw(2, "key", 0))
	}
	if input != 99 || !g.rotates && draw(2, "starts loudly", 0) == 0 {
		for i := 0; i < 2 && draw(4, "event", i) == 0; i++ {
			s.Events = append(s.Events, Event{Client: draw(2, "client", i), Name: strconv.Itoa(draw(2, "name", i)),
				Answer: strconv.Itoa(draw(2, "answer", i))})
		}
	}
	s.Local = v
	return s
}

func (g *generated) Receive(l Local, m *Message) (Step, bool) {
	v := l.(value)
	input := 10 + 2*g.offset(m.From, m.To) + m.Body.(int)
	return g.step(v, input), g.draw(6, "refuses", g.role(v.node), v.number, input) > 0
}

func (g *generated) Choices(n int, l Local) (list []Choice) {
	v := l.(value)
	for i, action := range []string{"a", "b", "crash"} {
		if g.draw(3, "enabled", g.role(n), v.number, i) == 0 {
			continue
		}
		c := Choice{Action: action, Crash: action == "crash", Step: g.step(v, i)}
		if g.unless && action == "b" {
			c.Unless = func(m *Message) bool { return m.Key == "1" }
		}
		list = append(list, c)
	}
	if g.private && !v.polished {
		v.polished = true
		list = append(list, Choice{Action: "polishes", Step: Step{Local: v}})
	}
	return list
}

func (g *generated) Renamings() int                           { return g.nodes - 1 }
func (g *generated) RenameNode(r, n int) int                  { return (n + r + 1) % g.nodes }
func (g *generated) RenameChoice(_ int, action string) string { return action }

func (g *generated) RenameMessage(r int, m *Message) Message {
	renamed := *m
	if renamed.From = g.RenameNode(r, m.From); m.To != Client {
		renamed.To = g.RenameNode(r, m.To)
	}
	return renamed
}

// numbers returns the values of some nodes, in a form that is invariant under the symmetry.
func (g *generated) numbers(locals ...Local) (list []int) {
	for _, l := range locals {
		list = append(list, l.(value).number+g.states*g.role(l.(value).node))
	}
	if g.rotates {
		slices.Sort(list)
	}
	return list
}

// invariants adds the methods of a Checker to a generated protocol.
type invariants struct{ g *generated }

type generatedView struct {
	g *generated
	value
	sent int // sent summarizes the messages sent.
}

func (c invariants) View(n int, l Local, sent []*Message) (View, error) {
	v := generatedView{g: c.g, value: l.(value)}
	for _, m := range sent {
		v.sent += 1 + m.Body.(int)
	}
	return v, c.g.fails("view", c.g.role(n), v.number, v.sent)
}

func (c invariants) CheckStep(n int, before, after Local, crash bool) error {
	if before.(value).polished != after.(value).polished {
		return nil
	}
	return c.g.fails("transition"+strconv.FormatBool(crash), c.g.role(n), before.(value).number, after.(value).number)
}

func (c invariants) CheckPair(x, y View) error {
	a, b := x.(generatedView), y.(generatedView)
	if c.g.draw(3, "checks", a.number, b.number) > 0 {
		return nil
	}
	return c.g.fails("pair of views", c.g.role(a.node), c.g.offset(a.node, b.node), a.number, b.number)
}

func (c invariants) Supports(x, y View) (bits uint64) {
	a, b := x.(generatedView), y.(generatedView)
	for _, bit := range []int{0, 63} {
		if c.g.rarity == 0 || c.g.draw(4, "supports", c.g.offset(a.node, b.node), b.number, bit) > 0 {
			bits |= 1 << bit
		}
	}
	return bits
}

func (invariants) Sometimes() map[string]bool { return nil }

func (v generatedView) Obligations() uint64 {
	if v.number == 0 {
		return 0
	}
	return [8]uint64{1, 1 << 63, 1 | 1<<63}[v.g.draw(8, "obliged", v.g.role(v.node), v.number)]
}
func (v generatedView) Name(int) string { return "majority" }
func (v generatedView) Waiting() bool {
	return v.g.draw(v.g.patience, "waits", v.g.role(v.node), v.number) == 0
}

// recording adds the method of a Recorder. It has three histories.
type recording struct{ g *generated }

func (r recording) Record(history string, events []Event) (string, error) {
	for _, e := range events {
		n := e.Client + 2*int(e.Name[0]-'0') + 4*int(e.Answer[0]-'0')
		if history != "" {
			if err := r.g.fails("history", len(history), n); err != nil {
				return "", err
			}
		}
		history = strings.Repeat("x", r.g.draw(3, "history", len(history), n))
	}
	return history, nil
}

// generateSystem returns a random protocol with a random valid combination of options.
func generateSystem(seed uint64) System {
	r := rand.New(rand.NewPCG(seed, 0))
	oneIn := func(n int) bool { return r.IntN(n) == 0 }
	g := &generated{seed: seed, nodes: []int{1, 2, 2, 2, 3, 3, 3, 4}[r.IntN(8)], cyclic: oneIn(2), bounded: oneIn(3),
		rarity: []int{0, 0, 15, 40, 100}[r.IntN(5)], patience: 2 + r.IntN(3)}
	g.states, g.fuel = 2+r.IntN(6/g.nodes+1), 1+r.IntN(max(1, 5-g.nodes))
	y := System{Name: fmt.Sprint("seed ", seed), Protocol: g, Crashes: max(0, r.IntN(5)-2), Unwatched: !oneIn(50)}
	switch r.IntN(4) {
	case 0:
		y.Once = true
	case 1:
		y.FIFO, y.Once = true, oneIn(2)
	default:
		g.unless, g.rotates, g.private = oneIn(3), oneIn(4), oneIn(5)
	}
	if g.rotates {
		y.Symmetry = g
	}
	if g.private {
		y.Alone = func(_ int, action string) bool { return action == "polishes" }
	}
	switch r.IntN(4) {
	case 0:
		y.Protocol, y.Live = checkerOnly{g, invariants{g}}, oneIn(2)
	case 1:
		y.Protocol = recorderOnly{g, recording{g}}
	case 2:
		y.Protocol, y.Live = checkerAndRecorder{g, invariants{g}, recording{g}}, oneIn(2)
	}
	if g.nodes > 1 && oneIn(3) {
		y.Pair = func(a, b Local) error {
			if a.(value).node >= b.(value).node {
				return errors.New("order: Pair gets the lower node first")
			}
			return g.fails("pair", g.numbers(a, b)...)
		}
	}
	conditions := func(name string, rarity int) map[string]func([]Local) bool {
		all := map[string]func([]Local) bool{}
		for i := range 1 + r.IntN(2) {
			name := fmt.Sprint(name, i)
			all[name] = func(locals []Local) bool { return g.draw(rarity, name, g.numbers(locals...)...) == 0 }
		}
		return all
	}
	if !g.private && oneIn(3) {
		y.Invariant = func(locals []Local) error { return g.fails("invariant", g.numbers(locals...)...) }
	}
	if !g.private && oneIn(3) {
		y.Sometimes = conditions("sometimes", 6)
	}
	if !g.private && !g.rotates && oneIn(3) {
		y.Eventually = conditions("eventually", 3)
	}
	if !g.private && !g.rotates && oneIn(5) {
		y.Recoverable = conditions("recoverable", 2)
	}
	if y.goals() > 0 && oneIn(2) {
		y.Exempt = conditions("exempt", 3)["exempt0"]
	}
	g.flushes = y.FIFO && oneIn(2)
	return y
}

type (
	checkerOnly struct {
		*generated
		invariants
	}
	recorderOnly struct {
		*generated
		recording
	}
	checkerAndRecorder struct {
		*generated
		invariants
		recording
	}
)
