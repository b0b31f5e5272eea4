package linear

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"multipaxos/checker/internal/optext"
)

// This file checks a history that has no slots, so that only the responses and their times
// constrain the order. It tries cheap methods first, and explains the first invalid response.

// An outcome is the result for one partition of a history.
type outcome struct {
	part
	verdict Verdict
	judge   checker
	bad     int // the operation at which the search found no linearization, or -1

	impossible *impossibility // set if a rule explains the violation, instead of a search
	disputed   bool           // a search found an order although a rule is broken
}

// checkResponses checks a history without slots, one partition at a time.
func (r *Report) checkResponses(p *parsed, options Options) {
	start := time.Now()
	operations, out := relevant(p.Machine, p.operations, options.budget)
	r.Notes = append(r.Notes, optext.LeftOut(out.Reads, "unanswered read", ": the result is unknown")...)
	r.Notes = append(r.Notes, optext.LeftOut(out.Writes, "unanswered write", ": nobody saw the value")...)
	initial := p.initial()
	parts := partsOf(p.Machine, operations)
	outcomes := checkPartitions(p.Machine, initial, parts, options)
	if t := traitsOf(p.Machine); t.keys != nil && p.Machine != "bank" {
		r.Keys, r.groups = countKeys(p.Machine, parts), len(parts)
	}
	verdicts, judges := map[Verdict]int{}, map[checker]bool{}
	var first *outcome // the partition with the earliest violation
	for i := range outcomes {
		o := &outcomes[i]
		verdicts[o.verdict]++
		judges[o.judge] = true
		if o.verdict == Violation && (first == nil || o.end() < first.end()) {
			first = o
		}
	}
	switch {
	case first != nil:
		r.Verdict = Violation
	case verdicts[Unknown] == 0:
		r.Verdict = Linearizable
	}
	if first != nil && first.impossible != nil {
		judges = nil // No search contributed to the verdict.
	}
	j := r.ofWhole(r.Verdict, searchComments[r.Verdict])
	j.Operations = len(operations)
	if r.groups > 1 {
		j.Scope, j.IsWhole = r.countParts(r.groups), false
	}
	r.add(costliest(judges), start, j)
	brute := r.bruteForce(p, options)
	switch {
	case first == nil, options.VerdictOnly:
	case first.impossible != nil:
		r.explainImpossible(p, initial, first)
	case out.Writes > 0:
		r.explain(p, initial, first, p.ignoredBy(first.part), options)
	default:
		r.explain(p, initial, first, nil, options)
	}
	r.conclude(outcomes, brute)
}

func costliest(judges map[checker]bool) checker {
	for _, name := range []checker{byPorcupine, byJustInTime} {
		if judges[name] {
			return name
		}
	}
	return byInference
}

// end returns the event at which the violation becomes visible, or Infinity if that is unknown.
func (o *outcome) end() int64 {
	switch {
	case o.impossible != nil:
		return o.impossible.operation.Return
	case o.bad < 0:
		return Infinity
	}
	return o.operations[o.bad].Return
}

// checkPartitions applies increasingly expensive methods to all partitions in parallel. It
// completes the round in which a violation is found, so that the report does not depend on timing.
func checkPartitions(machine string, initial state, parts []part, options Options) []outcome {
	outcomes, undecided := make([]outcome, len(parts)), make([]int, len(parts))
	for i := range parts {
		outcomes[i], undecided[i] = outcome{part: parts[i], judge: byJustInTime, bad: -1}, i
	}
	inParallel(len(parts), func(i int) { outcomes[i].impossible = findImpossible(initial, parts[i].operations) })

	// A broken rule settles the verdict. The first round still runs, at a linear cost, because it may
	// find an earlier invalid response, and all responses that would have been valid.
	for _, judge := range rounds {
		inParallel(len(undecided), func(i int) {
			if o := &outcomes[undecided[i]]; !options.budget.exhausted() {
				judge(o, machine, initial.only(o.key), options)
			}
		})
		for _, i := range undecided {
			outcomes[i].applyRules()
		}
		if slices.ContainsFunc(outcomes, func(o outcome) bool { return o.verdict == Violation }) {
			break
		}
		undecided = slices.DeleteFunc(undecided, func(i int) bool { return outcomes[i].verdict != Unknown })
	}
	return outcomes
}

// applyRules combines the verdict of a search with that of the rules.
func (o *outcome) applyRules() {
	switch {
	case o.impossible == nil:
	case o.verdict == Violation && !o.impossible.isClearer:
		o.impossible = nil
	default:
		o.verdict, o.disputed = Violation, o.verdict == Linearizable
	}
}

var rounds = []func(o *outcome, machine string, initial state, options Options){
	// The responses determine the order, or few orders are possible.
	func(o *outcome, machine string, initial state, options Options) {
		if o.verdict, _ = checkInferred(machine, initial, o.operations, options.budget); o.verdict != Unknown {
			o.judge = byInference
			return
		}
		f := newFrontier(machine, initial, o.operations, options.budget.effort(quickSteps(o.operations)))
		f.progress = options.Progress
		o.verdict, o.bad = f.run(nil)
	},
	// Most operations without a response had no effect, or the next read shows it.
	func(o *outcome, machine string, initial state, options Options) {
		if !slices.ContainsFunc(o.operations, func(o Operation) bool { return o.Pending() }) {
			return
		}
		f := newFrontier(machine, initial, o.operations, options.budget.effort(quickSteps(o.operations)))
		f.optimistic = true
		if verdict, _ := f.run(nil); verdict == Linearizable {
			o.verdict = verdict
		}
	},
	// Refusals have made the other searches too wide.
	func(o *outcome, machine string, initial state, options Options) {
		t := traitsOf(machine)
		refuses := slices.ContainsFunc(o.operations, func(o Operation) bool { return t.isRefusal(&o) })
		if !refuses || len(o.operations) > maxDescent {
			return
		}
		left := options.budget.effort(quickSteps(o.operations) + stepsIn(options.Timeout/2))
		order := findOrderByDescent(machine, initial, o.operations, left)
		if order != nil && explains(initial, o.operations, order, options.budget) {
			o.verdict = Linearizable
		}
	},
	// Porcupine searches depth first, which is fast when most orders are valid.
	func(o *outcome, machine string, initial state, options Options) {
		if len(o.operations) > options.MaxPartition {
			return
		}
		if o.verdict = search(machine, initial, o.operations, options.Timeout/2, options.budget); o.verdict != Unknown {
			o.judge = byPorcupine
		}
	},
	func(o *outcome, machine string, initial state, options Options) {
		left := options.budget.effort(stepsIn(options.Timeout))
		o.verdict, o.bad = newFrontier(machine, initial, o.operations, left).run(nil)
	},
}

// formatState describes the state of a partition. For a single key, that is its value.
func formatState(s state) string {
	if s, ok := s.(*store); ok && s.layout == byKey && len(s.written) == 1 {
		return s.written[0].value.String()
	} else if ok && s.layout.keyed() && s.layout != lock && len(s.written) > 0 {
		return describeKeys(s)
	}
	return cmp.Or(manySerials.ReplaceAllString(s.Snapshot(), "$1 … $2"), "(empty)")
}

// manySerials matches three or more serials of a bank. Thousands of them would bury its balances.
var manySerials = regexp.MustCompile(`^(bank 2 \S+ #\S+)(?: #\S+)+ (#\S+)`)

// explain identifies the first invalid response, and a minimal subhistory that proves it invalid.
func (r *Report) explain(p *parsed, initial state, o *outcome, ignored []Operation, options Options) {
	b := newBudget(r.limit, o.operations)
	e := explain(p.Machine, initial.only(o.key), o.operations, ignored, o.bad, b)
	if e.bad == nil {
		r.Notes = append(r.Notes, "the search for the first invalid response gave up")
		return
	}
	r.Counterexample = &Counterexample{Rule: RuleOrder, Operation: e.bad, Found: e.bad.Output,
		Want: "another response (the search for valid responses gave up)", Where: p.Where(int(e.bad.Return)),
		Event: e.bad.Return}
	if c := r.Counterexample; len(e.outputs) > 0 {
		c.Responses, c.IsPartial, c.states = e.outputs, e.isPartial, e.states
		c.Want = oneOf(c.Responses) + c.partialNote()
	}
	if e.smallest == nil {
		return
	}
	r.Smallest = e.smallest
	r.Smallest.history = p.History
	r.Smallest.cycle = r.Smallest.shortestCycle(b)
	start := time.Now()
	v := search(p.Machine, r.Smallest.initial, r.Smallest.Operations, options.Timeout, b)
	r.add(byPorcupine, start, Judgement{Scope: "smallest part", Operations: len(r.Smallest.Operations), Verdict: v,
		Comment: searchComments[v]})
	if v == Linearizable {
		r.Disagreement = "the just-in-time search finds no order where porcupine finds one"
	}
}

const maxListed = 5

// oneOf joins alternatives for display, truncating a long series. Abbreviated alternatives may look
// alike. Only the first of those is listed, and the rest count among the others.
func oneOf(texts []string) string {
	var listed []string
	for _, text := range texts[:min(len(texts), maxListed)] {
		if !slices.Contains(listed, text) {
			listed = append(listed, text)
		}
	}
	switch others := len(texts) - len(listed); others {
	case 0:
		return strings.Join(listed, " or ")
	case 1:
		return strings.Join(listed, ", ") + " or one other"
	default:
		return fmt.Sprintf("%s or one of %d others", strings.Join(listed, ", "), others)
	}
}

// conclude sets the reason for the verdict.
func (r *Report) conclude(outcomes []outcome, brute Verdict) {
	if brute != Unknown && r.Verdict != Unknown && brute != r.Verdict {
		r.Disagreement = fmt.Sprintf("the search says %v, brute force says %v", r.Verdict, brute)
	}
	if slices.ContainsFunc(outcomes, func(o outcome) bool { return o.disputed }) {
		r.Disagreement = "the search finds an order for a response that is impossible by itself"
	}
	if r.Reason = searchReasons[r.Verdict]; r.Verdict == Unknown {
		r.Reason = r.whyUnknown(outcomes)
	}
	r.finish()
}

// whyUnknown describes the largest partition without a verdict, and suggests remedies.
func (r *Report) whyUnknown(outcomes []outcome) string {
	var hardest *outcome
	unknown, pending := 0, 0
	for i := range outcomes {
		if o := &outcomes[i]; o.verdict == Unknown {
			unknown++
			if hardest == nil || len(o.operations) > len(hardest.operations) {
				hardest = o
			}
		}
	}
	for i := range hardest.operations {
		if hardest.operations[i].Pending() {
			pending++
		}
	}
	where := ""
	if hardest.key != "" {
		longest := hardest.key
		if r.groups < r.Keys {
			longest = "that of " + longest
		}
		where = fmt.Sprintf(" on %s, the longest of them %s", r.countParts(unknown), longest)
	}
	return fmt.Sprintf("the searches gave up%s: up to %d operations are open at once, %d are never answered. "+
		"More time may help (--timeout), or fewer clients for a key, a shorter run, fewer lost responses", where,
		widthWithPending(hardest.operations), pending)
}

// Smallest is a subhistory that is not linearizable, and from which the expected responses follow.
// The checker could remove no further operation within its budget.
type Smallest struct {
	Initial string // Initial is the state before the subhistory.

	// Operations may be simpler than those of the history: a set keeps only the elements that
	// matter, and a step of a drain is a plain dequeue. String shows what the clients saw.
	Operations []Operation

	initial state
	history *History
	cycle   []dependency

	isIncomplete bool // it proves the violation, but the expected responses need too many other operations
}

// incompleteNote is said of operations that show a violation, but not the expected response.
const incompleteNote = "the expected response also depends on operations and values that are left out here"

// String lists the operations in the order of their calls, with their lines. If transactions form
// a cycle, it shows that instead.
func (s *Smallest) String() string {
	lines := []string{"a shortest cycle, in which each transaction must precede the next:"}
	for _, d := range s.cycle {
		lines = append(lines, s.describe(d.operation), "    "+d.reason)
	}
	if s.cycle == nil {
		lines[0] = "the smallest part that shows it, from the state " + optext.Printable(s.Initial) + ":"
		for i := range s.Operations {
			lines = append(lines, s.describe(i))
		}
		if s.omitsElements() {
			lines = append(lines, "  "+elementsNote)
		}
		if s.isIncomplete {
			lines = append(lines, "  "+incompleteNote)
		}
	}
	return strings.Join(lines, "\n")
}

func (s *Smallest) describe(operation int) string {
	o := &s.Operations[operation]
	input, answer := s.texts(o)
	end := ""
	if o.Pending() {
		answer = "no response by then"
	} else {
		end = "-" + s.line(o.Return)
	}
	where := "line " + s.line(o.Call) + end
	if lines := s.history.Lines; int(o.Call) < len(lines) && lines[o.Call].File != "" {
		where = optext.Printable(s.history.Where(int(o.Call)))
	}
	return fmt.Sprintf("  %-16s client %-4d %s -> %s", where, o.Client, input, answer)
}

func (s *Smallest) line(event int64) string {
	where := s.history.Where(int(event))
	return where[strings.LastIndexByte(where, ':')+1:]
}
