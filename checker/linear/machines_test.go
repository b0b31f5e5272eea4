package linear

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear/internal/slotless"
	"multipaxos/internal/testutil/testenv"
)

var generated = flag.Int("histories", 600, "number of random histories per machine in the TestCheckersAgree tests")

// shortened returns a third of a number of histories under -short.
func shortened(histories int) int {
	if !testenv.AtLeast(testenv.CI) {
		return histories / 3
	}
	return histories
}

// A sample describes random operations on a machine. Most values are small, so that they collide.
type sample struct {
	initial    string
	operations []string // templates: K is a key, V a value, N a number, U a unique value
}

var samples = map[string]sample{
	"register":     {"0", []string{"read", "read", "write V", "write U"}},
	"cas-register": {"0", []string{"read", "write V", "cas V V", "cas V V"}},
	"store": {"nil", []string{"read K", "write K V", "cas K V V", "append K V",
		"delete K", "add K N", "get K", "unset K", "differs K V", "concat K a"}},
	"transactions": {"nil", []string{"[r K] [r K]", "[w K V] [r K]", "[r K] [w K V] [append K V]", "[w K V]",
		"[r K]", "[w K V] [w K V]"}},
	"mutex":           {"free", []string{"acquire", "release"}},
	"accounts":        {"a=3 b=1", []string{"read", "read", "transfer a b N", "transfer b c N", "transfer c a N"}},
	"accounts-debts":  {"a=3 b=1", []string{"read", "read", "transfer a b N", "transfer b c N", "transfer c a N"}},
	"counter":         {"0", []string{"read", "add N", "add N", "add -1"}},
	"set":             {"[]", []string{"read", "read", "insert V", "insert U", "remove V"}},
	"queue":           {"[]", []string{"dequeue", "dequeue", "enqueue V", "enqueue U"}},
	"unordered-queue": {"nil", []string{"enqueue V", "dequeue V"}},
	"bag":             {"[]", []string{"enqueue V", "enqueue U", "dequeue V", "dequeue"}},
}

// unique has only operations whose responses determine their order.
var unique = map[string]sample{
	"register": {"0", []string{"read", "write U"}},
	"store":    {"nil", []string{"read K", "write K U"}},
	"set":      {"[]", []string{"read", "insert U"}},
	"queue":    {"[]", []string{"dequeue", "enqueue U", "enqueue U"}},
}

// random returns an operation of a sample.
func (s sample) random(random *rand.Rand, keys, number int) string {
	text := s.operations[random.IntN(len(s.operations))]
	values := map[string]func() string{
		"K": func() string { return fmt.Sprintf("k%d", random.IntN(keys)) },
		"V": func() string { return strconv.Itoa(random.IntN(3)) },
		"N": func() string { return strconv.Itoa(1 + random.IntN(3)) },
		"U": func() string { return strconv.Itoa(1000 + number) },
	}
	for _, what := range slices.Sorted(maps.Keys(values)) {
		for strings.Contains(text, what) {
			text = strings.Replace(text, what, values[what](), 1)
		}
	}
	return text
}

// damages names the mutations that apply to histories without slots.
var damages = []string{"none", "none", "other answer", "late call", "early answer", "lost answer"}

// All checkers must agree on random histories of each machine, with up to four keys. Brute force
// does not partition by key.
func TestCheckersAgreeOnEachMachine(t *testing.T) {
	histories := shortened(*generated)
	for _, of := range []map[string]sample{samples, unique} {
		for _, name := range slices.Sorted(maps.Keys(of)) {
			s := of[name]
			t.Run(fmt.Sprintf("%s of %d", name, len(of)), func(t *testing.T) {
				t.Parallel()
				random := rand.New(rand.NewPCG(7, uint64(len(name))))
				count := tally{}
				for i := range histories {
					h := generateSample(random, name, s, 2+random.IntN(6), 1+random.IntN(4), 1+random.IntN(4))
					m := mutations[slices.IndexFunc(mutations, func(m mutation) bool {
						return m.name == damages[i%len(damages)]
					})]
					if !m.apply(random, h) || Validate(h) != nil {
						continue
					}
					count.checkResponses(t, h, m.name)
					count[m.name]++
				}
				for _, key := range []string{"in time linearizable", "in time violation", "none", "other answer",
					"late call", "lost answer"} {
					require.Positive(t, count[key], "%s never happened: %v", key, count)
				}
				if len(of) == len(unique) {
					require.Greater(t, count["told"], histories/3, "%v", count)
				}
			})
		}
	}
	for name := range machines {
		if _, known := samples[name]; !known && name != "bank" && name != "kv" && name != "tickets" {
			t.Errorf("the machine %s has no sample", name)
		}
	}
}

// generateSample returns a history of the sample's operations. The empty sample stands for those of
// the bank or the key-value store.
func generateSample(random *rand.Rand, machine string, s sample, calls, clients, keys int) *History {
	if s.operations == nil {
		return generate(random, machine, calls, clients, keys, true)
	}
	g := newGenerator(random, Header{Machine: machine, Initial: s.initial}, clients, keys, true)
	g.sample = &s
	for g.step(calls) {
	}
	return g.recorder.History()
}

// concurrentRegister records many clients that read a register and write unique values
// concurrently. There are too many orders to search.
func concurrentRegister(random *rand.Rand, rounds, clients int) *Recorder {
	r, value, seq := NewRecorder(Header{Machine: "register", Initial: "nil"}), "nil", uint64(0)
	for round := range rounds {
		seq++
		outputs := make([]string, clients)
		for c := range clients {
			input := "read"
			if c%2 == 0 {
				input = fmt.Sprintf("write %d", round*clients+c)
			}
			r.Call(0, uint64(c+1), seq, "", input)
		}
		for _, c := range random.Perm(clients) { // This is the linearization order.
			if outputs[c] = value; c%2 == 0 {
				outputs[c], value = "ok", strconv.Itoa(round*clients+c)
			}
		}
		for _, c := range random.Perm(clients) {
			r.Return(0, uint64(c+1), seq, "", outputs[c], 0)
		}
	}
	return r
}

// With unique values, a stale read is found without a search, along with the operations that prove
// it.
func TestStaleReadIsInferred(t *testing.T) {
	r := concurrentRegister(rand.New(rand.NewPCG(1, 1)), 300, 20)
	report := check(t, r.History(), Options{Timeout: 1})
	require.True(t, report.Passed(), "%v", report)
	for i, input := range []string{"write 10001", "write 10002", "read"} {
		r.Call(0, 99, uint64(i+1), "", input)
		r.Return(0, 99, uint64(i+1), "", []string{"ok", "ok", "10001"}[i], 0)
	}
	report = check(t, r.History(), Options{Timeout: 1})
	require.Equal(t, Violation, report.Verdict)
	require.Equal(t, "by value", report.Judgements[0].Judge)
	require.Equal(t, []string{"10002", "10001"}, []string{report.Counterexample.Want, report.Counterexample.Found})
	require.Len(t, report.Smallest.Operations, 3, "%v", report)
}

// A search gives up after the same number of steps on a busy machine, so reports differ only in
// their times.
func TestReportsDoNotDependOnTheClock(t *testing.T) {
	hard := responsesOnly(generateSample(rand.New(rand.NewPCG(1, 1)), "register", samples["register"], 500, 30, 1))
	r := NewRecorder(Header{Machine: "cas-register", Initial: "0"})
	for c := range uint64(30) {
		r.Call(0, c+1, 1, "", fmt.Sprintf("cas %d %d", c%7, c%5))
		r.Call(0, c+101, 1, "", "read")
	}
	for c := range uint64(30) {
		r.Return(0, c+101, 1, "", fmt.Sprint(c%9), 0)
	}
	times := regexp.MustCompile(` +[0-9.]+(ns|µs|ms|s) `)
	for verdict, h := range map[Verdict]*History{Unknown: hard, Violation: r.History()} {
		report := check(t, h, Options{Timeout: 20 * time.Millisecond})
		require.Equal(t, verdict, report.Verdict, "%v", report)
		busy, stop := sync.WaitGroup{}, atomic.Bool{}
		for range 4 {
			busy.Go(func() {
				for !stop.Load() {
				}
			})
		}
		again := check(t, h, Options{Timeout: 20 * time.Millisecond})
		stop.Store(true)
		busy.Wait()
		require.Equal(t, times.ReplaceAllString(report.String(), " TIME "),
			times.ReplaceAllString(again.String(), " TIME "))
	}
}

// Each dependency must hold in every linearization, so a linearizable history has no cycle.
func TestCycleImpliesViolation(t *testing.T) {
	random, cycles := rand.New(rand.NewPCG(3, 9)), 0
	s := sample{initial: "nil", operations: []string{"[read K] [write K U]", "[write K U] [read K] [write K V]",
		"[read K] [read list]", "[append list U] [read K]", "[read list] [append list U]"}}
	for range shortened(*generated) {
		h := generateSample(random, "transactions", s, 7, 3, 2)
		if a, b := pick(random, h, Return), pick(random, h, Return); a >= 0 {
			h.Events[a].Output = h.Events[b].Output
		}
		p := parse(h)
		whole := slotless.Subhistory{Operations: toSlotless(p.operations), Initial: p.initial()}
		if whole.ShortestCycle(nil) != nil {
			cycles++
			require.Equal(t, Violation, p.bruteForce(Options{KeepPending: true}), dump(h))
		}
	}
	require.Positive(t, cycles)
}
