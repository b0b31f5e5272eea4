package linear

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/kv"
)

// keepsRules states the rules of Certificate for a history of a store, without regard to cost.
func keepsRules(h *History) bool {
	operations, log := h.Operations(), map[uint64]*Operation{} // nil is a no-op
	for i, e := range h.Events {
		if e.Kind != Decided {
			continue
		}
		var called *Operation
		for j, o := range operations {
			if o.Client == e.Client && o.Seq == e.Seq && o.Input == e.Input && o.Call < int64(i) {
				called = &operations[j]
			}
		}
		if other, ok := log[e.Slot]; ok && other != called || called == nil && e.Client != 0 {
			return false
		}
		log[e.Slot] = called
	}
	decided := slices.Sorted(maps.Keys(log))
	for i, o := range operations {
		if len(decided) == 0 {
			log[o.Slot] = &operations[i]
			continue
		}
		for slot := decided[0]; slot < max(o.Slot, o.Before); slot++ {
			if _, ok := log[slot]; !ok {
				return false
			}
		}
	}

	store, last := kv.New(), map[uint64]uint64{}
	_ = store.Restore(h.Initial)
	places, outputs := map[*Operation]uint64{}, map[*Operation]string{}
	for slot := uint64(1); slot < 50; slot++ {
		for i := range operations {
			if o := &operations[i]; o.Before == slot {
				places[o], outputs[o] = 2*slot-1, store.Read(o.Input)
			}
		}
		if o := log[slot]; o != nil && o.Seq > last[o.Client] {
			if !o.Pending() && o.Slot != slot {
				return false
			}
			places[o], outputs[o], last[o.Client] = 2*slot, store.Apply(o.Input), o.Seq
		}
	}
	for i := range operations {
		o := &operations[i]
		if !o.Pending() && outputs[o] != o.Output {
			return false
		}
		for earlier, place := range places {
			if place < places[o] && o.Return < earlier.Call {
				return false
			}
		}
	}
	return true
}

// editEvent removes, moves, copies or changes one event.
func editEvent(random *rand.Rand, events []Event) []Event {
	i := random.IntN(len(events))
	e, to := events[i], i
	nudge := func(n *uint64) {
		if *n != 0 {
			*n = uint64(max(1, int(*n)+random.IntN(5)-2))
		}
	}
	switch random.IntN(9) {
	case 0:
		return slices.Delete(events, i, i+1)
	case 1:
		to = random.IntN(len(events))
	case 2:
		nudge(&e.Client)
	case 3:
		nudge(&e.Seq)
	case 4:
		e.Input, e.Output = "get k0", "ok 1"
	case 5:
		e.Slot, e.Before = e.Before, e.Slot
	default:
		nudge(&e.Slot)
		nudge(&e.Before)
	}
	if e.Kind != Decided || random.IntN(2) == 0 {
		events = slices.Delete(events, i, i+1)
	}
	return slices.Insert(events, to, e)
}

// Porcupine cannot tell whether a history with the right responses has the wrong slots.
func TestCertificatePassesExactlyWhatKeepsItsRules(t *testing.T) {
	random, broken := rand.New(rand.NewPCG(1, 1)), map[Rule]bool{}
	for i := range 4000 {
		g := newGenerator(random, Header{Machine: "kv", Initial: "kv 1 k0=1"}, 1+i%3, 2, true)
		for g.reads = true; g.step(2 + i%4); {
		}
		h := g.recorder.History()
		if i%5 == 0 {
			h.Events = slices.DeleteFunc(h.Events, func(e Event) bool { return e.Kind == Decided })
		}
		for range 1 + random.IntN(2) {
			h.Events = editEvent(random, h.Events)
		}
		if Validate(h) != nil {
			continue
		}
		verdict, bad := Certificate(h, Options{})
		if want := keepsRules(h); want != (verdict == Linearizable) {
			t.Fatalf("the verdict is %v, but keepsRules returns %t: %v\n%s", verdict, want, bad, dump(h))
		}
		if verdict == Unknown { // A search may then pass the history.
			require.Empty(t, h.decidedLog())
			require.Equal(t, RuleOutput, bad.Rule)
		}
		if bad != nil {
			broken[bad.Rule] = true
		}
		if parse(h).confirm() {
			require.Equal(t, Linearizable, BruteForce(h, Options{}))
		} else {
			require.NotEqual(t, Linearizable, verdict, "Porcupine rejects the order")
		}
	}
	require.Len(t, broken, 8, "each rule")
}

func TestOnlyAnUndisputedOrderPasses(t *testing.T) {
	for i := range 2 * 3 * 3 * 3 {
		verdicts := []Verdict{Verdict(i % 3), Verdict(i / 3 % 3), Verdict(i / 9 % 3)}
		r := &Report{Answered: i / 27, Judgements: []Judgement{{checker: byPorcupine, Verdict: verdicts[1]}}}
		r.decide(verdicts[0], verdicts[1], verdicts[2])
		refuted := slices.Contains(verdicts, Violation)
		require.Equal(t, r.Answered > 0 && !refuted && slices.Contains(verdicts, Linearizable), r.Passed(), verdicts)
		if r.Answered > 0 {
			require.Equal(t, refuted, r.Verdict == Violation, verdicts)
		}
	}
	require.False(t, (&Report{Verdict: Linearizable, Disagreement: "any"}).Passed())
}

func TestCertificateLeavesNoViolationToASearch(t *testing.T) {
	const wrongSlots = "call 1 1 put a 1\ncall 2 1 get a\nreturn 1 1 2 ok 1\nreturn 2 1 1 ok 1"
	for _, text := range []string{wrongSlots, "call 3 1 get a\n" + wrongSlots, wrongSlots + "\ncall 3 1 put a 1"} {
		report := check(t, script(t, "kv 1", text), Options{})
		require.Equal(t, Violation, report.Verdict, text)
		require.Equal(t, "the responses are linearizable, but not in the order of the slots that were decided",
			report.Reason, text)
	}
}

func TestCertificateWithGapsInSlotsAndSeqs(t *testing.T) {
	const calls = "call 1 1 put a 1\nabandon 1 1\ncall 1 3 put a 1\n"
	for text, want := range map[string]Verdict{
		"decided 100 1 3 put a 1\nnoop 99\nreturn 1 3 100 ok 1": Linearizable,
		"decided 99 1 3 put a 1\nnoop 100\nnoop 99":             Violation,
		"decided 1 1 2 put a 1":                                 Violation,
	} {
		verdict, _ := Certificate(script(t, "kv 1", calls+text), Options{})
		require.Equal(t, want, verdict, text)
	}
}

// Certificate replays the operations on a model, in the order of their slots. The first history
// brings its own search instead of a model, and the second has no slot.
func TestCertificateNeedsSlotsAndAModel(t *testing.T) {
	searched := script(t, "kv 1", "call 1 1 put a 1\nreturn 1 1 1 ok 1")
	searched.Search = func(int) SearchResult { return SearchResult{Verdict: Violation} }
	require.Equal(t, Violation, check(t, searched, Options{}).Verdict)
	for _, h := range []*History{searched, script(t, "kv 1", "call 1 1 put a 1\nreturn 1 1 0 ok 1")} {
		verdict, bad := Certificate(h, Options{})
		require.Equal(t, Unknown, verdict)
		require.Nil(t, bad)
	}
}

func TestValidateRejectsOperationThatTheModelLacks(t *testing.T) {
	unknown := script(t, "nil", "call 1 1 fly")
	unknown.Machine = "register"
	require.ErrorContains(t, Validate(unknown), "does not support")
}
