package linear

import (
	"cmp"
	"fmt"
	"html"
	"slices"
	"strconv"
	"strings"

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

// withLabels makes a model describe the operations and states of an excerpt.
func (h *History) withLabels(m porcupine.Model, e excerpt, subhistory *Smallest, short *shortener) porcupine.Model {
	texts := func(o *Operation) (input, output string) {
		if subhistory != nil {
			return subhistory.texts(o, short)
		}
		return short.describeInput(o.Input), short.describeOutput(o.Output)
	}
	recorded := func(o Operation) Operation {
		if subhistory != nil {
			return subhistory.recorded(o)
		}
		return o
	}

	// Short values do not bound a text, which may be a long sentence or a large transaction.
	var labels, wholeTexts []string
	for _, o := range e.operations {
		input, output := texts(&o)
		labels = append(labels, input, output)
		wholeTexts = append(wholeTexts, short.reveal(recorded(o).Input), short.reveal(recorded(o).Output))
	}
	inBar, inTooltip := fitter(labels, barLength), fitter(wholeTexts, tooltipLength)

	m.DescribeOperation = func(c, _ any) string {
		o := c.(*porcupineInput).Operation
		input, output := texts(o)
		input, output = inBar(input), inBar(output)
		if o.Pending() {
			output = "?"
		}
		if len(h.Nodes) == 0 && o.Node != "" { // Runs that list their nodes have rows for them.
			input = o.Node + ": " + input
		}
		return input + " -> " + output
	}
	m.DescribeOperationMetadata = func(metadata any) string {
		o := recorded(*metadata.(*Operation))
		o.Input, o.Output = inTooltip(short.reveal(o.Input)), inTooltip(short.reveal(o.Output))
		return html.EscapeString(h.tooltip(o, subhistory != nil))
	}
	describeState := m.DescribeState
	m.DescribeState = func(state any) string {
		return html.EscapeString(short.showState(describeState(state), 2*tooltipLength))
	}
	return m
}

// fitter returns a function that shortens each of some texts to about length characters.
func fitter(texts []string, length int) func(string) string {
	short := abbrev.Distinct(texts, length)
	return func(text string) string { return cmp.Or(short[text], text) }
}

// tooltip describes an operation, and says where the history has it. In a subhistory, a pending
// operation may get its response later.
func (h *History) tooltip(o Operation, isInSubhistory bool) string {
	text := o.format(quoteIfNeeded)
	if isInSubhistory && o.Pending() {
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
func (s *Smallest) texts(o *Operation, short *shortener) (input, output string) {
	recorded := s.recorded(*o)
	input = short.describeInput(recorded.Input)
	if recorded.Output == o.Output {
		return input, short.describeOutput(o.Output)
	}

	// Only the reads of a set differ from the history; see onlyElements in package slotless.
	kept, _ := optext.Items(o.Output)
	all, _ := optext.Items(recorded.Output)
	output = optext.ExcerptOfList(kept, len(all))
	absent := slices.DeleteFunc(s.elements(), func(e string) bool { return slices.Contains(kept, e) })
	if len(absent) > 0 {
		output += " without " + optext.List(absent...)
	}
	return input, short.show(output)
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

// wording returns the wrong response and the expected ones. Together they have at most about length
// characters.
func (c *Counterexample) wording(short *shortener, length int) (found, want string) {
	found, wanted := short.responses(c)
	found = short.show(found)
	listed := wanted[:min(len(wanted), optext.MaxListed)]
	for i := range listed {
		listed[i] = short.show(listed[i])
	}
	fit := fitter(append([]string{found}, listed...), length/(1+len(listed)))
	for i := range listed {
		listed[i] = fit(listed[i])
	}
	return fit(found), oneOf(wanted) + c.partialNote()
}

// describeInput returns an input as it is shown. A deposit's serial and signature are left out.
func (s *shortener) describeInput(input string) string {
	if op, _ := sequential.ParseBank(input); op.Verb == "deposit" {
		if start, isSigned := strings.CutSuffix(input, " "+op.Serial+op.Signature); isSigned {
			return s.show(start) + " …"
		}
	}
	return s.show(input)
}

// describeOutput returns a response as it is shown.
func (s *shortener) describeOutput(output string) string {
	if strings.TrimSpace(output) == output {
		output = s.cutLists(output)
	}
	return quoteIfNeeded(s.shorten(output))
}

// quoteIfNeeded quotes a text to reveal white space at its ends.
func quoteIfNeeded(text string) string {
	if strings.TrimSpace(text) != text {
		return strconv.Quote(text)
	}
	return abbrev.JoinEmoji(optext.Printable(text))
}

// difference describes the response want. If it is a long list, the text says only how it differs
// from found.
func difference(want, found string) string {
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

// describeKeys is like describeState, but has only the keys of some operations. A search knows
// nothing of the other keys of its state.
func describeKeys(s semantics.State, operations []Operation) string {
	store, isStore := s.(*datatypes.Store)
	if !isStore || !store.HasKeys() {
		return describeState(s)
	}
	var entries []string
	for _, o := range operations {
		for _, a := range store.Layout.Accesses(o.Input) {
			entries = append(entries, a.Key+"="+store.Value(a.Key).String())
		}
	}
	slices.Sort(entries)
	return strings.Join(slices.Compact(entries), " ")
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
