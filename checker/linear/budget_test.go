package linear

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear/internal/slotless"
	"multipaxos/checker/linear/internal/work"
)

// Wherever a budget runs out, the verdict is right or Unknown, and an explanation is right or
// absent.
func TestExhaustedBudgetChangesNoVerdict(t *testing.T) {
	random, verdicts := rand.New(rand.NewPCG(1, 9)), map[Verdict]int{}
	for _, all := range []map[string]sample{samples, unique} {
		for _, machine := range slices.Sorted(maps.Keys(all)) {
			for range shortened(*generated / 40) {
				h := responsesOnly(generateSample(random, machine, all[machine], 7, 3, 2))
				if a, b := pick(random, h, Return), pick(random, h, Return); a >= 0 {
					h.Events[a].Output = h.Events[b].Output
				}
				p, options := parse(h), Options{}.withDefaults()
				want := p.bruteForce(options)
				for steps := 0; steps < 1000; steps += 1 + random.IntN(1+steps) {
					r := newReport(p)
					options.budget = work.NewBudget(steps, nil)
					r.checkResponses(p, options)
					require.Contains(t, []Verdict{want, Unknown}, r.Verdict, "%d steps: %v\n%s", steps, r, dump(h))
					require.Empty(t, r.Disagreement, "%d steps: %s", steps, dump(h))
					if verdicts[r.Verdict]++; want != Violation {
						continue
					}
					operations, _ := slotless.Relevant(p.model(), toSlotless(p.operations), nil)
					for _, part := range slotless.Partitions(p.model(), operations) {
						e := p.slotlessChecker(options).Explain(p.initial().Only(part.Key), part.Operations, nil, -1,
							work.NewBudget(steps, nil))
						if s := e.Smallest; s != nil {
							verdict := searchByKey(machine, s.Initial, p.fromSlotless(s.Operations), time.Minute, nil)
							require.Equal(t, Violation, verdict, dump(h))
						}
					}
				}
			}
		}
	}
	require.Len(t, verdicts, 3)
}

// A tape is a machine on which every order of operations gives another state.
type tape struct{ text string }

var tapeSteps atomic.Int64

func (m *tape) Key(input string) string { return strings.Fields(input)[0] }
func (m *tape) Snapshot() string        { return m.text }

func (m *tape) Restore(snapshot string) error {
	m.text = snapshot
	return nil
}

func (m *tape) Apply(input string) string {
	tapeSteps.Add(1)
	m.text += input
	return "ok"
}

func TestLimitBoundsAllKeysTogether(t *testing.T) {
	Define("tape", func() Machine { return new(tape) })
	defer delete(machines, "tape")
	const keys, clients = 20, 12
	recorder := NewRecorder(Header{Machine: "tape"})
	for key := range uint64(keys) {
		for client := range uint64(clients) {
			recorder.Call(0, client+1, key+1, "", fmt.Sprint(key, client))
		}
		for client := range uint64(clients) { // No order gives the last response.
			recorder.Return(0, client+1, key+1, "", []string{"ok", "wrong"}[(client+1)/clients], 0)
		}
	}
	h, options := recorder.History(), Options{Timeout: 10 * time.Millisecond, Limit: 10 * time.Millisecond}
	tapeSteps.Store(0)
	require.Equal(t, Unknown, check(t, h, options).Verdict)
	require.Less(t, int(tapeSteps.Load()), options.newBudget(h.Operations()).Left())

	canceled := make(chan struct{})
	close(canceled)
	tapeSteps.Store(0)
	require.Equal(t, Unknown, check(t, h, Options{Cancel: canceled}).Verdict)
	require.Zero(t, tapeSteps.Load())
}
