package linear

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/slotless"
)

// A mutation corrupts a history. apply reports false if the history has nothing to corrupt.
type mutation struct {
	name  string
	apply func(random *rand.Rand, h *History) bool
}

var mutations = []mutation{
	{"none", func(*rand.Rand, *History) bool { return true }},
	{"other answer", func(random *rand.Rand, h *History) bool { // It takes another operation's output.
		a, b := pick(random, h, Return), pick(random, h, Return)
		if a < 0 || h.Events[a].Output == h.Events[b].Output {
			return false
		}
		h.Events[a].Output = h.Events[b].Output
		return true
	}},
	{"wrong answer", func(random *rand.Rand, h *History) bool {
		i := pick(random, h, Return)
		if i < 0 {
			return false
		}
		h.Events[i].Output = []string{"ok 10", "ok 1", "ok 2", "ok 7 13", "refused self-transfer"}[random.IntN(5)]
		return true
	}},
	{"swapped slots", func(random *rand.Rand, h *History) bool {
		a, b := pick(random, h, Return), pick(random, h, Return)
		if a < 0 || a == b {
			return false
		}
		h.Events[a].Slot, h.Events[b].Slot = h.Events[b].Slot, h.Events[a].Slot
		return true
	}},
	{"other slot", func(random *rand.Rand, h *History) bool {
		i := pick(random, h, Return)
		if i < 0 {
			return false
		}
		h.Events[i].Slot += uint64(random.IntN(3)) + 1
		return true
	}},
	{"swapped decisions", func(random *rand.Rand, h *History) bool { // Both the log and the responses change.
		a, b := pick(random, h, Decided), pick(random, h, Decided)
		if a < 0 || a == b {
			return false
		}
		x, y := h.Events[a].Slot, h.Events[b].Slot
		for i := range h.Events {
			if e := &h.Events[i]; e.Slot == x {
				e.Slot = y
			} else if e.Slot == y {
				e.Slot = x
			}
		}
		return true
	}},
	{"lost decision", func(random *rand.Rand, h *History) bool {
		return remove(random, h, Decided)
	}},
	{"lost log", func(_ *rand.Rand, h *History) bool {
		h.Events = slices.DeleteFunc(h.Events, func(e Event) bool { return e.Kind == Decided })
		return true
	}},
	{"lost answer", func(random *rand.Rand, h *History) bool {
		i := pick(random, h, Return)
		if i < 0 {
			return false
		}
		e := h.Events[i]
		h.Events[i] = Event{Kind: Abandon, Time: e.Time, Client: e.Client, Seq: e.Seq}
		return true
	}},
	{"second decision", func(random *rand.Rand, h *History) bool { // It conflicts with another decision.
		a, b := pick(random, h, Decided), pick(random, h, Decided)
		if a < 0 || h.Events[a].Client == h.Events[b].Client && h.Events[a].Seq == h.Events[b].Seq {
			return false
		}
		e := h.Events[b]
		e.Slot = h.Events[a].Slot
		h.Events = append(h.Events, e)
		return true
	}},
	{"altered decision", func(random *rand.Rand, h *History) bool {
		i := pick(random, h, Decided)
		if i < 0 || h.Events[i].Client == 0 {
			return false
		}
		h.Events[i].Input += "1"
		return true
	}},
	{"invented decision", func(random *rand.Rand, h *History) bool {
		i := pick(random, h, Decided)
		if i < 0 || h.Events[i].Client == 0 {
			return false
		}
		h.Events[i].Client += 100
		return true
	}},
	{"late call", func(random *rand.Rand, h *History) bool { // The call moves to just before its response.
		i := pick(random, h, Return)
		if i < 0 {
			return false
		}
		return move(h, h.callOf(i), i-1)
	}},
	{"early answer", func(random *rand.Rand, h *History) bool { // The response moves to just after its call.
		i := pick(random, h, Return)
		if i < 0 {
			return false
		}
		return move(h, i, h.callOf(i)+1)
	}},
}

func pick(random *rand.Rand, h *History, kind Kind) int {
	var all []int
	for i := range h.Events {
		if h.Events[i].Kind == kind {
			all = append(all, i)
		}
	}
	if len(all) == 0 {
		return -1
	}
	return all[random.IntN(len(all))]
}

func remove(random *rand.Rand, h *History, kind Kind) bool {
	i := pick(random, h, kind)
	if i >= 0 {
		h.Events = slices.Delete(h.Events, i, i+1)
	}
	return i >= 0
}

func (h *History) callOf(answer int) int {
	for i := answer; ; i-- {
		if e := h.Events[i]; e.Kind == Call && e.Client == h.Events[answer].Client {
			return i
		}
	}
}

func move(h *History, from, to int) bool {
	e := h.Events[from]
	h.Events = slices.Insert(slices.Delete(h.Events, from, from+1), to, e)
	return from != to
}

// A tally counts the checkers' verdicts, so that a vacuous test fails.
type tally map[string]int

func (c tally) compareCheckers(t *testing.T, h *History, kind string) {
	options := Options{}
	certificate, bad := Certificate(h, options)
	for _, options.KeepPending = range []bool{true, false} {
		search, brute := Porcupine(h, options), BruteForce(h, options)
		require.Equal(t, brute, search, "%s, keep pending %v: %s", kind, options.KeepPending, dump(h))
		if certificate == Linearizable {
			require.Equal(t, Linearizable, search, "%s, keep pending %v: %s", kind, options.KeepPending, dump(h))
		}
		if kind == "none" {
			require.Equal(t, Linearizable, search, dump(h))
		}
		c[fmt.Sprintf("certificate %v, search %v", certificate, search)]++
		c[fmt.Sprintf("%s: search %v", kind, search)]++
	}
	c.checkResponses(t, h, kind)
	c[fmt.Sprintf("%s: certificate %v", kind, certificate)]++
	if bad != nil {
		c["rule "+string(bad.Rule)]++
		require.NotEmpty(t, bad.String())
	}
	if kind == "none" {
		require.Equal(t, Linearizable, certificate, "%v\n%s", bad, dump(h))
	}
}

// checkResponses removes the slots, and compares the searches for such histories with brute force.
func (c tally) checkResponses(t *testing.T, h *History, kind string) {
	answers := *h
	answers.Events = slices.DeleteFunc(slices.Clone(h.Events), func(e Event) bool { return e.Kind == Decided })
	forgetSlots(&answers)
	p, methods := parse(&answers), answers.slotlessChecker(Options{Timeout: time.Minute})
	operations, _ := slotless.Relevant(methods.Model, toSlotless(p.operations), nil)
	verdict := Linearizable
	for _, o := range methods.Check(p.initial(), slotless.Partitions(methods.Model, operations)) {
		if o.Method == slotless.ByInference {
			c["told"]++
		}
		if require.NotEqual(t, slotless.Unknown, o.Verdict); o.Verdict == slotless.Violation {
			verdict = Violation
			initial := p.initial().Only(o.Key)
			e := methods.Explain(initial, o.Operations, nil, o.StuckAt, nil)
			require.NotNil(t, e.Smallest, "%s: %s", kind, dump(&answers))
			require.Equal(t, slotless.Violation, p.searchSlotless(e.Smallest.Initial, e.Smallest.Operations,
				time.Minute, nil),
				"%s: %s", kind, dump(&answers))
			if e.Smallest.Initial == initial { // Otherwise it starts from a later state.
				requireWriters(t, h.Machine, slotless.Prefix(o.Operations, e.Invalid.Return), e.Smallest.Operations)
			}
			before, _ := slotless.Relevant(methods.Model, slotless.Prefix(o.Operations, e.Invalid.Return-1), nil)
			require.Equal(t, slotless.Linearizable, p.searchSlotless(p.initial().Only(o.Key), before, time.Minute, nil),
				"%s: %s", kind, dump(&answers))
		}
	}
	require.Equal(t, p.bruteForce(Options{}), verdict, "%s, in time: %s", kind, dump(&answers))
	c["in time "+verdict.String()]++
}

// requireWriters checks that a minimal subhistory is a proof: it must contain every write whose
// value it reads.
func requireWriters(t *testing.T, machine string, all, smallest []slotless.Operation) {
	tr := machineNamed(machine)
	if tr.ValueAccesses == nil {
		return
	}
	seen, in := map[semantics.ValueAccess]bool{}, map[int64]bool{}
	for _, o := range smallest {
		in[o.Call] = true
		for _, s := range tr.ValueAccesses(o.Input, o.Output, !o.Pending()) {
			seen[s] = s.Kind == semantics.ReadAccess
		}
	}
	for _, o := range all {
		for _, l := range tr.ValueAccesses(o.Input, o.Output, !o.Pending()) {
			if l.Kind == semantics.WriteAccess && seen[semantics.Read(l.Key, l.Value)] {
				require.True(t, in[o.Call], "%v is not in the smallest part %v", o, smallest)
			}
		}
	}
}

func dump(h *History) string {
	text := "\n" + h.Initial
	for i := range h.Events {
		line, _ := appendEvent(nil, &h.Events[i])
		text += "\n" + string(line)
	}
	return text
}

func TestCheckersAgree(t *testing.T) {
	histories := max(5000, 2**generated)
	for _, machine := range []string{"bank", "kv"} {
		t.Run(machine, func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(5, uint64(len(machine))))
			count := tally{}
			for i := range histories {
				h := generate(random, machine, 2+random.IntN(6), 1+random.IntN(4), 1+random.IntN(3), true)
				m := mutations[i%len(mutations)]
				if !m.apply(random, h) || Validate(h) != nil {
					count[m.name+": not applicable"]++
					continue
				}
				count.compareCheckers(t, h, m.name)
			}
			count.requireAllCases(t)
		})
	}
}

// Reads that bypass the log are moved to earlier and later states.
func TestCheckersAgreeOnReads(t *testing.T) {
	count := tally{}
	random := rand.New(rand.NewPCG(6, 1))
	moves := []int{0, 0, -2, -1, 1, 2}
	for i := range shortened(4000) {
		machine := []string{"bank", "kv"}[i%2]
		header := Header{Machine: machine, Initial: initialSnapshot(machine, 2), Seed: 1}
		g := newGenerator(random, header, 1+random.IntN(4), 2, true)
		for g.reads = true; g.step(2 + random.IntN(6)); {
		}
		h, kind := g.recorder.History(), "none"
		if by := moves[i%len(moves)]; by != 0 {
			kind = fmt.Sprintf("moved by %d", by)
			at := slices.IndexFunc(h.Events, func(e Event) bool { return int(e.Before)+by > 0 && e.Before > 0 })
			if at < 0 {
				continue
			}
			h.Events[at].Before += uint64(by)
		} else if i%len(moves) == 1 {
			kind = "other answer"
			if m := mutations[1]; !m.apply(random, h) {
				continue
			}
		}
		require.NoError(t, Validate(h))
		count.compareCheckers(t, h, kind)
	}
	for _, key := range []string{
		"none: certificate linearizable", "moved by -2: certificate violation", "moved by 1: certificate violation",
		"other answer: certificate violation", "rule real-time", "rule no-hole", "rule output",
	} {
		require.Positive(t, count[key], "%s: %v", key, count)
	}
}

// requireAllCases fails unless each mutation, each rule and both verdicts of each checker occurred.
func (c tally) requireAllCases(t *testing.T) {
	for _, m := range mutations {
		require.Positive(t, c[m.name+": certificate linearizable"]+c[m.name+": certificate violation"], m.name)
	}
	for _, key := range []string{
		"certificate linearizable, search linearizable", "certificate violation, search violation",
		"in time linearizable", "in time violation", "certificate violation, search linearizable",
		"certificate unknown, search linearizable",
		"other answer: search violation", "wrong answer: search violation", "late call: search violation",
		"other answer: search linearizable", "swapped slots: search linearizable",
		"swapped slots: certificate violation",
		"swapped decisions: certificate violation", "swapped decisions: certificate linearizable",
		"early answer: certificate violation", "lost answer: certificate linearizable",
		"lost log: certificate linearizable",
	} {
		require.Positive(t, c[key], "%s never happened: %v", key, c)
	}
	for _, rule := range []Rule{RuleAgreement, RuleUniqueSlot, RuleNoHole, RuleInLog, RuleInvoked, RuleExecuteOnce,
		RuleOutput, RuleRealTime} {
		require.Positive(t, c["rule "+string(rule)], rule)
	}
	for _, m := range []string{"altered decision", "invented decision", "second decision", "other slot"} {
		require.Zero(t, c[m+": certificate linearizable"], m)
	}
	require.Zero(t, c["certificate linearizable, search violation"])
	t.Logf("%v", c)
}
