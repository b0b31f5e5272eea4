package nodes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"multipaxos/checker/nodes/internal/subprocess"
	"multipaxos/internal/system/stall"
)

// This file turns a failed execution into the Run that the user sees. A violation becomes a
// counterexample only after confirm has repeated it on new nodes, because a node with hidden state
// can mislead the search. For a hang or an unreachable goal, confirm repeats only the steps that
// lead there. An error that leaves no verdict carries its steps along as evidence.

// A Run is a counterexample, or the steps that led to an error.
type Run struct {
	Model     string
	Size      int
	Before    []string // Before lists the orders of the setup.
	First     []Status // First is the status of each node after the setup.
	Steps     []Step
	Violation string // Violation is the broken rule, or the error.

	calls *notLinearizable // calls is set if a Workload has failed.
}

// A Step is one step of a Run.
type Step struct {
	Node    int    // Node is the node that took the step.
	Order   string // Order is its input. It is empty if the node received a message.
	From    int    // From is the sender of the message.
	Message string // Message is the text of the message.
	Sent    []Sent
	Answers []string // Answers describes the responses to clients.
	Status  Status   // Status is the node's status after the step.
}

// Sent is a message that a step sends.
type Sent struct {
	To   int
	Text string
}

// run returns the steps that x has taken, which ended in err.
func (x *execution) run(err error) *Run {
	r := &Run{Model: x.Name, Size: x.Size, First: make([]Status, x.Size),
		Violation: strings.TrimPrefix(err.Error(), "no verdict: ")}
	if x.first != nil { // Otherwise the steps start before the setup.
		r.Before, r.First = slices.Clone(x.Before), slices.Clone(x.first)
	}
	r.calls, _ = errors.AsType[*notLinearizable](err)
	if _, hangs := errors.AsType[*stall.Error](err); hangs { // Its stack shows only the checker's functions.
		r.Violation = firstLine(r.Violation)
	}
	statuses := slices.Clone(r.First)
	for _, t := range x.turns {
		if t.status != nil {
			statuses[t.node-1] = *t.status
		}
		s := Step{Node: t.node, Order: t.order, From: t.from, Message: t.text, Status: statuses[t.node-1]}
		if t.out != nil {
			s.addEffects(t.out)
		}
		r.Steps = append(r.Steps, s)
	}
	return r
}

// An evidenceError is an error together with the run that led to it. The run is what was observed:
// it is not repeated, because that might fail in another way or not at all.
type evidenceError struct {
	error
	run *Run
}

func (e *evidenceError) Unwrap() error { return e.error }

// withEvidence adds the steps of x to an error, unless they would explain nothing.
func (x *execution) withEvidence(err error) error {
	if _, has := errors.AsType[*evidenceError](err); has || len(x.turns) == 0 ||
		errors.Is(err, subprocess.ErrInterrupted) {
		return err
	}
	return &evidenceError{err, x.run(err)}
}

// reportEvidence prints the run in err, if it has one, and adds it to out.
func reportEvidence(w io.Writer, out *Outcome, title string, err error) {
	if e, ok := errors.AsType[*evidenceError](err); ok {
		out.Evidence = append(out.Evidence, e.run)
		e.run.print(w, title)
	}
}

// withoutVerdict reports an error that has ended the search of a model.
func (p *plan) withoutVerdict(w io.Writer, out Outcome, err error) (Outcome, error) {
	out.Complete, out.Violation, out.Run = false, "", nil
	reportEvidence(w, &out, "NO VERDICT for", err)
	return out, fmt.Errorf("model %s: %w", p.Name, err)
}

func (r *Run) print(w io.Writer, title string) {
	fmt.Fprintf(w, "%s model %s after %d steps: %s\n", title, r.Model, len(r.Steps), printable(firstLine(r.Violation)))
	if len(r.Before) > 0 {
		fmt.Fprintf(w, "Setup before the first step: %s.\n", printable(strings.Join(r.Before, "; ")))
	}
	r.Ladder(w)
}

// confirm repeats a failed run with new nodes, and makes it the counterexample of out. search is
// the exhaustive search that found it, or nil. If the run does not fail again, the error holds the
// original.
func (p *plan) confirm(out *Outcome, found *execution, search *protocol) error {
	x, err := p.replay(found, search)
	// The schedule of a Server's goroutines may differ each time. Any run that fails is a real one.
	for i := 1; i < serverReplays && mayRetry(x, err); i++ {
		x, err = p.replay(found, search)
	}
	if err == nil {
		out.Run = x.run(x.err)
		out.Violation = out.Run.Violation
		return nil
	}
	r := found.run(found.err)
	r.Violation = "not confirmed: " + r.Violation
	return &evidenceError{fmt.Errorf("a run failed with %q, but not when it was repeated: %w",
		firstLine(found.err.Error()), err), r}
}

const serverReplays = 20

// mayRetry reports whether a replay of Servers has merely taken another course.
func mayRetry(x *execution, err error) bool {
	_, broken := errors.AsType[*childError](err)
	return err != nil && !broken && x != nil && len(x.nodes) > 0 && isServer(x.nodes[0])
}

var errNotRepeatable = errors.New("a node is nondeterministic or has hidden state")

// replay gives new nodes the inputs of a failed run. It returns errNotRepeatable if they pass.
func (p *plan) replay(found *execution, search *protocol) (*execution, error) {
	x, err := p.start()
	if err != nil {
		return nil, err
	}
	if search != nil {
		x.shadow = search.newShadow()
	}
	x = x.watch(context.Background(), func() {
		for _, t := range found.turns {
			if t.hangs && x.err == nil {
				x.turns, x.err = append(x.turns, t), found.err
			}
			isInput := func(m *packet) bool { return m.to == t.node && m.turn().input == t.input }
			if x.err != nil || t.order == "" && !slices.ContainsFunc(x.network, isInput) {
				break // The run has failed already, or the message is not in flight this time.
			}
			if !x.step(t) {
				break
			}
		}
	})
	// One run cannot confirm that a goal is unreachable.
	if x.err == nil && search != nil && ruleOf(found.err) == "progress" && len(x.turns) == len(found.turns) {
		x.err = found.err
	}
	if x.err == nil {
		return x, errNotRepeatable
	}
	return x, onlyModelError(x.err)
}

func (s *Step) addEffects(out *Out) {
	for _, m := range out.sent {
		s.Sent = append(s.Sent, Sent{m.to, m.text})
	}
	for _, a := range out.answers {
		s.Answers = append(s.Answers, a.String())
	}
}

func (a answer) String() string {
	if a.returns {
		return fmt.Sprintf("%s: %q", a.call, a.result)
	}
	return fmt.Sprintf("%s: index %d", a.call, a.index)
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}
