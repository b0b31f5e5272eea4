package tracetlc

// This file has TLC evaluate the properties that a user has added, at every event of a trace. One
// run of TLC checks many segments, which are parts of traces, and TLC would stop at the first
// violation in any of them. So each property is wrapped in a formula that prints a report and is
// always true. One run then finds the first violation of every property in every segment.
//
// A property that reads the history, such as all messages ever sent, is checked only in a segment
// that starts with that history.

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/internal/text/abbrev"
)

// addedField is the Verdict.Field that marks TLC's report as one about an added property.
const addedField = "added"

// firstRegister is the first of TLC's registers, as set by TLCSet, that this file uses. The lower
// ones are left to the user.
const firstRegister = 9000

// onlyFields defines the operator that selects the fields of a role for a report.
const onlyFields = `TraceOnlyFields(role, fields) ==
    IF role = None \/ DOMAIN role \cap fields = {} THEN role ELSE [f \in DOMAIN role \cap fields |-> role[f]]
`

// addedText returns the definitions and the settings that check the properties. Each property has a
// register of TLC, with the segments to skip: those that lack the history which it reads, and those
// in which it was already violated. In the formulas, segment and at are the variables of
// spec/Trace.tla for the current segment and its next event.
func addedText(added *property.Set, segments []*segment) (module, config string) {
	var withoutHistory []string
	for i, seg := range segments {
		if !seg.isFirst() {
			withoutHistory = append(withoutHistory, strconv.Itoa(i+1))
		}
	}
	module = added.Import() + onlyFields
	for i, p := range added.Properties {
		skipped := "{}"
		if len(p.History()) > 0 {
			skipped = list("{", withoutHistory, "}")
		}
		keyword, form, event := "INVARIANT", `at = 1 \/ %s`, "Events[at - 1]"
		if p.Step {
			keyword, form, event = "PROPERTY", "[][%s]_vars", "Events[at]"
		}
		values := readValues(p, event, segments[0].splitter.shape().nodes)
		check := fmt.Sprintf(`IF segment \in TLCGet(%[1]d) \/ %[2]s THEN TRUE
    ELSE TLCSet(%[1]d, TLCGet(%[1]d) \cup {segment}) /\ ~Report(%[3]s.seq, %[4]q, %[5]q, "", %[6]s)`,
			firstRegister+i, p.Formula, event, p.Name, addedField, values)
		module += fmt.Sprintf("ASSUME TLCSet(%d, %s)\n%s == "+form+"\n",
			firstRegister+i, skipped, property.Prefix+p.Name, check)
		config += keyword + " " + property.Prefix + p.Name + "\n"
	}
	return module, config
}

// readValues returns a TLA+ sequence of the values that p reads, for the report of a violation.
// Each element has a label, a value, and for a step perhaps the value after the step.
func readValues(p property.Property, event string, nodes int) string {
	var rows []string
	add := func(label string, values ...string) {
		rows = append(rows, list("<<", append([]string{strconv.Quote(label)}, values...), ">>"))
	}
	addVariable := func(label, value string) {
		if p.Step {
			add(label, value, "("+value+")'")
		} else {
			add(label, value)
		}
	}
	if p.Witness != "" {
		add("counterexample", p.Witness)
	}
	fields := list("{", texts(p.Fields(), strconv.Quote), "}")
	records := p.Mentions("acceptor", "replica", "leader", "scout", "bootstrap", "seed", "disk")
	for i, variable := range append(records, p.Mentions("commanders", "requester", "shelved")...) {
		for n := 1; n <= nodes; n++ {
			if part := fmt.Sprintf("%s[%d]", variable, n); i < len(records) {
				addVariable(part, "TraceOnlyFields("+part+", "+fields+")")
			} else {
				addVariable(part, part)
			}
		}
	}
	for _, variable := range p.Mentions("answers", "crashes") {
		addVariable(variable, variable)
	}
	if len(p.Mentions("msgs")) > 0 {
		add("sent by this event", "RecordedOut("+event+")")
	}
	return list("<<", rows, ">>")
}

// formatReadValues formats the value that TLC has printed for [readValues].
func formatReadValues(text string) (lines []string) {
	rows, err := tlavalue.Parse(text)
	if err != nil {
		return []string{text}
	}
	const longest = 600 // a longer value is cut off
	for _, row := range rows.Items {
		label := strings.Trim(row.Items[0].Atom, `"`)
		for _, value := range slices.Compact(texts(row.Items[1:], tlavalue.Value.String)) {
			lines = append(lines, label+" = "+abbrev.Truncate(value, longest))
			label += "'"
		}
	}
	return lines
}

// A propertyError says that an added property has no value at some event.
type propertyError struct {
	error
	name string
}

// failedProperty matches TLC's message about such a property.
var failedProperty = regexp.MustCompile(
	`Evaluating (?:invariant|action property) ` + property.Prefix + `(\w+) failed\. `)

// runEvaluable is like run, but goes on without each property that TLC cannot evaluate, so that the
// other properties get a verdict. unevaluable collects the errors by property.
func (o Options) runEvaluable(ctx context.Context, segments []*segment,
	unevaluable map[string]string) ([]Verdict, error) {
	for {
		for name := range unevaluable {
			o.Added = o.Added.Without(name)
		}
		verdicts, err := o.run(ctx, segments)
		failed, ok := errors.AsType[propertyError](err)
		if !ok || unevaluable[failed.name] != "" {
			return verdicts, err
		}
		unevaluable[failed.name] = failed.Error()
	}
}

// addedResults returns the results for the trace with the given number, whose verdict is v. If v
// has a Conjunct, TLC has rejected the event v.Seq, and no later event counts. A result's Gap says
// why some events were not checked.
func (o Options) addedResults(segments []*segment, number int, v Verdict,
	unevaluable map[string]string) *property.Results {
	if len(o.Added.Properties) == 0 {
		return nil
	}
	var all property.Results
	for _, p := range o.Added.Properties {
		r := property.Result{Name: p.Name, Definition: p.Text, Error: unevaluable[p.Name]}
		for _, seg := range segments {
			if seg.splitter.number != number || r.Violated || r.Error != "" {
				continue
			}
			if history := p.History(); len(history) > 0 && !seg.isFirst() {
				r.Gap = fmt.Sprintf("it reads %s, which TLC forgets after the first segment; use --segment %d",
					strings.Join(history, " and "), seg.splitter.seq)
				break
			}
			r.Events += len(seg.events)
			if found, ok := seg.violated[p.Name]; ok && (v.Conjunct == "" || found.Seq <= v.Seq) {
				r.Violated, r.Seq, r.Values = true, found.Seq, formatReadValues(found.Found)
				r.Action = seg.actions[found.Seq]
			}
		}
		if v.Conjunct != "" && int(v.Seq) <= r.Events {
			r.Events, r.Gap = max(int(v.Seq)-1, 0), "TLC rejects the trace there"
		}
		all = append(all, r)
	}
	return &all
}
