package linear

import (
	"cmp"
	"html"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"multipaxos/checker/internal/sequential"
)

// This file has the texts for operations and states on the page and in reports.

// withLabels makes a model describe the operations of a window.
func withLabels(m porcupine.Model, operations []Operation, namesNodes bool) porcupine.Model {
	m.DescribeOperation = func(input, _ any) string {
		o := input.(*call)
		label := describeInput(o.Input, operations) + " -> "
		if namesNodes && o.Node != "" {
			label = o.Node + ": " + label
		}
		if o.Pending() {
			return label + "?"
		}
		return label + o.Output
	}
	m.DescribeOperationMetadata = func(o any) string { return html.EscapeString(o.(*Operation).String()) }
	return m
}

// describeInput returns an input as the page shows it beside other operations. A deposit's serial
// and signature are left out.
func describeInput(input string, others []Operation) string {
	if op, _ := sequential.ParseBank(input); op.Verb == "deposit" {
		return strings.TrimSuffix(input, " "+op.Serial+op.Signature)
	}
	return abbreviateAmong(input, others)
}

// abbreviateInput truncates a long last word, such as a signature.
func abbreviateInput(input string) string {
	if i := strings.LastIndexByte(input, ' '); i >= 0 && len(input)-i > 40 {
		return input[:i+9] + "…"
	}
	return input
}

// abbreviateAmong is like abbreviateInput, but keeps an input whole if it would then look like that
// of another operation.
func abbreviateAmong(input string, others []Operation) string {
	short := abbreviateInput(input)
	looksAlike := func(o Operation) bool { return o.Input != input && abbreviateInput(o.Input) == short }
	if short != input && slices.ContainsFunc(others, looksAlike) {
		return input
	}
	return short
}

// describeState returns a state as the page shows it.
func describeState(s state) string {
	if s, ok := s.(*store); ok && s.layout.keyed() && s.layout != lock {
		return describeKeys(s)
	}
	return cmp.Or(entriesOf(s), "(empty)")
}

// describeKeys lists the keys that differ from the default value, as in "x=2 y=3".
func describeKeys(s *store) string {
	var entries []string
	for _, e := range s.written {
		entries = append(entries, e.key+"="+e.value.String())
	}
	return cmp.Or(strings.Join(entries, " "), "every key is "+s.first.String())
}
