package linear

import (
	"cmp"
	"fmt"
	"html"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/anishathalye/porcupine"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/internal/sequential"
	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/internal/text/abbrev"
)

// This file has the texts for operations and states: the labels and tooltips of the page, and the
// lines of the report. The page and the report share them, so that both write a value in the same
// way. A text shows only what a client sent or got, and an ellipsis marks what it leaves out. The
// subhistory ([Smallest]) is the part of a history that proves a violation. Its reads of a set keep
// only the elements that matter.

// withLabels makes a model describe the operations of an excerpt. subhistory may be nil.
func (h *History) withLabels(m porcupine.Model, e excerpt, subhistory *Smallest) porcupine.Model {
	m.DescribeOperation = func(c, _ any) string {
		o := c.(*porcupineInput).Operation
		input, output := describeInput(o.Input, e.operations), describeOutput(o.Output)
		if subhistory != nil {
			input, output = subhistory.texts(o)
		}
		if o.Pending() {
			output = "?"
		}
		if len(h.Nodes) == 0 && o.Node != "" { // Runs that list their nodes have rows for them.
			input = o.Node + ": " + input
		}
		return input + " -> " + output
	}
	m.DescribeOperationMetadata = func(o any) string {
		return html.EscapeString(h.tooltip(*o.(*Operation), subhistory))
	}
	return m
}

// tooltip describes an operation in full, and says where the history has it.
func (h *History) tooltip(o Operation, subhistory *Smallest) string {
	const length = 2000
	if subhistory != nil {
		o = subhistory.recorded(o)
	}
	text := abbrev.Truncate(o.String(), length)
	if subhistory != nil && o.Pending() {
		text += " by then"
	}
	at := func(event int64) string {
		if h.hasFile() {
			return h.Where(int(event))
		}
		return h.Events[event].Time.String()
	}
	text += "\ncalled at " + at(o.Call)
	if !o.Pending() {
		text += "\nanswered at " + at(o.Return)
	}
	return text
}

// recorded returns an operation of the subhistory with the input and response that its client had.
func (s *Smallest) recorded(o Operation) Operation {
	o.Input = s.history.Events[o.Call].Input
	if !o.Pending() {
		o.Output = s.history.Events[o.Return].Output
	}
	return o
}

// elementsNote is printed with a subhistory in which reads of a set lack the elements that do not
// matter.
const elementsNote = "states and reads show only the elements that matter; … stands for the others of a read"

func (s *Smallest) omitsElements() bool {
	return slices.ContainsFunc(s.Operations, func(o Operation) bool { return s.recorded(o).Output != o.Output })
}

// texts returns the input and the response of one of the subhistory's operations.
func (s *Smallest) texts(o *Operation) (input, output string) {
	recorded := s.recorded(*o)
	input = describeInput(recorded.Input, s.Operations)
	if recorded.Output == o.Output {
		return input, describeOutput(o.Output)
	}

	// Only the reads of a set differ from the history; see onlyElements in package slotless.
	kept, _ := optext.Items(o.Output)
	all, _ := optext.Items(recorded.Output)
	output = optext.ExcerptOfList(kept, len(all))
	absent := slices.DeleteFunc(s.elements(), func(e string) bool { return slices.Contains(kept, e) })
	if len(absent) > 0 {
		output += " without " + optext.List(absent...)
	}
	return input, optext.Printable(output)
}

// elements returns the elements that the subhistory of a set begins with, or inserts.
func (s *Smallest) elements() []string {
	set := s.initial.(*datatypes.Store)
	elements := slices.Clone(set.Default.Items)
	for _, o := range s.Operations {
		if a := set.Layout.Accesses(o.Input)[0]; a.Verb == "insert" {
			elements = append(elements, a.Arguments[0])
		}
	}
	return elements
}

// wording returns the wrong operation's input, its response, and the expected one.
func (c *Counterexample) wording() (input, found, want string) {
	found, alternatives := c.alternatives()
	if c.Rule == RuleOrder {
		for i := range min(len(alternatives), optext.MaxListed) {
			alternatives[i] = difference(alternatives[i], found)
		}
		found = optext.AbbreviateLists(found)
	}
	want = optext.Printable(oneOf(alternatives)) + c.partialNote()
	return describeInput(c.Operation.Input, nil), optext.Printable(found), want
}

// describeInput returns an input as it is shown beside other operations. A deposit's serial and
// signature are left out. Any other input stays whole if it would look like that of another
// operation.
func describeInput(input string, others []Operation) string {
	if op, _ := sequential.ParseBank(input); op.Verb == "deposit" {
		if start, isSigned := strings.CutSuffix(input, " "+op.Serial+op.Signature); isSigned {
			return optext.Printable(start) + " …"
		}
	}
	short := abbreviateInput(input)
	looksAlike := func(o Operation) bool { return o.Input != input && abbreviateInput(o.Input) == short }
	if short != input && slices.ContainsFunc(others, looksAlike) {
		short = input
	}
	return optext.Printable(short)
}

// abbreviateInput truncates a long last word, such as a signature.
func abbreviateInput(input string) string {
	const long, shown = 40, 9
	if i := strings.LastIndexByte(input, ' ') + 1; i > 0 && utf8.RuneCountInString(input[i:]) >= long {
		return input[:i] + abbrev.Truncate(input[i:], shown)
	}
	return input
}

// describeOutput returns a response as it is shown. Quotes reveal white space at its ends.
func describeOutput(output string) string {
	if strings.TrimSpace(output) != output {
		return strconv.Quote(output)
	}
	return optext.Printable(optext.AbbreviateLists(output))
}

// difference describes the response want. If it is a long list, the text says only how it differs
// from found.
func difference(want, found string) string {
	if len(optext.Split(want)) > 1 { // several reads of a transaction
		return optext.AbbreviateLists(want)
	}
	wanted, isList := optext.Items(want)
	items, isFoundList := optext.Items(found)
	if !isList || !isFoundList || len(want) <= 80 {
		return want
	}
	setOf := func(items []string) map[string]bool {
		all := map[string]bool{}
		for _, item := range items {
			all[item] = true
		}
		return all
	}
	isFound, isWanted := setOf(items), setOf(wanted)
	lacking := slices.DeleteFunc(wanted, func(item string) bool { return isFound[item] })
	surplus := slices.DeleteFunc(items, func(item string) bool { return isWanted[item] })
	text := "the same"
	if len(lacking) > 0 {
		text += " with " + optext.AbbreviateLists(optext.List(lacking...))
	}
	if len(surplus) > 0 {
		text += " without " + optext.AbbreviateLists(optext.List(surplus...))
	}
	if len(lacking)+len(surplus) == 0 {
		text += " in another order, or each once"
	}
	return text
}

// describeState returns a state as the page shows it.
func describeState(s semantics.State) string {
	if s, ok := s.(*datatypes.Store); ok && s.HasKeys() {
		return s.DescribeKeys()
	}
	return cmp.Or(entriesOf(s), "(empty)")
}

// oneOf joins alternatives for display, truncating a long series. Abbreviated alternatives may look
// alike. Only the first of those is listed, and the rest count among the others.
func oneOf(texts []string) string {
	var listed []string
	for _, text := range texts[:min(len(texts), optext.MaxListed)] {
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
