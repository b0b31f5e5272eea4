package nodes

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/space"
	"multipaxos/internal/testutil/testenv"
)

var (
	protocols = flag.Int("protocols", 0, "number of generated protocols in the differential tests (default 1000)")
	firstSeed = flag.Uint64("seed", 1, "seed of the first generated protocol")
)

// protocolCount returns the number of protocols to generate.
func protocolCount() int {
	if !testenv.AtLeast(testenv.Release) {
		return cmp.Or(*protocols, 100)
	}
	return cmp.Or(*protocols, 1000)
}

// findings is what the reference search has learned about a model.
type findings struct {
	shortest  int  // shortest is the length of the shortest violating run found, or -1.
	depth     int  // All runs of up to depth steps were tried.
	exhausted bool // exhausted means that all runs were tried.
	numbers   map[string]bool
	taken     map[string]bool
	sometimes bool
	missed    bool // missed means that a run ended without the condition of Eventually.
}

// visit checks a trace, and returns the steps that continue it.
func (f *findings) visit(t *testing.T, tr trace) []move {
	if len(tr.violations()) > 0 {
		if f.shortest < 0 || tr.length < f.shortest {
			f.shortest = tr.length
		}
		return nil
	}
	f.numbers[fmt.Sprint(numbersOf(tr.nodes()))] = true
	f.sometimes = f.sometimes || tr.holds(tr.model.Sometimes)
	moves := tr.moves()
	for _, m := range moves {
		if text := fmt.Sprintf("N%d %s", m.node, m.order); m.may {
			left := len(slices.DeleteFunc(slices.Clone(tr.may), func(s string) bool { return s != text }))
			f.taken[fmt.Sprint(text, left)] = true
		} else if m.order != "" {
			f.taken[m.order] = true
		}
	}
	if !slices.ContainsFunc(moves, func(m move) bool { return !m.crash }) {
		f.missed = f.missed || !tr.goal
		require.True(t, tr.linearizable(), "the rules pass a history that is not linearizable: %+v", tr.events)
	}
	return moves
}

// searchNaively tries all short runs, and some longer ones.
func searchNaively(t *testing.T, first trace, seed uint64) *findings {
	const budget, walks, walkLength = 120, 4, 12
	f := &findings{shortest: -1, depth: -1, numbers: map[string]bool{}, taken: map[string]bool{}}
	layer := []trace{first}
	for tried := 0; len(layer) > 0 && tried+len(layer) <= budget; f.depth++ {
		var next []trace
		for _, tr := range layer {
			for _, m := range f.visit(t, tr) {
				next = append(next, tr.after(m, false))
			}
		}
		tried, layer = tried+len(layer), next
	}
	if f.exhausted = len(layer) == 0; f.exhausted {
		return f
	}
	r := rand.New(rand.NewPCG(seed, 1))
	for range walks {
		tr := layer[r.IntN(len(layer))]
		for moves := f.visit(t, tr); len(moves) > 0 && tr.length < walkLength; moves = f.visit(t, tr) {
			tr = tr.after(moves[r.IntN(len(moves))], false)
		}
		require.True(t, len(tr.violations()) > 0 || tr.linearizable(), "not linearizable: %+v", tr.events)
	}
	return f
}

// follow repeats the checker's steps in the reference. They must be possible, and only the last may
// violate a rule. A crash may come from May or from Crashes, so there can be several results.
func follow(t *testing.T, first trace, turns []turn) []trace {
	traces := []trace{first}
	for i, step := range turns {
		var next []trace
		for _, tr := range traces {
			require.Empty(t, tr.violations(), "the checker overlooks a violation before step %d", i+1)
			for _, m := range tr.moves() {
				if m.node == step.node && m.input == step.input {
					next = append(next, tr.after(m, false))
				}
			}
		}
		require.NotEmpty(t, next, "step %d is impossible: %+v", i+1, step)
		traces = next
	}
	return traces
}

// confirm checks that a counterexample is a run that violates the rule that it names.
func confirm(t *testing.T, first trace, out Outcome) (rule string) {
	var turns []turn
	for _, s := range out.Run.Steps {
		turns = append(turns, turn{node: s.Node, input: input{s.Order, s.From, s.Message}})
	}
	last := follow(t, first, turns)[0]
	if rule, _, _ = strings.Cut(out.Violation, ":"); rule == "progress" {
		require.False(t, last.goal)
	} else {
		require.Contains(t, last.violations(), rule)
	}
	return rule
}

// compareExplore checks an exhaustive search, and returns the kind of its verdict.
func compareExplore(t *testing.T, m Model, first trace, want *findings, seed uint64) string {
	visited := map[string]bool{}
	watches := m.Invariant != nil || seed%2 == 0 // A model without properties takes another path.
	if own := m.Invariant; watches {
		m.Invariant = func(nodes []Node) error {
			if visited[fmt.Sprint(numbersOf(nodes))] = true; own == nil {
				return nil
			}
			return own(nodes)
		}
	}
	p, err := m.plan()
	require.NoError(t, err)
	got, err := p.explore(t.Context(), io.Discard, space.Options{MaxStates: 200_000}, func(int) int { return 20 })
	require.Empty(t, got.Stopped)
	if got.Run != nil && !strings.HasPrefix(got.Violation, "progress") {
		require.NoError(t, err)
		steps := len(got.Run.Steps)
		require.True(t, want.shortest < 0 || steps <= want.shortest, "got %d steps, want %d", steps, want.shortest)
		require.False(t, got.Complete)
		return confirm(t, first, got)
	}
	require.Negative(t, want.shortest, "the search misses a violation: %v", err)
	for numbers := range want.numbers {
		require.True(t, !watches || visited[numbers], "the search misses the state %s", numbers)
	}
	if watches && want.exhausted && len(m.Before)+len(m.Always) == 0 { // The invariant also sees the setup.
		require.Equal(t, want.numbers, visited)
	}
	if len(m.Eventually) > 0 && (want.missed || want.exhausted) {
		require.Equal(t, want.missed, got.Run != nil)
	}
	if got.Run != nil {
		return confirm(t, first, got)
	}
	allTaken := len(want.taken) == len(m.May)+len(m.Always)+min(m.Crashes, 1)
	if err != nil {
		require.ErrorContains(t, err, "no run took")
		require.False(t, allTaken || got.Complete)
		return "order not taken"
	}
	require.True(t, allTaken || !want.exhausted)
	if len(m.Sometimes) > 0 && (want.sometimes || want.exhausted) {
		require.Equal(t, want.sometimes, got.OK())
	}
	if got.Violation != "" {
		require.Equal(t, []string{"s"}, got.Missing)
		return "sometimes"
	}
	require.True(t, got.OK())
	return "complete"
}

// compareRandom checks that random runs are possible, and end exactly at their first violation.
func compareRandom(t *testing.T, m Model, first trace, seed uint64) {
	m.Sometimes, m.Eventually = nil, nil
	p, err := m.plan()
	require.NoError(t, err)
	for run := range uint64(3) {
		x, err := p.start()
		require.NoError(t, err)
		x = x.runRandomly(t.Context(), 3*seed+run, 12)
		rules := follow(t, first, x.turns)[0].violations()
		if x.err == nil {
			require.Empty(t, rules)
			continue
		}
		require.Contains(t, rules, strings.Split(x.err.Error(), ":")[0])
		if run == 0 && seed%4 == 0 {
			out, err := m.Search(t.Context(), io.Discard, Search{Seed: 3 * seed, Runs: 1, Steps: 12})
			require.NoError(t, err)
			confirm(t, first, out)
			require.LessOrEqual(t, len(out.Run.Steps), len(x.turns))
		}
	}
}

// TestDifferentialAgainstNaiveSearch compares both searches with a naive one on generated
// protocols.
func TestDifferentialAgainstNaiveSearch(t *testing.T) {
	kinds, seed := map[string]int{}, *firstSeed
	defer func() {
		if t.Failed() {
			t.Logf("reproduce with: go test ./checker/nodes -run Differential -args -seed %d -protocols 1", seed)
		}
	}()
	for ; seed < *firstSeed+uint64(protocolCount()); seed++ {
		g, m := generateModel(seed)
		first, ok := newTrace(g, &m)
		if !ok {
			_, err := m.Explore(t.Context(), io.Discard, space.Options{})
			require.ErrorContains(t, err, "during the setup")
			kinds["invalid setup"]++
			continue
		}
		kinds[compareExplore(t, m, first, searchNaively(t, first, seed), seed)]++
		compareRandom(t, m, first, seed)
	}
	t.Log(kinds)
	if protocolCount() >= 1000 { // The generator must keep reaching every kind of verdict.
		for _, kind := range []string{"complete", "order not taken", "sometimes", "progress", "panic", "invariant",
			"election safety", "state machine safety", "log matching", "lost write", "stale read", "dirty read",
			"linearizability"} {
			require.Positive(t, kinds[kind], kind)
		}
	}
}
