package space

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

var (
	protocols = flag.Int("protocols", 0, "number of generated protocols in the differential test (default 600)")
	firstSeed = flag.Uint64("seed", 1, "seed of the first generated protocol")
)

// A world is a global state of the reference search, spelled out in full. The reference follows the
// documentation of System directly: it interns nothing, caches nothing and reduces nothing, and
// skips a state only if it has seen exactly the same one.
type world struct {
	locals  []Local
	sent    [][]Message // sent holds the set of messages that each node has ever sent.
	flying  []Message   // flying holds the messages in flight, oldest first, with Once or FIFO.
	crashes int
	history string
}

// An edge is a step of the reference search.
type edge struct {
	label string
	to    world
	crash bool
	err   error
}

type reference struct {
	System
	checker  Checker
	recorder Recorder
}

func newReference(y System) *reference {
	r := &reference{System: y}
	r.checker, _ = y.Protocol.(Checker)
	r.recorder, _ = y.Protocol.(Recorder)
	return r
}

func (r *reference) consumes() bool { return r.Once || r.FIFO }

func messageKey(m Message) string {
	return strconv.Itoa(m.From) + ">" + strconv.Itoa(m.To) + ":" + m.Key
}

func (r *reference) key(w world) string {
	parts := []string{strconv.Itoa(w.crashes), w.history}
	for n, l := range w.locals {
		parts = append(parts, "|", l.Key())
		if !r.consumes() || r.checker != nil {
			start := len(parts)
			for _, m := range w.sent[n] {
				parts = append(parts, messageKey(m))
			}
			slices.Sort(parts[start:])
		}
	}
	flying := slices.Clone(w.flying)
	slices.SortStableFunc(flying, func(a, b Message) int {
		if r.FIFO {
			return cmp.Or(a.From-b.From, a.To-b.To)
		}
		return cmp.Or(a.From-b.From, a.To-b.To, cmp.Compare(a.Key, b.Key))
	})
	parts = append(parts, "|")
	for _, m := range flying {
		parts = append(parts, messageKey(m))
	}
	return strings.Join(parts, " ")
}

// apply returns w after a step of node n.
func (r *reference) apply(w world, n int, s Step) (_ world, err error) {
	w.locals, w.sent, w.flying = slices.Clone(w.locals), slices.Clone(w.sent), slices.Clone(w.flying)
	w.locals[n] = s.Local
	for _, m := range s.Sent {
		if !slices.Contains(w.sent[n], m) {
			w.sent[n] = append(slices.Clip(w.sent[n]), m)
		}
		if r.consumes() && m.To != Client {
			w.flying = append(w.flying, m)
		}
	}
	if r.recorder != nil && len(s.Events) > 0 {
		w.history, err = r.recorder.Record(w.history, s.Events)
	}
	return w, err
}

func (r *reference) initial() (w world, err error) {
	w = world{locals: make([]Local, r.Protocol.Nodes()), sent: make([][]Message, r.Protocol.Nodes())}
	for n := 0; n < len(w.locals) && err == nil; n++ {
		w, err = r.apply(w, n, r.Protocol.Start(n))
	}
	return w, err
}

// edges returns the steps from w, and whether the model's bounds block one that is not a crash.
func (r *reference) edges(w world) (list []edge, blocked bool) {
	add := func(from world, n int, label string, s Step, crash, consumed bool) {
		e := edge{label: strconv.Itoa(n) + " " + label, crash: crash, err: s.Err}
		if blocked = blocked || s.Blocked && !crash; s.Blocked && s.Err == nil {
			return
		}
		if e.err == nil && r.checker != nil {
			e.err = r.checker.CheckStep(n, w.locals[n], s.Local, crash)
		}
		if e.err != nil {
			list = append(list, e)
			return
		}
		ignored := s.Local.Key() == w.locals[n].Key() && len(s.Sent) == 0 && len(s.Events) == 0
		if consumed && ignored && !r.FIFO && len(r.Eventually)+len(r.Recoverable) == 0 {
			return
		}
		if e.to, e.err = r.apply(from, n, s); crash {
			e.to.crashes++
		}
		list = append(list, e)
	}
	deliver := func(from world, m Message) {
		if s, ok := r.Protocol.Receive(w.locals[m.To], &m); ok {
			add(from, m.To, messageKey(m), s, false, r.consumes())
		}
	}
	for i, m := range w.flying {
		sameLink := func(o Message) bool { return o.From == m.From && o.To == m.To }
		if !r.FIFO || m.Flushes || !slices.ContainsFunc(w.flying[:i], sameLink) {
			without, earlier := w, w.flying[:i]
			if m.Flushes {
				earlier = slices.DeleteFunc(slices.Clone(earlier), sameLink)
			}
			without.flying = slices.Concat(earlier, w.flying[i+1:])
			deliver(without, m)
		}
	}
	for n, l := range w.locals {
		for _, m := range w.sent[n] {
			if !r.consumes() && m.To != Client {
				deliver(w, m)
			}
		}
		for _, c := range r.Protocol.Choices(n, l) {
			disabled := c.Unless != nil && slices.ContainsFunc(w.sent[n], func(m Message) bool { return c.Unless(&m) })
			if !disabled && (!c.Crash || w.crashes < r.Crashes) {
				add(w, n, c.Action, c.Step, c.Crash, false)
			}
		}
	}
	return list, blocked
}

// check returns the names of the invariants that w violates, and which nodes wait.
func (r *reference) check(w world) (violated []string, waiting []bool) {
	note := func(err error) {
		if err != nil {
			violated = append(violated, propertyName(err))
		}
	}
	if r.Invariant != nil {
		note(r.Invariant(w.locals))
	}
	var views []View
	for n, l := range w.locals {
		for _, other := range w.locals[n+1:] {
			if r.Pair != nil {
				note(r.Pair(l, other))
			}
		}
		if r.checker != nil {
			var sent []*Message
			for _, m := range w.sent[n] {
				sent = append(sent, &m)
			}
			view, err := r.checker.View(n, l, sent)
			note(err)
			views, waiting = append(views, view), append(waiting, view.Waiting())
		}
	}
	for _, a := range views {
		for _, b := range views {
			note(r.checker.CheckPair(a, b))
		}
		for bit, obligations := 0, a.Obligations(); bit < 64; bit++ {
			if obligations>>bit&1 == 0 {
				continue
			}
			support := 0
			for _, b := range views {
				support += int(r.checker.Supports(a, b) >> bit & 1)
			}
			if 2*support <= len(views) {
				violated = append(violated, "majority")
			}
		}
	}
	return violated, waiting
}

// A vertex is a state that the reference search has visited.
type vertex struct {
	world
	depth   int
	next    []*vertex // next holds the successors without a crash.
	all     []*vertex
	waiting []bool
	blocked bool
}

// A verdict is the result of the reference search.
type verdict struct {
	vertices map[string]*vertex
	order    []*vertex
	unsafe   int // unsafe is the length of a shortest run that violates safety, or -1.
}

// search visits all states up to the first safety violation. It gives up above the limit.
func (r *reference) search(first world, limit int) (v verdict, ok bool) {
	v = verdict{vertices: map[string]*vertex{}, order: []*vertex{{world: first}}, unsafe: -1}
	v.vertices[r.key(first)] = v.order[0]
	found := func(length int) {
		if v.unsafe < 0 || length < v.unsafe {
			v.unsafe = length
		}
	}
	for i := 0; i < len(v.order) && (v.unsafe < 0 || v.order[i].depth < v.unsafe); i++ {
		if len(v.order) > limit {
			return v, false
		}
		from := v.order[i]
		violated, waiting := r.check(from.world)
		edges, blocked := r.edges(from.world)
		from.waiting, from.blocked = waiting, blocked
		if len(violated) > 0 {
			found(from.depth)
		}
		for _, e := range edges {
			if e.err != nil {
				found(from.depth + 1)
				continue
			}
			key := r.key(e.to)
			if v.vertices[key] == nil {
				v.vertices[key] = &vertex{world: e.to, depth: from.depth + 1}
				v.order = append(v.order, v.vertices[key])
			}
			if from.all = append(from.all, v.vertices[key]); !e.crash {
				from.next = append(from.next, v.vertices[key])
			}
		}
	}
	return v, true
}

// hopeless reports whether no run from v without a crash reaches the goal or the model's bounds.
func hopeless(v *vertex, goal func(*vertex) bool) bool {
	seen := map[*vertex]bool{v: true}
	for queue := []*vertex{v}; len(queue) > 0; queue = queue[1:] {
		if goal(queue[0]) || queue[0].blocked {
			return false
		}
		for _, next := range queue[0].next {
			if !seen[next] {
				seen[next], queue = true, append(queue, next)
			}
		}
	}
	return true
}

// stuck reports whether v violates Live.
func (r *reference) stuck(v *vertex) bool {
	if !r.Live {
		return false
	}
	if r.Symmetry != nil {
		return hopeless(v, func(v *vertex) bool { return !slices.Contains(v.waiting, true) })
	}
	for n := range v.locals {
		if hopeless(v, func(v *vertex) bool { return !v.waiting[n] }) {
			return true
		}
	}
	return false
}

// goals returns the conditions of Eventually and Recoverable, whose names differ.
func (r *reference) goals() map[string]func([]Local) bool {
	all := map[string]func([]Local) bool{}
	maps.Copy(all, r.Eventually)
	maps.Copy(all, r.Recoverable)
	return all
}

// excuses reports whether a run through w cannot violate the named goal.
func (r *reference) excuses(name string, w world) bool {
	return r.Exempt != nil && r.Exempt(w.locals) || r.Eventually[name] != nil && r.Eventually[name](w.locals)
}

// shortestMiss returns the length of a shortest run that violates a goal, or -1.
func (r *reference) shortestMiss(first *vertex) int {
	shortest := -1
	for name, holds := range r.goals() {
		goal := func(v *vertex) bool { return holds(v.locals) }
		depth := map[*vertex]int{first: 0}
		for queue := []*vertex{first}; len(queue) > 0; queue = queue[1:] {
			v := queue[0]
			if r.excuses(name, v.world) {
				continue
			}
			if hopeless(v, goal) && (shortest < 0 || depth[v] < shortest) {
				shortest = depth[v]
			}
			for _, next := range v.all {
				if _, seen := depth[next]; !seen {
					depth[next], queue = depth[v]+1, append(queue, next)
				}
			}
		}
	}
	return shortest
}

// replay follows a counterexample, and returns the states on its way and the error of its last
// step.
func (r *reference) replay(t *testing.T, w world, path []Taken) (states []world, err error) {
	for i, s := range path {
		states = append(states, w)
		label := fmt.Sprint(s.Node, " ", s.Action)
		if s.Message != nil {
			label = fmt.Sprint(s.Node, " ", messageKey(*s.Message))
		}
		edges, _ := r.edges(w)
		at := slices.IndexFunc(edges, func(e edge) bool { return e.label == label })
		require.GreaterOrEqual(t, at, 0, "step %d is impossible: %s", i+1, label)
		if w, err = edges[at].to, edges[at].err; err != nil {
			require.Equal(t, len(path)-1, i, "a step before the last one fails")
			return states, err
		}
		require.Equal(t, w.locals[s.Node], s.Local)
	}
	return append(states, w), nil
}

// exploreWithRandomOptions explores with options that must not change the result.
func exploreWithRandomOptions(t *testing.T, y System, seed uint64, dir string) (Visited, error) {
	r := rand.New(rand.NewPCG(seed, 1))
	o := Options{Seed: seed, Workers: max(1, r.IntN(6)-2), Chunk: []int{0, 1, 7}[r.IntN(3)], Quiet: true}
	if r.IntN(40) == 0 {
		o.Frontier = 3
	}
	if r.IntN(15) == 0 {
		o.Checkpoint, o.MaxStates = filepath.Join(dir, fmt.Sprint(seed)), 1+r.IntN(20)
		v, err := y.Visit(t.Context(), io.Discard, o)
		if err != nil || v.Stopped == "" {
			return v, err
		}
		// A violation at the limit leaves no checkpoint, and a shorter one may exist.
		o.MaxStates, o.Resume = 0, v.Violation == ""
	}
	return y.Visit(t.Context(), io.Discard, o)
}

// compareWithReference checks one generated system, and returns the kind of its verdict.
func compareWithReference(t *testing.T, seed uint64, dir string) string {
	const maxStates = 200
	y := generateSystem(seed)
	r := newReference(y)
	first, err := r.initial()
	if err != nil {
		_, got := y.Explore(t.Context(), io.Discard, Options{})
		require.EqualError(t, got, err.Error())
		return "invalid start"
	}
	want, ok := r.search(first, maxStates)
	if !ok {
		return "too large"
	}
	got, err := exploreWithRandomOptions(t, y, seed, dir)
	require.NoError(t, err)
	require.Equal(t, got.Violation == "", got.Complete)
	states, stepErr := r.replay(t, first, got.Taken)
	last := states[len(states)-1]

	switch kind, _, _ := strings.Cut(got.Violation, ":"); {
	case got.Violation == errDeadlock.Error():
		edges, blocked := r.edges(last)
		_, waiting := r.check(last)
		require.True(t, y.Live && !blocked && slices.Contains(waiting, true))
		for _, e := range edges {
			require.Equal(t, r.key(last), r.key(e.to), "a step leaves the deadlock")
		}
		require.True(t, want.unsafe < 0 || y.Alone != nil || len(got.Taken) <= want.unsafe)
		return "deadlock"
	case want.unsafe >= 0:
		require.NotEmpty(t, got.Violation)
		if y.Alone == nil { // The reduction puts private steps first.
			require.Len(t, got.Taken, want.unsafe)
		}
		if stepErr != nil {
			require.Contains(t, got.Violation, stepErr.Error())
			return propertyName(stepErr)
		}
		violated, _ := r.check(last)
		require.Contains(t, violated, kind)
		return kind
	}

	if y.Symmetry == nil && y.Alone == nil {
		require.Equal(t, len(want.order), got.States)
		require.Equal(t, want.order[len(want.order)-1].depth, got.Depth)
	} else if y.Alone == nil && got.Exact {
		require.Equal(t, len(want.order), got.StandsFor())
	}
	shortest := r.shortestMiss(want.order[0])
	if at := slices.IndexFunc(want.order, r.stuck); at >= 0 && (shortest < 0 || want.order[at].depth < shortest) {
		shortest = want.order[at].depth
	}
	if shortest >= 0 {
		require.NotEmpty(t, got.Violation)
		require.True(t, y.Alone != nil || len(got.Taken) == shortest, "got %d steps, want %d", len(got.Taken), shortest)
		if got.Violation == errLivelock.Error() {
			require.True(t, r.stuck(want.vertices[r.key(last)]))
			return "livelock"
		}
		_, name, _ := strings.Cut(got.Violation, `"`)
		name, _, _ = strings.Cut(name, `"`)
		goal := func(w world) bool { return r.goals()[name](w.locals) }
		require.False(t, slices.ContainsFunc(states, func(w world) bool { return r.excuses(name, w) }))
		require.True(t, hopeless(want.vertices[r.key(last)], func(v *vertex) bool { return goal(v.world) }))
		return "progress"
	}
	require.Empty(t, got.Violation)
	var missing []string
	for _, name := range slices.Sorted(maps.Keys(y.Sometimes)) {
		if !slices.ContainsFunc(want.order, func(v *vertex) bool { return y.Sometimes[name](v.locals) }) {
			missing = append(missing, name)
		}
	}
	require.Equal(t, missing, got.Missing)
	require.Equal(t, missing == nil, got.OK())
	if missing != nil {
		return "missing"
	}
	return "complete"
}

// TestDifferentialAgainstReferenceSearch compares the explorer with the reference search on
// generated protocols: the verdict, the number of states, and that a counterexample is a possible
// and shortest run.
func TestDifferentialAgainstReferenceSearch(t *testing.T) {
	kinds, dir := map[string]int{}, t.TempDir()
	seed, count := *firstSeed, cmp.Or(*protocols, 600)
	if !testenv.AtLeast(testenv.Release) {
		count = cmp.Or(*protocols, 150)
	}
	defer func() {
		if t.Failed() {
			t.Logf("reproduce with: go test ./checker/space -run Differential -args -seed %d -protocols 1", seed)
		}
	}()
	for compared := 0; compared < count; seed++ {
		kind := compareWithReference(t, seed, dir)
		if kinds[kind]++; kind != "too large" {
			compared++
		}
	}
	t.Log(kinds)
	if count >= 600 { // The generator must keep reaching every kind of verdict.
		for _, kind := range []string{"complete", "missing", "deadlock", "livelock", "progress", "step", "history",
			"transitionfalse", "transitiontrue", "view", "pair", "pair of views", "majority", "invariant"} {
			require.Positive(t, kinds[kind], kind)
		}
	}
}
