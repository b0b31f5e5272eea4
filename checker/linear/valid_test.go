package linear

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/slotless"
)

// validByBruteForce tries every order of the operations up to a response. It returns the responses
// that this operation can have, and the states before it.
func validByBruteForce(h *History, end int64) (outputs, states []string) {
	operations := slices.DeleteFunc(h.Operations(), func(o Operation) bool { return o.Call > end })
	placed := make([]bool, len(operations))
	var try func(s, before semantics.State, response string)
	try = func(s, before semantics.State, response string) {
		deadline := int64(Infinity) // the first response of an operation that is not placed
		for i, o := range operations {
			if !placed[i] {
				deadline = min(deadline, o.Return)
			}
		}
		if deadline > end {
			outputs, states = append(outputs, response), append(states, slotless.FormatState(before))
			return
		}
		for i, o := range operations {
			if placed[i] || o.Call > deadline {
				continue
			}
			next := s.Clone()
			output := next.Apply(o.Input)
			placed[i] = true
			if o.Return == end {
				try(next, s, output)
			} else if o.Return > end || output == o.Output {
				try(next, before, response)
			}
			placed[i] = false
		}
	}
	try(h.initial(), nil, "")
	slices.Sort(outputs)
	slices.Sort(states)
	return slices.Compact(outputs), slices.Compact(states)
}

// withResults has the operations that return more than "ok", and counters that only rise.
var withResults = map[string]sample{
	"register": {"0", []string{"read", "write U returning old", "cas V V returning success", "write V"}},
	"counter":  {"0", []string{"read", "read", "add N", "add N returning new"}},
	"store":    {"nil", []string{"read K", "get K", "write K U", "write K U returning version U"}},
	"transactions": {"nil", []string{"[r K] [w K U]", "[w K U] [w K U]", "[r K] [r K]", "[append K U]",
		"[cas K V U]"}},
	"set": {"[]", []string{"read", "insert U", "insert U"}},
}

func TestExpectedListsExactlyTheValidResponses(t *testing.T) {
	for group, of := range []map[string]sample{samples, unique, withResults, {"bank": {}, "kv": {}}} {
		for _, name := range slices.Sorted(maps.Keys(of)) {
			t.Run(fmt.Sprint(name, group), func(t *testing.T) {
				t.Parallel()
				random := rand.New(rand.NewPCG(13, uint64(len(name))))
				count := tally{}
				for range shortened(*generated) {
					if h := overlappingHistory(random, name, of[name]); h != nil {
						count.requireExactList(t, h)
					}
				}
				require.Positive(t, count["an unanswered write"])
				if name != "mutex" && name != "unordered-queue" { // They only say ok or fail.
					require.Positive(t, count["several responses"])
				}
			})
		}
	}
}

// overlappingHistory returns a short history of several clients, in which one operation has the
// response of another, and one may have lost its response.
func overlappingHistory(random *rand.Rand, machine string, s sample) *History {
	calls, clients, keys := 4+random.IntN(4), 2+random.IntN(3), 1+random.IntN(3)
	h := responsesOnly(generateSample(random, machine, s, calls, clients, keys))
	lose := mutations[slices.IndexFunc(mutations, func(m mutation) bool { return m.name == "lost answer" })]
	if random.IntN(2) == 0 {
		lose.apply(random, h)
	}
	wrong, other := pick(random, h, Return), pick(random, h, Return)
	if wrong < 0 || Validate(h) != nil {
		return nil
	}
	h.Events[wrong].Output = h.Events[other].Output
	return h
}

func (c tally) requireExactList(t *testing.T, h *History) {
	report := check(t, h, Options{})
	bad := report.Counterexample
	if report.Verdict != Violation || bad.Responses == nil && !strings.HasPrefix(bad.Want, "another response") {
		return // It passes, or breaks a rule.
	}
	outputs, states := validByBruteForce(h, bad.Event)
	require.False(t, bad.IsPartial, "%v\n%s", report, dump(h))
	require.ElementsMatch(t, outputs, bad.Responses, "%v\n%s", report, dump(h))
	if bad.states != nil && machineNamed(h.Machine).Keys == nil {
		require.Equal(t, states, bad.states, "%v\n%s", report, dump(h))
	}

	if len(outputs) > 1 {
		c["several responses"]++
	}
	if slices.ContainsFunc(h.Operations(), func(o Operation) bool {
		return o.Pending() && o.Call < bad.Event && !o.readOnly(h.Machine)
	}) {
		c["an unanswered write"]++
	}
}

// No search could try the orders of 60 open operations.
func TestExpectedIsExactForAWideRegister(t *testing.T) {
	r := NewRecorder(Header{Machine: "register", Initial: "0"})
	writer, reader := r.Client(""), r.Client("")
	for _, input := range []string{"write 1", "write 999"} {
		writer.Call(input)
		writer.Return("ok")
	}
	want := []string{"999"} // It comes first, although it sorts last.
	for i := 100; i < 130; i++ {
		r.Client("").Call("read")
		r.Client("").Call(fmt.Sprint("write ", i))
		want = append(want, strconv.Itoa(i))
	}
	reader.Call("read")
	reader.Return("1")

	bad := check(t, r.History(), Options{}).Counterexample
	assert.Equal(t, want, bad.Responses)
	assert.Equal(t, "999, 100, 101, 102, 103 or one of 26 others", bad.Want)
}

// The search for the invalid response begins shortly before it, and knows nothing of the write.
func TestUnansweredWriteMayHaveTakenEffectLongAgo(t *testing.T) {
	r := NewRecorder(Header{Machine: "transactions", Initial: "nil"})
	client := r.Client("")
	do := func(input, output string) {
		client.Call(input)
		client.Return(output)
	}
	do("[w x 1] [w y 0]", "ok")
	r.Client("").Call("[w x 9] [w y 9]")
	for range 2 * slotless.ContextSize {
		do("[w y 2]", "ok")
	}
	do("[r x] [r y]", "nil 2")
	assert.Equal(t, "1 2 or 9 2 or 9 9", check(t, r.History(), Options{}).Counterexample.Want)
}

// A read may show any subset of 40 unanswered insertions.
func TestReportSaysThatALimitCutsTheList(t *testing.T) {
	for _, first := range [][]string{{"insert 1"}, {"insert 1", "insert 1"}} { // inferred, and searched
		r := NewRecorder(Header{Machine: "set", Initial: "[]"})
		client := r.Client("")
		for _, input := range first {
			client.Call(input)
			client.Return("ok")
		}
		for i := 10; i < 50; i++ {
			r.Client("").Call(fmt.Sprint("insert ", i))
		}
		client.Call("read")
		client.Return("[]")

		const note = " (the search for other valid responses gave up)"
		report := check(t, r.History(), Options{})
		assert.True(t, report.Counterexample.IsPartial)
		assert.Equal(t, "[1]", report.Counterexample.Responses[0])
		assert.Contains(t, report.String(), note+"\n")
		page, _ := drawnOperations(t, r.History(), report)
		assert.True(t, strings.Contains(page, note+"."))
	}
}

// Two long lists would be cut before the elements in which they differ.
func TestEachExpectedSetIsShownAsADifference(t *testing.T) {
	r := NewRecorder(Header{Machine: "set", Initial: "[]"})
	client, elements := r.Client(""), []string{}
	for i := 10; i < 50; i++ {
		client.Call(fmt.Sprint("insert ", i))
		client.Return("ok")
		elements = append(elements, strconv.Itoa(i))
	}
	r.Client("").Call("insert 99")
	client.Call("read")
	client.Return(optext.List(elements[1:]...))
	assert.Contains(t, check(t, r.History(), Options{}).String(),
		"expected    the same with [10 99] or the same with [10]\n")
}

func TestReportCountsKeysAndGroups(t *testing.T) {
	for want, operations := range map[string][]string{
		"; 2 keys, each checked separately\n": {"[w a 1] -> ok", "[w b 1] -> ok"},
		"; 2 keys, checked together\n":        {"[w a 1] [w b 1] -> ok"},
		"; 3 keys in 2 independent groups,":   {"[w a 1] [w b 1] -> ok", "[w c 1] -> ok"},
		" 2 groups of keys ":                  {"[w a 1] [w b 1] -> ok", "[w c 1] -> ok"},
		" 1 operation ":                       {"[w a 1] -> ok"},
		"expected    1, from the state a=1\n": {"[w a 1] [w b 2] -> ok", "[r a] [w b 3] -> nil"},
	} {
		assert.Contains(t, check(t, inSequence("transactions", "nil", operations...), Options{}).String(), want)
	}
	assert.Equal(t, "a=1 b=2", slotless.FormatState(inSequence("transactions", "nil [a 1] [b 2]").initial()))
}
