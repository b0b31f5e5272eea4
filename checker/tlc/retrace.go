package tlc

// A counterexample does not say which message each step delivered. Under a reduction, its variable
// msgs also lacks messages that were sent, and has stand-ins that nobody sent. So before a
// counterexample is drawn, TLC takes its steps again without the reduction, and records each one.
// That run uses the model's own text, so it follows a user's edit, as the Go specification would
// not.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"multipaxos/checker/tlc/draw"
	"multipaxos/checker/tlc/tlavalue"
)

// retraceModule finds steps of MultiPaxos through the given states. Each variable but msgs takes
// its values from them. A step's action is the named one, or any if the model has actions of its
// own. It is no text/template, because that package would make the playground's WebAssembly much
// larger.
const retraceModule = `---- MODULE Retrace ----
EXTENDS ${module}, TLC
${constants}VARIABLES retraceAt, retraceStep

RetraceStates == <<${states}>>
RetraceActions == { ${actions} }

RetraceInit ==
    /\ retraceAt = 1 /\ retraceStep = [action |-> "Init"] /\ msgs = RetraceStates[1].msgs
${initialValues}
RetraceMayBe(name) == RetraceStates[retraceAt + 1].action \notin RetraceActions \ {name}

RetraceTakes(n) ==
    \/ \E m \in msgs :
        /\ (m.to = n \/ (m.type \in {"Decision", "Active"} /\ Reaches(m, n))) /\ RetraceMayBe("Receive" \o m.type)
        /\ \E x \in BatchChoices(Node(n)) :
            \E y \in IF m.type = "Active" THEN RouteChoices(x, NodeReceive(x, m)) ELSE {NodeReceive(x, m)} : Step(n, y)
        /\ retraceStep' = [action |-> "Receive", node |-> n, message |-> m]
    \/ \E c \in Commands : \* Unlike Invoke, a model's own action may call at a node outside Callers.
        RetraceMayBe("Invoke") /\ Step(n, NodeInvoke(Node(n), c)) /\ retraceStep' = [action |-> "Invoke", node |-> n]
${timerSteps}
RetraceNext ==
    \E s \in {RetraceStates[retraceAt + 1]} : \E added \in {s.msgs \ RetraceStates[retraceAt].msgs} :
        /\ retraceAt' = retraceAt + 1
${nextValues}        /\ IF s.action \notin RetraceActions /\ added = {} /\ UNCHANGED <<${nodeVariables}>>
           THEN UNCHANGED msgs /\ retraceStep' = [action |-> s.action]
           ELSE \E n \in Nodes : RetraceTakes(n)
        /\ ${fits}

RetraceView == <<retraceAt, msgs>>
RetraceGoesOn == retraceAt < Len(RetraceStates)
====
`

// How the messages of a retraced step must compare with those of the counterexample.
const (
	fitsExactly  = `msgs' = s.msgs`
	fitsDropped  = `added \subseteq msgs'`
	fitsStandIns = `\A m \in added : m = Refusable(m.from, m.to) \/ \E sent \in msgs' : Same(sent) = m`
)

// retraceLimit ends a search that has too many ways to explain the steps. It usually takes seconds.
const retraceLimit = 3 * time.Minute

// drawCounterexample formats the counterexample of a check, as a sequence diagram if it has nodes
// and messages. It also returns the steps that it has retraced, if any.
func (c Check) drawCounterexample(ctx context.Context, dir string) (text string, retraced []tlavalue.State) {
	text, ok := draw.Ladder(c.Result.Counterexample())
	if !ok {
		return draw.Changes(c.Result.Counterexample()), nil
	}
	hasStandIns := c.Entry.reduction(dir) == "Useful"
	if !hasStandIns && slices.ContainsFunc(c.Result.Trace[0].Vars, isStep) {
		return text, nil // The model records its steps.
	}
	r := c.Result
	retraced, err := c.Entry.retrace(ctx, dir, r.Trace)
	if err == nil {
		if r.BackTo == 0 { // Otherwise the steps must keep their numbers.
			retraced = withoutIdleSteps(retraced)
		}
		r.Trace = retraced
		text, _ = draw.Ladder(r.Counterexample())
	} else if hasStandIns {
		r.Trace = withoutMessages(c.Result.Trace)
		text, _ = draw.Ladder(r.Counterexample())
		text += fmt.Sprintf("no messages are shown, because the run fails without the reduction: %v\n", err)
	}
	return text, retraced
}

func isStep(v tlavalue.Variable) bool { return v.Name == "step" }

// withoutIdleSteps removes the retraced steps that belong to no node, and so change only the
// model's own variables. It keeps the last step, which violates the property.
func withoutIdleSteps(trace []tlavalue.State) (kept []tlavalue.State) {
	namesNode := func(v tlavalue.Variable) bool { return v.Name == "step" && strings.Contains(v.Value, "node |->") }
	for i, s := range trace {
		if i == 0 || i == len(trace)-1 || slices.ContainsFunc(s.Vars, namesNode) {
			kept = append(kept, s)
		}
	}
	return kept
}

// reduction returns the operator that overrides Kept in the model's configuration, or "".
func (e Entry) reduction(dir string) string {
	text, _ := readInput(filepath.Join(dir, e.Cfg)) // Run reports an error.
	for _, a := range assignments(string(text)) {
		if a.name.Text == "Kept" {
			return a.value
		}
	}
	return ""
}

// withoutMessages returns a copy of trace that says nothing about messages.
func withoutMessages(trace []tlavalue.State) []tlavalue.State {
	trace = slices.Clone(trace)
	for i, s := range trace {
		others := slices.DeleteFunc(slices.Clone(s.Vars), func(v tlavalue.Variable) bool {
			return v.Name == "msgs" || v.Name == "step"
		})
		trace[i].Vars = append(others, tlavalue.Variable{Name: "msgs", Value: "{}"})
	}
	return trace
}

// retrace returns a run of the protocol in which the nodes pass through the states of trace. Its
// variable msgs has all messages that were sent, and its variable step is as in Flaws.tla.
func (e Entry) retrace(ctx context.Context, dir string, trace []tlavalue.State) ([]tlavalue.State, error) {
	m, err := e.model(dir, 1)
	if err != nil {
		return nil, err
	}
	module, config, err := e.retraceFiles(dir, trace)
	if err != nil {
		return nil, err
	}
	searchPath, err := m.searchPath()
	if err != nil {
		return nil, err
	}
	temporary, err := os.MkdirTemp("", "retrace-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(temporary)
	m = Model{Module: filepath.Join(temporary, "Retrace.tla"), Config: filepath.Join(temporary, "Retrace.cfg"),
		Workers: 1, Defines: []string{searchPathDefine + searchPath}, Short: true, MaxWall: retraceLimit}
	err = errors.Join(os.WriteFile(m.Module, []byte(module), 0o644), os.WriteFile(m.Config, []byte(config), 0o644))
	if err != nil {
		return nil, err
	}
	r, err := Run(ctx, m)
	if err != nil {
		return nil, err
	}
	if r.Verdict != InvariantViolated {
		return nil, errors.New("some step is no step of MultiPaxos")
	}
	for i, s := range r.Trace {
		r.Trace[i].Vars = slices.DeleteFunc(s.Vars, isStep)
		for j, v := range r.Trace[i].Vars {
			if v.Name == "retraceStep" {
				r.Trace[i].Vars[j].Name = "step"
			}
		}
	}
	return r.Trace, nil
}

// nodeAction matches an action in the definition of Next, such as "Invoke ( n )".
var nodeAction = regexp.MustCompile(`(\w+) \( n \)`)

// retraceFiles returns the texts of the module and the configuration that retrace runs.
func (e Entry) retraceFiles(dir string, trace []tlavalue.State) (module, config string, err error) {
	in, err := e.readInputs(dir)
	if err != nil {
		return "", "", err
	}
	original, err := readInput(filepath.Join(dir, e.Cfg))
	if err != nil {
		return "", "", err
	}
	var actions, timers, variables []string
	for _, m := range nodeAction.FindAllStringSubmatch(fmt.Sprint(in.definitions["Next"]), -1) {
		if actions = append(actions, m[1]); !strings.HasPrefix(m[1], "Receive") {
			timers = append(timers, m[1])
		}
	}
	for _, v := range trace[0].Vars {
		if v.Name != "msgs" {
			variables = append(variables, v.Name)
		}
	}
	states, modelValues, err := stateLiterals(trace)
	if err != nil {
		return "", "", err
	}
	fits := fitsDropped
	switch e.reduction(dir) {
	case "":
		fits = fitsExactly
	case "Useful":
		fits = fitsStandIns
	}
	const timerStep = `    \/ RetraceMayBe("%[1]s") /\ %[1]s(n) /\ retraceStep' = [action |-> "%[1]s", node |-> n]`
	parts := map[string]string{
		"module":        strings.TrimSuffix(filepath.Base(e.Module), ".tla"),
		"constants":     lineForEach(modelValues, "CONSTANT Retrace_%s"),
		"states":        states,
		"actions":       `"` + strings.Join(actions, `", "`) + `"`,
		"initialValues": lineForEach(variables, `    /\ %[1]s = RetraceStates[1].%[1]s`),
		"timerSteps":    lineForEach(timers, timerStep),
		"nextValues":    lineForEach(variables, `        /\ %[1]s' = s.%[1]s`),
		"nodeVariables": strings.Join(draw.NodeVariables, ", ") + ", answers, crashes",
		"fits":          fits,
	}
	module = os.Expand(retraceModule, func(name string) string { return parts[name] })

	config = "INIT RetraceInit\nNEXT RetraceNext\nVIEW RetraceView\nINVARIANT RetraceGoesOn\nCONSTANTS\n"
	for _, a := range assignments(string(original)) {
		if a.name.Text != "Kept" {
			config += a.String() + "\n"
		}
	}
	config += lineForEach(modelValues, "Retrace_%[1]s = %[1]s")
	return module, config, nil
}

// lineForEach formats each name as one line.
func lineForEach(names []string, format string) string {
	var lines strings.Builder
	for _, name := range names {
		fmt.Fprintf(&lines, format+"\n", name)
	}
	return lines.String()
}

// stateLiterals writes each state as a record of its action and its variables. A module cannot name
// a model value such as c1, so the records have the constant Retrace_c1 in its place.
func stateLiterals(trace []tlavalue.State) (text string, modelValues []string, err error) {
	found := map[string]bool{}
	var rename func(values []tlavalue.Value)
	rename = func(values []tlavalue.Value) {
		for i, v := range values {
			if v.Kind == tlavalue.Atom && unicode.IsLetter(rune(v.Atom[0])) && v.Atom != "TRUE" && v.Atom != "FALSE" {
				found[v.Atom], values[i].Atom = true, "Retrace_"+v.Atom
			}
			if v.Kind == tlavalue.Function {
				rename(v.Keys)
			}
			rename(v.Items)
		}
	}
	var records []string
	for _, s := range trace {
		record := tlavalue.Value{Kind: tlavalue.Record, Keys: []tlavalue.Value{{Atom: "action"}},
			Items: []tlavalue.Value{{Atom: `"` + s.Action + `"`}}}
		for _, v := range s.Vars {
			parsed, err := tlavalue.Parse(v.Value)
			if err != nil {
				return "", nil, err
			}
			record.Keys, record.Items = append(record.Keys, tlavalue.Value{Atom: v.Name}), append(record.Items, parsed)
		}
		rename(record.Items)
		records = append(records, record.String())
	}
	return strings.Join(records, ",\n"), slices.Sorted(maps.Keys(found)), nil
}
