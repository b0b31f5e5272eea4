package model

// The tests in the files text_*_test.go compare the TLA+ text with a copy in Go, on a sample of
// states. In each state, TLC must find exactly the copy's steps. After each corruption of that
// state, it must find exactly the copy's violated invariants.
//
// Traces cannot show that the text allows too much, and a correct protocol cannot show that an
// invariant demands too little. This comparison shows both, however the text is worded.

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/intern"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/testenv"
)

var sampleSeed = flag.Uint64("seed", 1, "the seed of the states on which the TLA+ text is compared with its copy")

func newRand() *rand.Rand { return rand.New(rand.NewPCG(*sampleSeed, 0)) }

// A moduleCopy is what Go says about a module. The fields of S are the module's variables.
type moduleCopy[S any] struct {
	module      string
	definitions string // TLA+ text that the constants refer to
	constants   string
	vars        string         // the name of the tuple of all variables
	initial     map[string][]S // the states of each initial predicate
	samples     []sample[S]

	// steps returns the successors of a state, for each of the actions. Those are TLA+ expressions.
	actions []string
	steps   func(S) map[string][]S

	// judge returns the properties that a step or its last state violates, and those that have no
	// value there, like a field of None.
	invariants, StepInvariants []string
	judge                      func(before, after S) (violated, undefined []string)

	// quota returns how many corruptions of one kind TLC judges by a property, for each verdict.
	// If it is nil, nothing is corrupted.
	quota func(property string) int
	// vary, if not nil, may return a second step to judge beside a corruption.
	vary func(after S, violated []string) (S, bool)
}

// A sample is a state of a random walk.
type sample[S any] struct {
	state    S
	jumps    []S      // larger corruptions, such as a return to an earlier state
	features []string // what distinguishes it from other states
}

// covering returns few of the samples, which together have all their features.
func covering[S any](r *rand.Rand, samples []sample[S]) []sample[S] {
	r.Shuffle(len(samples), reflect.Swapper(samples))
	count := map[string]int{}
	var chosen []sample[S]
	for _, s := range samples {
		if slices.ContainsFunc(s.features, func(f string) bool { return count[f] == 0 }) {
			s.features = sorted(s.features)
			chosen = append(chosen, s)
			for _, f := range s.features {
				count[f]++
			}
		}
	}
	return slices.DeleteFunc(chosen, func(s sample[S]) bool {
		if slices.ContainsFunc(s.features, func(f string) bool { return count[f] == 1 }) {
			return false
		}
		for _, f := range s.features {
			count[f]--
		}
		return true
	})
}

func sorted(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// A corruption is a step from a sample that need not be legal, with the copy's verdicts.
type corruption struct {
	except           string // the change, as the clauses of an EXCEPT
	judged, violated []string
}

// corruptions returns those of each sample. Go judges far more than TLC has time for. So for each
// place and kind of change, TLC gets a few that change the verdict of a property, and as many that
// do not. The former expose a weaker text, and the latter a stronger one. Few kinds affect some
// properties, so each sample also contributes one change of each verdict.
func (m moduleCopy[S]) corruptions() [][]corruption {
	c := corrupter{rand: newRand(), donors: map[reflect.Type][]reflect.Value{}}
	for _, s := range m.samples {
		c.collect(reflect.ValueOf(s.state))
	}
	type tally struct{ changed, kept, nextSample int }
	tallies, legal := map[string][]tally{}, map[string]int{}
	properties, all := slices.Concat(m.invariants, m.StepInvariants), make([][]corruption, len(m.samples))
	for i, s := range m.samples {
		add := func(after S, judged []string) []string {
			violated, undefined := m.judge(s.state, after)
			violated = without(violated, without(properties, judged))
			except := strings.Join(tlaExcept("!", reflect.ValueOf(s.state), reflect.ValueOf(after)), ", ")
			all[i] = append(all[i], corruption{except, without(judged, undefined), violated})
			return violated
		}
		violatedBefore, changedHere := add(s.state, properties), make([]bool, len(properties))
		consider := func(kind string, after S) {
			violated, undefined := m.judge(s.state, after)
			counts := intern.Memoize(&tallies, kind, func() []tally { return make([]tally, len(properties)) })
			var judged []string
			for p, name := range properties {
				n, changes := &counts[p], slices.Contains(violated, name) != slices.Contains(violatedBefore, name)
				isWanted := changes && (!changedHere[p] || n.nextSample <= i && n.changed < m.quota(name))
				switch {
				case isWanted && !slices.Contains(undefined, name):
					n.changed, n.nextSample, changedHere[p], judged = n.changed+1, i+1, true, append(judged, name)
				case !changes && n.kept < n.changed && !slices.Contains(undefined, name):
					n.kept, judged = n.kept+1, append(judged, name)
				}
			}
			if judged == nil {
				return
			}
			if violated = add(after, judged); m.vary != nil {
				if other, ok := m.vary(after, violated); ok {
					add(other, judged)
				}
			}
		}

		if after := s.state; m.quota != nil {
			c.corrupt(reflect.ValueOf(&after).Elem(), "", func(kind string) { consider(kind, after) })
			for _, jump := range slices.Backward(s.jumps) {
				consider(fmt.Sprint("jump ", i%8), jump)
			}
		}
		steps := m.steps(s.state)
		for _, action := range m.actions {
			if name := word.FindString(action); steps[action] != nil && legal[name] < 4 {
				legal[name]++
				add(pick(c.rand, steps[action]), m.StepInvariants)
			}
		}
	}
	return all
}

func without[L ~[]T, T comparable](list, others L) L {
	return slices.DeleteFunc(slices.Clone(list), func(x T) bool { return slices.Contains(others, x) })
}

// comparisonModule prints each finding as a tuple. No step is taken, so TLC visits only the
// samples.
const comparisonModule = `---- MODULE Comparison ----
EXTENDS $module, TLC
VARIABLE sample
$definitions
Samples == <<$samples>>
Corruptions(s) == CASE $corruptions
Say(tuple) == PrintT(ToString(tuple)) /\ FALSE
SetChanges(old, new) == (old \ new) \cup (new \ old)
NodeChanges(old, new) == {<<n, new[n]>> : n \in {n \in DOMAIN new : old[n] # new[n]}}
SayStep(action) == $vars' # $vars /\ Say(<<"step", sample, action, <<$changes>> >>)
Satisfies(name) == CASE $properties
ComparisonInit ==
    \/ sample \in DOMAIN Samples /\ \E s \in {Samples[sample]} : $load
$initial
ComparisonNext ==
    \/ \E all \in {Corruptions(Samples[sample])} : \E i \in DOMAIN all : \E s \in {all[i][1]} :
        $loadNext /\ Say(<<"violated", sample, i, {name \in all[i][2] : ~Satisfies(name)}>>)
$actions
====
`

// text fills in comparisonModule.
func (m moduleCopy[S]) text(corruptions [][]corruption) string {
	parts := map[string][]string{"module": {m.module}, "vars": {m.vars}, "definitions": {m.definitions}}
	add := func(part, format string, args ...any) {
		parts[part] = append(parts[part], fmt.Sprintf(format, args...))
	}
	var record []string
	for _, f := range RecordFields(reflect.TypeFor[S]()) {
		record = append(record, f.Name+" |-> "+f.Name)
		add("load", "%s = s.%[1]s", f.Name)
		add("loadNext", "%s' = s.%[1]s", f.Name)
		switch genericName(reflect.TypeFor[S]().FieldByIndex(f.Index).Type) {
		case "set":
			add("changes", "SetChanges(%s, %[1]s')", f.Name)
		case "perNode":
			add("changes", "NodeChanges(%s, %[1]s')", f.Name)
		default:
			add("changes", `{%s'} \ {%[1]s}`, f.Name)
		}
	}
	for i, predicate := range slices.Sorted(maps.Keys(m.initial)) {
		add("initial", `    \/ %s /\ Say(<<"initial", %d, 0, [%s]>>)`, predicate, i, strings.Join(record, ", "))
	}
	for i, action := range m.actions {
		add("actions", `    \/ %s /\ SayStep(%d)`, action, i)
	}
	for _, name := range m.invariants {
		add("properties", "name = %q -> %[1]s'", name)
	}
	for _, name := range m.StepInvariants {
		add("properties", "name = %q -> %[1]s!1", name) // If P is [][A]_v, then P!1 is [A]_v.
	}

	// TLC parses slowly, so each record is written once.
	var names map[string]string
	define := func(value string) string {
		return intern.Memoize(&names, value, func() string {
			add("definitions", "V%d == %s", len(names), value)
			return fmt.Sprint("V", len(names))
		})
	}
	for i, s := range m.samples {
		add("samples", "%s", replaceRecords(tla(s.state), define))
		var pairs []string
		for _, c := range corruptions[i] {
			after := "s"
			if c.except != "" {
				after = "[s EXCEPT " + replaceRecords(c.except, define) + "]"
			}
			pairs = append(pairs, fmt.Sprintf("<<%s, %s>>", after, define(tla(set[string](c.judged)))))
		}
		add("corruptions", "sample = %d -> <<%s>>", i+1, strings.Join(pairs, ",\n  "))
	}
	separators := map[string]string{"load": ` /\ `, "loadNext": ` /\ `, "changes": ", ", "samples": ",\n  ",
		"properties": "\n  [] ", "corruptions": "\n  [] ", "definitions": "\n", "initial": "\n", "actions": "\n"}
	return os.Expand(comparisonModule, func(part string) string { return strings.Join(parts[part], separators[part]) })
}

// evaluate runs TLC on the specification in dir. It returns the last item of each printed tuple,
// under the first three.
func (m moduleCopy[S]) evaluate(t *testing.T, dir string, corruptions [][]corruption) map[string][]string {
	library, err := filepath.Abs(dir)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "Comparison")
	config := "INIT ComparisonInit\nNEXT ComparisonNext\nCONSTANTS\n" + m.constants + "\n"
	require.NoError(t, os.WriteFile(path+".cfg", []byte(config), 0o644))
	require.NoError(t, os.WriteFile(path+".tla", []byte(m.text(corruptions)), 0o644))

	found := map[string][]string{}
	r, err := tlc.Run(t.Context(), tlc.Model{Module: path + ".tla", Config: path + ".cfg", Workers: 1, Short: true,
		Defines: []string{"TLA-Library=" + library}, Output: func(line string) {
			tuple, _ := strconv.Unquote(line)
			if items := strings.SplitN(strings.TrimSuffix(tuple, ">>"), ", ", 4); len(items) == 4 {
				key := strings.Trim(items[0], `<"`) + " " + items[1] + " " + items[2]
				found[key] = append(found[key], items[3])
			}
		}})
	require.NoError(t, err, "TLC cannot evaluate the text where its copy in Go has a value")
	require.Equal(t, tlc.Passed, r.Verdict)
	require.EqualValues(t, len(m.samples), r.Distinct)
	t.Logf("%d states, %d corruptions; TLC took %v", len(m.samples), len(slices.Concat(corruptions...)), r.CPU)
	return found
}

// textFindings is the result of comparing a copy with the text. The keys are names of operators.
type textFindings struct {
	differences map[string]string // the first of each operator
	seen        map[string]bool   // the actions that had a step, and the properties that were violated
}

// compare compares m with the specification in dir.
func (m moduleCopy[S]) compare(t *testing.T, dir string) textFindings {
	corruptions := m.corruptions()
	found := m.evaluate(t, dir, corruptions)
	result := textFindings{map[string]string{}, map[string]bool{}}
	report := func(operator, format string, args ...any) {
		intern.Memoize(&result.differences, word.FindString(operator), func() string {
			return operator + " " + fmt.Sprintf(format, args...)
		})
	}
	var parsed map[string]string
	canonical := func(text string) string {
		return intern.Memoize(&parsed, text, func() string {
			v, err := tlavalue.Parse(text)
			require.NoError(t, err)
			return v.Canonical()
		})
	}
	differ := func(got, want []string, show func(string) string) (lines string) {
		got, want = mapSlice(got, canonical), mapSlice(want, canonical)
		if extra := without(got, want); len(extra) > 0 {
			lines += "\n  only in TLA+: " + show(extra[0])
		}
		if missing := without(want, got); len(missing) > 0 {
			lines += "\n  only in Go: " + show(missing[0])
		}
		return lines
	}

	for i, predicate := range slices.Sorted(maps.Keys(m.initial)) {
		want := tlaItems(reflect.ValueOf(m.initial[predicate]))
		if d := differ(found[fmt.Sprint("initial ", i, 0)], want, canonical); d != "" {
			report(predicate, "has a state%s", d)
		}
	}
	for i, s := range m.samples {
		steps, stutter, state := m.steps(s.state), tlaChanges(s.state, s.state), tla(s.state)
		for j, action := range m.actions {
			var want []string
			for _, next := range steps[action] {
				if changes := tlaChanges(s.state, next); changes != stutter {
					want, result.seen[word.FindString(action)] = append(want, changes), true
				}
			}
			if d := differ(found[fmt.Sprint("step ", i+1, j)], want, showChanges[S]); d != "" {
				report(action, "has a step%s\nfrom the state %s", d, state)
			}
		}
		for j, c := range corruptions[i] {
			verdicts := found[fmt.Sprint("violated ", i+1, j+1)]
			require.Len(t, verdicts, 1)
			for _, name := range c.judged {
				holds := !slices.Contains(c.violated, name)
				result.seen[name] = result.seen[name] || !holds
				if holds == strings.Contains(verdicts[0], tla(name)) {
					report(name, "is %t in TLA+, but %t in Go, after the change [%s]\nof the state %s",
						!holds, holds, c.except, state)
				}
			}
		}
	}
	return result
}

// requireEqualText requires that the specification equals the copies, which differ in their
// constants. Together they must take each action, and violate each property.
func requireEqualText[S any](t *testing.T, copies ...moduleCopy[S]) {
	unseen := slices.Concat(copies[0].actions, copies[0].invariants, copies[0].StepInvariants)
	for _, m := range copies {
		result := m.compare(t, spec)
		if names := slices.Sorted(maps.Keys(result.differences)); len(names) > 0 {
			first := append(without(names, []string{"Next"}), "Next")[0] // An action says more.
			t.Fatalf("%s.tla differs from its copy in Go in %s\n%s\nwith the constants %s\n"+
				"to repeat: go test ./checker/model -run '^%s$' -seed %d",
				m.module, strings.Join(names, ", "), result.differences[first], m.constants, t.Name(), *sampleSeed)
		}
		unseen = slices.DeleteFunc(unseen, func(name string) bool { return result.seen[word.FindString(name)] })
	}
	require.Empty(t, unseen, "no sample takes these actions, or violates these properties: extend the walks")
}

// A change of the samples must not blunt the comparison. To save starts of TLC, each mutant edits
// several operators. Exactly those in its header must differ, so its other edits are equivalent.
func TestMutantsOfTextDiffer(t *testing.T) {
	testenv.Need(t, testenv.Release)
	testenv.NeedTLC(t)
	mutants, err := mutant.Load(os.DirFS("."), "testdata/text-mutants")
	require.NoError(t, err)
	for _, m := range mutants {
		t.Run(m.ID, func(t *testing.T) {
			edited, err := m.Apply(testenv.Root())
			require.NoError(t, err)
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS(spec)))
			for path, text := range edited {
				require.NoError(t, os.WriteFile(filepath.Join(dir, filepath.Base(path)), []byte(text), 0o644))
			}

			differences := map[string]string{}
			switch {
			case edited["spec/Paxos.tla"] != "":
				differences = paxosCopy().compare(t, dir).differences
			case edited["spec/Log.tla"] != "":
				differences = logCopy().compare(t, dir).differences
			default:
				for _, c := range multiPaxosCopies() {
					maps.Copy(differences, c.compare(t, dir).differences)
				}
			}
			require.Equal(t, sorted(strings.Fields(m.Header["killed-by"])), slices.Sorted(maps.Keys(differences)))
		})
	}
}
