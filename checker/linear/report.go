package linear

import (
	"fmt"
	"strings"
	"time"

	"multipaxos/checker/internal/optext"
)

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
	if r.Counterexample != nil {
		if r.Verdict == Unknown && r.Counterexample.Rule == RuleOrder {
			b.WriteString("this may be a violation:\n")
		}
		b.WriteString(r.Counterexample.String() + "\n")
	}
	if r.Smallest != nil {
		b.WriteString(r.Smallest.String() + "\n")
	}
	fmt.Fprintf(&b, "%s: %s%s\n", optext.Printable(r.Name), r.Machine, r.run())
	fmt.Fprintf(&b, "%s of %s, %d answered, up to %d of them open at once%s\n",
		optext.Count(r.Operations, "operation"), optext.Count(r.Clients, "client"), r.Answered, r.Width, r.order())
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

// run describes the run of a history that a simulated cluster wrote.
func (r *Report) run() string {
	if r.Nodes == 0 && r.Seed == 0 {
		return ""
	}
	return fmt.Sprintf(", %s, seed %d", optext.Count(r.Nodes, "node"), r.Seed)
}

func (r *Report) order() string {
	switch {
	case r.Slots > 0:
		return fmt.Sprintf("; %s", optext.Count(r.Slots, "decided slot"))
	case r.Keys <= 1:
		return ""
	case r.groups == 1:
		return fmt.Sprintf("; %d keys, checked together", r.Keys)
	case r.groups < r.Keys:
		return fmt.Sprintf("; %d keys in %d independent groups, each group checked separately", r.Keys, r.groups)
	}
	return fmt.Sprintf("; %d keys, each checked separately", r.Keys)
}

// countParts formats a number of the history's partitions.
func (r *Report) countParts(n int) string {
	if r.groups < r.Keys {
		return optext.Count(n, "group") + " of keys"
	}
	return optext.Count(n, "key")
}
