package nodes

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// A Run is a counterexample.
type Run struct {
	Model     string
	Size      int
	Before    []string // Before lists the orders of the setup.
	First     []Status // First is the status of each node after the setup.
	Steps     []Step
	Violation string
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

// reportViolation confirms a counterexample, adds it to out, and prints it. search is the
// exhaustive search that found it, or nil.
func (p *plan) reportViolation(w io.Writer, out *Outcome, turns []turn, found error, search *protocol) error {
	r, err := p.replay(turns, found, search)
	if err != nil {
		out.Violation = ""
		return fmt.Errorf("model %s: %w", p.Name, err)
	}
	out.Run, out.Violation = r, r.Violation
	fmt.Fprintf(w, "VIOLATION of model %s after %d steps: %s\n", r.Model, len(r.Steps),
		printable(firstLine(r.Violation)))
	if len(r.Before) > 0 {
		fmt.Fprintf(w, "Setup before the first step: %s.\n", strings.Join(r.Before, "; "))
	}
	r.Ladder(w)
	return nil
}

// replay repeats a counterexample with new nodes. It is an error if they do not fail.
func (p *plan) replay(turns []turn, found error, search *protocol) (*Run, error) {
	x, err := p.start()
	if err != nil {
		return nil, err
	}
	if search != nil {
		x.shadow = search.newShadow()
	}
	r := &Run{Model: p.Name, Size: p.Size, Before: slices.Clone(p.Before), First: slices.Clone(x.statuses)}
	for _, t := range turns {
		if x.err != nil {
			break
		}
		s := Step{Node: t.node, Order: t.order, From: t.from, Message: t.text}
		if t.hangs {
			x.err = found
		} else if x.step(t) {
			s.addEffects(x.out)
		} else if x.err == nil {
			return nil, errNotRepeatable(found)
		}
		s.Status = x.statuses[t.node-1]
		r.Steps = append(r.Steps, s)
	}
	switch {
	case isModelError(x.err):
		return nil, x.err
	case x.err != nil:
		r.Violation = x.err.Error()
	case search != nil && ruleOf(found) == "progress": // One run cannot confirm that a goal is unreachable.
		r.Violation = found.Error()
	default:
		return nil, errNotRepeatable(found)
	}
	return r, nil
}

func errNotRepeatable(found error) error {
	return errors.New("a node is nondeterministic or has hidden state: a run failed, but not when it was repeated: " +
		firstLine(found.Error()))
}

func (s *Step) addEffects(out *Out) {
	for _, m := range out.sent {
		s.Sent = append(s.Sent, Sent{m.to, m.text})
	}
	for _, a := range out.answers {
		s.Answers = append(s.Answers, a.String())
	}
}

func (a answer) String() string { return fmt.Sprintf("%s: index %d", a.call, a.index) }

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}
