package linear

import (
	"fmt"
	"strings"
	"time"

	"multipaxos/checker/internal/optext"
)

// A report is the result of [Check]: the verdict, its reason, the judgement of each checker that
// ran, and a counterexample if there is one. This file defines the report, and its text for a
// terminal.

// Verdict is the result of a check. Only Linearizable is a pass.
type Verdict uint8

// The verdicts. The zero Verdict is Unknown.
const (
	Unknown      Verdict = iota // The checker ran out of budget, or lacks the information to decide.
	Linearizable                // An order of all operations explains every response and respects real time.
	Violation                   // No such order exists, or the decided slots are not one.
)

// String returns the verdict as a word.
func (v Verdict) String() string {
	switch v {
	case Linearizable:
		return "linearizable"
	case Violation:
		return "violation"
	}
	return "unknown"
}

// Report is the outcome of Check.
type Report struct {
	Name           string          // Name is the name of the history.
	Machine        string          // Machine names the model.
	Seed           uint64          // Seed is the seed of a simulated run.
	Nodes          int             // Nodes is the number of nodes that the header lists.
	Operations     int             // Operations is the number of invocations.
	Answered       int             // Answered is the number of operations with a response.
	Clients        int             // Clients is the number of sessions that made calls.
	Slots          int             // Slots is the number of decided slots, or 0 if the history has no log.
	Keys           int             // Keys is the number of keys that were checked, or 0 if the history has no keys.
	partitions     int             // the independent sets of keys; transactions may tie several keys into one
	Width          int             // Width is the largest number of concurrent completed operations.
	openAtOnce     int             // like Width, including decided operations without a response
	Judgements     []Judgement     // Judgements has the verdict of each checker that ran.
	Verdict        Verdict         // Verdict combines them.
	Reason         string          // Reason explains the verdict in a sentence.
	Disagreement   string          // Disagreement is set if two checkers contradict each other, which is a bug.
	Counterexample *Counterexample // Counterexample is nil unless a particular response is invalid.
	Smallest       *Smallest       // Smallest holds the conflicting operations of a history without slots.
	Notes          []string        // Notes say how the file was read, and what was left out.
	Assumptions    []string        // Assumptions are what the verdict rests on, and the file cannot confirm.

	limit         time.Duration // Options.Limit, which also bounds the drawing
	ownOrder      []Placement   // the order that History.Search found, or the start of nearViolation
	nearViolation []Operation   // what to draw if a rule (no search) has refuted a response, and Smallest is nil

	isNearViolationCut bool // that rule has also used operations outside nearViolation
}

// Passed reports whether the history is linearizable and all checkers agree. Unknown is not a pass.
func (r *Report) Passed() bool { return r.Verdict == Linearizable && r.Disagreement == "" }

// A Judgement is the verdict of one checker. Its texts are for display, and may change.
type Judgement struct {
	Judge      string        // Judge names the checker: certificate, porcupine, brute force and so on.
	Scope      string        // Scope describes the part of the history that it checked.
	Operations int           // Operations is the number of operations in that part.
	Verdict    Verdict       // Verdict is its result.
	Took       time.Duration // Took is the wall time, for display.
	Comment    string        // Comment says how the checker reached the verdict.

	// IsWhole says that the checker judged the history as a whole. It is false for a part of the
	// history, and if the methods without slots have checked several keys separately.
	IsWhole bool
	// IsConfirmation says that Porcupine did not find an order by itself, but accepted the order
	// of the slots.
	IsConfirmation bool
	// IsOutOfMemory says that Porcupine gave up for lack of memory, so more time would not help.
	IsOutOfMemory bool

	checker checker
}

// A checker is one of the ways to judge a history.
type checker uint8

const (
	byCertificate checker = iota
	byPorcupine
	byBruteForce
	byOwnSearch  // History.Search
	byInference  // the values in the responses determine the order, or rule out every order
	byJustInTime // the searches for histories without slots, other than Porcupine
)

// checkerNames has the Judge of each checker.
var checkerNames = [...]string{
	byCertificate: "certificate",
	byPorcupine:   "porcupine",
	byBruteForce:  "brute force",
	byOwnSearch:   "own search",
	byInference:   "by value",
	byJustInTime:  "just in time",
}

// add records the judgement of a checker that began at start.
func (r *Report) add(by checker, start time.Time, j Judgement) {
	j.checker, j.Judge, j.Took = by, checkerNames[by], time.Since(start)
	r.Judgements = append(r.Judgements, j)
}

// ofWhole returns a judgement that covers every operation of the history.
func (r *Report) ofWhole(v Verdict, comment string) Judgement {
	return Judgement{Scope: "whole history", IsWhole: true, Operations: r.Operations, Verdict: v, Comment: comment}
}

// String formats the report in several lines, starting with the verdict, without a final newline.
func (r *Report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s\n", strings.ToUpper(r.Verdict.String()), optext.Printable(r.Reason))
	for _, assumption := range r.Assumptions {
		fmt.Fprintf(&b, "  assuming that %s\n", optext.Printable(assumption))
	}
	if r.Disagreement != "" {
		fmt.Fprintf(&b, "DISAGREEMENT: %s\n", r.Disagreement)
	}
	short := r.shortener()
	if r.Counterexample != nil {
		if r.Verdict == Unknown && r.Counterexample.Rule == RuleOrder {
			b.WriteString("this may be a violation:\n")
		}
		b.WriteString(r.Counterexample.Where + ": " + r.Counterexample.describe(short) + "\n")
	}
	if r.Smallest != nil {
		b.WriteString(r.Smallest.format(short) + "\n")
	}
	fmt.Fprintf(&b, "%s: %s%s\n", optext.Printable(r.Name), r.Machine, r.describeRun())
	fmt.Fprintf(&b, "%s of %s, %d answered, up to %d of them open at once%s\n",
		optext.Count(r.Operations, "operation"), optext.Count(r.Clients, "client"), r.Answered, r.Width,
		r.describeBasis())
	for _, note := range r.Notes {
		b.WriteString(optext.Printable(note) + "\n")
	}
	for _, j := range r.Judgements {
		number, noun, _ := strings.Cut(optext.Count(j.Operations, "operation"), " ")
		fmt.Fprintf(&b, "  %-12s %-20s %8s %-10s %10v  %-12v  %s\n", j.Judge, j.Scope, number, noun,
			j.Took.Round(10*time.Microsecond), j.Verdict, j.Comment)
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// shortener returns the short forms of the report's values.
func (r *Report) shortener() *shortener {
	machine := r.Machine // Package histories replaces it by the name that its user knows.
	if bad := r.Counterexample; bad != nil && bad.machine != "" {
		machine = bad.machine
	}
	return newShortener(machine, nil, r.Counterexample, r.Smallest)
}

// describeRun describes the run of a history that a simulated cluster wrote.
func (r *Report) describeRun() string {
	if r.Nodes == 0 && r.Seed == 0 {
		return ""
	}
	return fmt.Sprintf(", %s, seed %d", optext.Count(r.Nodes, "node"), r.Seed)
}

// describeBasis describes what the check has relied on: the decided slots, or the independence of
// keys.
func (r *Report) describeBasis() string {
	switch {
	case r.Slots > 0:
		return fmt.Sprintf("; %s", optext.Count(r.Slots, "decided slot"))
	case r.Keys <= 1:
		return ""
	case r.partitions == 1:
		return fmt.Sprintf("; %d keys, checked together", r.Keys)
	case r.partitions < r.Keys:
		return fmt.Sprintf("; %d keys in %d independent groups, each group checked separately", r.Keys, r.partitions)
	}
	return fmt.Sprintf("; %d keys, each checked separately", r.Keys)
}

// countParts formats a number of the history's partitions.
func (r *Report) countParts(n int) string {
	if r.partitions < r.Keys {
		return optext.Count(n, "group") + " of keys"
	}
	return optext.Count(n, "key")
}
