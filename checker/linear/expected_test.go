package linear

import (
	"fmt"
	"html"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/slotless"
	"multipaxos/internal/testutil/porcupinepage"
)

// drawnOperations returns the page of a report, and the operations in its drawing.
func drawnOperations(t *testing.T, h *History, report *Report) (page string, operations []Operation) {
	path := writeTempPage(t, h, report)
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	boxes := map[string]bool{}
	for _, part := range drawingData(t, string(text)).Partitions {
		for _, o := range part.History {
			operation, _, _ := strings.Cut(html.UnescapeString(o.Metadata), "\n")
			boxes[strings.TrimSuffix(operation, " by then")] = true
		}
	}
	for _, o := range h.fromSlotless(slotless.Prefix(toSlotless(h.Operations()), report.Counterexample.Event)) {
		if boxes[o.format(quoteIfNeeded)] {
			operations = append(operations, o)
		}
	}
	require.Len(t, operations, len(boxes), "an operation is not drawn as it was recorded")
	return html.UnescapeString(string(text)), operations
}

// Brute force decides which responses the drawn operations allow. They must be those of
// the headline.
func TestHeadlineFollowsFromTheDrawing(t *testing.T) {
	for _, of := range []map[string]sample{samples, unique, {"bank": {}, "kv": {}}} {
		for _, name := range slices.Sorted(maps.Keys(of)) {
			t.Run(fmt.Sprintf("%s of %d", name, len(of)), func(t *testing.T) {
				t.Parallel()
				random := rand.New(rand.NewPCG(11, uint64(len(name))))
				checked := 0
				for range shortened(240) {
					h := damagedHistory(random, name, of[name])
					if h == nil {
						continue
					}
					// Without Responses, the headline states a rule, such as that the total stays
					// the same.
					report := check(t, h, Options{})
					if report.Verdict == Violation && report.Counterexample.Responses != nil {
						requireHeadlineFollows(t, h, report)
						checked++
					}
				}
				require.Greater(t, checked, 5)
			})
		}
	}
}

// damagedHistory returns a short history without slots, in which an operation has the response of
// another one. It returns nil if there is no response.
func damagedHistory(random *rand.Rand, machine string, s sample) *History {
	calls, clients, keys := 3+random.IntN(MaxBruteForce-2), 1+random.IntN(3), 1+random.IntN(2)
	h := responsesOnly(generateSample(random, machine, s, calls, clients, keys))
	answered := slices.DeleteFunc(h.Operations(), func(o Operation) bool { return o.Pending() })
	if len(answered) == 0 {
		return nil
	}
	wrong, other := answered[random.IntN(len(answered))], answered[random.IntN(len(answered))]
	if h.Events[wrong.Return].Output = other.Output; random.IntN(2) == 0 { // as if nothing had happened before
		h.Events[wrong.Return].Output = h.initial().Apply(wrong.Input)
	}
	return h
}

func requireHeadlineFollows(t *testing.T, h *History, report *Report) {
	bad := report.Counterexample
	page, operations := drawnOperations(t, h, report)
	require.True(t, strings.Contains(page, "; expected "+bad.Want+"."), "%v", report)
	require.False(t, strings.Contains(page, incompleteNote), "%v%s", report, dump(h))

	wrong := slices.IndexFunc(operations, bad.Operation.isSameCall)
	allows := func(output string) bool {
		operations[wrong].Output = output
		n := len(operations)
		return someOrder(report.Smallest.initial, operations, make([]bool, n), make([]bool, n), nil)
	}
	require.False(t, allows(bad.Found), "the drawing is no violation: %v", report)
	for _, output := range bad.Responses {
		require.True(t, allows(output), "the drawing does not allow %s: %v%s", output, report, dump(h))
	}
}

// inSequence returns a history in which each operation has its own client, as in "write 1 -> ok".
func inSequence(machine, initial string, operations ...string) *History {
	r := NewRecorder(Header{Machine: machine, Initial: initial})
	for _, o := range operations {
		input, output, _ := strings.Cut(o, " -> ")
		client := r.Client("")
		client.Call(input)
		client.Return(output)
	}
	return r.History()
}

func TestStaleReadOfALongHistoryNeedsThreeOperations(t *testing.T) {
	for _, values := range []int{1000, 250} { // The second has no unique values.
		var operations []string
		for i := range 600 {
			operations = append(operations, "write "+strconv.Itoa(1+i%values)+" -> ok")
		}
		h := inSequence("register", "0", append(operations, "read -> 0")...)
		report := check(t, h, Options{})
		require.Equal(t, strconv.Itoa(1+599%values), report.Counterexample.Want)
		require.LessOrEqual(t, len(report.Smallest.Operations), 3, "%v", report)
		requireHeadlineFollows(t, h, report)
	}
}

// Each of these writes depends on the one before it, so the drawing must begin at a later state.
func TestStaleReadIsDrawnWithTheLastWriteThatItMissed(t *testing.T) {
	list := func(n int) string {
		var items []string
		for i := range n {
			items = append(items, strconv.Itoa(i))
		}
		return optext.List(items...)
	}
	for _, kind := range []struct {
		initial string
		write   func(i int) string
		after   func(writes int) string
	}{
		{"0", func(int) string { return "add 1" }, strconv.Itoa},
		{"0", func(i int) string { return fmt.Sprint("cas ", i, i+1) }, strconv.Itoa},
		{"[]", func(i int) string { return fmt.Sprint("append ", i) }, list},
	} {
		for _, c := range []struct{ writes, missed, reads int }{{12, 1, 0}, {12, 5, 3}, {250, 20, 0}, {12, 1, 250}} {
			var operations []string
			for i := range c.writes {
				operations = append(operations, kind.write(i)+" -> ok")
			}
			operations = append(operations, slices.Repeat([]string{"read -> " + kind.after(c.writes)}, c.reads)...)
			h := inSequence("register", kind.initial, append(operations, "read -> "+kind.after(c.writes-c.missed))...)
			report := check(t, h, Options{})
			require.Equal(t, Violation,
				searchByKey(h.Machine, report.Smallest.initial, report.Smallest.Operations, time.Minute, nil))
			require.LessOrEqual(t, len(report.Smallest.Operations), 3, "%v", report)
			require.Equal(t, uint64(c.writes), report.Smallest.Operations[0].Client, "%v", report)

			path := writeTempPage(t, h, report)
			require.Equal(t, operations[c.writes-1], porcupinepage.RequireViolation(t, path).Order[0])
		}
	}
}

// A rule refutes these reads, so the checker has no order of its own.
func TestPageOfACounterWithResults(t *testing.T) {
	h := inSequence("register", "0", "add 1 returning new -> 1", "add 1 returning new -> 2", "read -> 1")
	path := writeTempPage(t, h, check(t, h, Options{}))
	require.Equal(t, []string{"add 1 returning new -> 2"}, porcupinepage.RequireViolation(t, path).Order)

	h = inSequence("register", "0", "add 1 returning new -> 1", "read -> 5")
	path = writeTempPage(t, h, check(t, h, Options{}))
	require.Contains(t, porcupinepage.Read(t, path).Banner, "No order is drawn")
}

// The expected set has 40 elements, and their insertions would bury the one that is lost.
func TestReportAndPageSayWhatTheyLeaveOut(t *testing.T) {
	var operations, elements []string
	for i := 10; i < 50; i++ {
		operations, elements = append(operations, fmt.Sprint("insert ", i, " -> ok")), append(elements, strconv.Itoa(i))
	}
	h := inSequence("set", "[]", append(operations, "read -> ["+strings.Join(elements[1:], " ")+"]")...)
	report := check(t, h, Options{})
	require.Len(t, report.Smallest.Operations, 2)
	require.Contains(t, report.String(), incompleteNote)
	require.True(t, strings.Contains(draw(t, h), incompleteNote))
}

func TestPageShowsValuesAsTheyAre(t *testing.T) {
	const odd = `"a, from the state b"`
	long := strings.Repeat("v", 80)
	h := inSequence("store", "nil", "write x "+long+"1 -> ok", "write x "+long+"2 -> ok", "read x -> "+long+"1")
	h.Notes = []string{`clients: 1 is "alice"`}
	page := html.UnescapeString(draw(t, h))
	for _, want := range []string{`"Description":"write x v+…v+2`, `"StateDescription":"x=v+…v+2`, h.Notes[0],
		`"Metadata":"client \d+ seq \d+ write x ` + long + "2"} {
		require.True(t, regexp.MustCompile(want).MatchString(page), want)
	}
	require.False(t, strings.Contains(page, "history:"), "no file has these lines")

	page = html.UnescapeString(draw(t, inSequence("register", "0", "write "+odd+" -> ok", "read -> 0")))
	require.True(t, strings.Contains(page, "expected "+odd+"."))
}
