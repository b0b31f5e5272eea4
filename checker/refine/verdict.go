package refine

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file defines the trace validator's report of a wrong step. In TLA+, a step is a conjunction
// of conditions: the action is enabled, each role has a certain state afterwards, certain messages
// are sent, and so on. The validator checks these conjuncts one by one, and then the invariants. A
// Verdict names the first one that is false.

// The conjuncts of a step, in the order in which they are checked. The invariants follow, under
// their own names.
const (
	Fate       = "fate"   // a message was not in flight, its ID was reused, or End lists the wrong ones
	Guard      = "action" // the action is not enabled
	Acceptor   = "acceptor"
	Replica    = "replica"
	Leader     = "leader"
	Scout      = "scout"
	Commanders = "commanders"
	Requesters = "requester"
	Bootstrap  = "bootstrap"
	Seed       = "seed"
	Disk       = "disk" // the durable state after the step's writes
	Messages   = "msgs" // the messages sent
	Answers    = "answers"
)

// Verdict explains why an event is not a step of the specification.
type Verdict struct {
	Seq      uint64        // the event's sequence number
	Node     paxos.Address // the event's node, or 0 for an event of the network
	Time     time.Duration // the event's time in the run
	Event    string        // the event, in one line
	Action   string        // the specification's action
	Conjunct string        // the first conjunct that fails
	Field    string        // the exact field, as in state.sessions[1].seq, or the guard
	Expected string        // the field's value in the specification
	Found    string        // the field's value in the trace
	Methods  []string      // the methods of impl/paxos that can take part in the step
	Received string        // the message that the step handled, if any

	// IsBackground says that the step stored a checkpoint whose state was copied earlier. The
	// program that runs the node then calls Node.Compact, and fires no timer.
	IsBackground bool

	// Absent names the roles that the node did not have before the step, so their handlers have not
	// run.
	Absent []string

	// IsPredicate says that the specification allows the step, but the state after it violates one
	// of predicate.All. Conjunct is then the predicate's name, and Found is its error.
	IsPredicate bool

	// IsInvariant says that the specification's own step violates the invariant Conjunct. The
	// mistake may then lie in an earlier step. The invariants of argument.go, which say why Paxos
	// is safe, have no Field: Expected is its rule, and Found says what was wrong.
	IsInvariant bool

	// AlsoBroken names the other invariants that the step violates.
	AlsoBroken []string
}

// and returns the first of two verdicts on the invariants of a step, and adds the names of the
// second to it. Either may be nil.
func (v *Verdict) and(other *Verdict) *Verdict {
	if v == nil || other == nil {
		return cmp.Or(v, other)
	}
	for _, name := range append([]string{other.Conjunct}, other.AlsoBroken...) {
		if name != v.Conjunct && !slices.Contains(v.AlsoBroken, name) {
			v.AlsoBroken = append(v.AlsoBroken, name)
		}
	}
	return v
}

// isSentence reports whether Found alone says what is wrong.
func (v *Verdict) isSentence() bool {
	isOfArgument := v.IsInvariant && v.Field == ""
	return v.IsPredicate || isOfArgument
}

// diskPrefix begins the path of a field on the disk.
const diskPrefix = Disk + "."

// Path returns the Field as a path from the node. An Acceptor's fields exist twice, so the path
// tells them apart: acceptor.ballot_num is in memory, and disk.acceptor.ballot_num is on the disk.
func (v *Verdict) Path() string {
	if v.Conjunct == Disk {
		return diskPrefix + v.Field
	}
	return v.Field
}

// rolePath matches the path of a role, or of a role's field.
var rolePath = regexp.MustCompile(`^(acceptor|replica|leader|scout|commanders|requesters|bootstrap|seed)\b`)

// DescribePath puts the result of [Verdict.Path] in words, as in "acceptor.ballot_num on the disk".
// It leaves the path of a message or a guard as it is.
func DescribePath(path string) string {
	if field, isOnDisk := strings.CutPrefix(path, diskPrefix); isOnDisk {
		return field + " on the disk"
	}
	if rolePath.MatchString(path) {
		return path + " in memory"
	}
	return path
}

func (v *Verdict) Error() string {
	problem := fmt.Sprintf("%s: want %s, found %s", v.Field, v.Expected, v.Found)
	if v.isSentence() {
		problem = v.Found
	}
	if len(v.AlsoBroken) > 0 {
		problem += "; also broken: " + strings.Join(v.AlsoBroken, ", ")
	}
	return fmt.Sprintf("event %d, %s: %s: %s", v.Seq, v.Action, v.Conjunct, problem)
}

// Line is the line of the event in a trace, whose first line is the header.
func (v *Verdict) Line() uint64 { return v.Seq + 1 }

// Report formats the verdict in full, over several lines. file is the name of the trace.
func (v *Verdict) Report(file string) string {
	var b strings.Builder
	line := func(label, text string) { fmt.Fprintf(&b, "  %-9s %s\n", label, text) }
	problem := "is no step of the specification"
	if v.IsPredicate {
		problem = "violates the Go predicate " + v.Conjunct
	} else if v.IsInvariant {
		problem = "violates the invariant " + v.Conjunct + "; the mistake may lie in an earlier step"
	}
	fmt.Fprintf(&b, "%s:%d: event %d %s\n", file, v.Line(), v.Seq, problem)
	line("event", v.Event)
	line("action", v.Action)
	for i, m := range v.Methods {
		if i == 0 {
			line("code", m)
		} else {
			line("", m)
		}
	}
	if !v.IsPredicate {
		line("conjunct", v.Conjunct)
		if !v.isSentence() {
			line("field", DescribePath(v.Path()))
		}
		line("want", v.Expected)
	}
	line("found", v.Found)
	if len(v.AlsoBroken) > 0 {
		line("also", "violates "+strings.Join(v.AlsoBroken, ", "))
	}
	return b.String()
}

// Around selects the events that lead up to the verdict, for a sequence diagram.
func (v *Verdict) Around(events uint64) trace.Options {
	return trace.Options{FromSeq: v.Seq - min(v.Seq, events), ToSeq: v.Seq}
}

// describeEvent describes an event in a line.
func describeEvent(e *trace.Event) string {
	switch {
	case e.Message != nil:
		return fmt.Sprintf("%s #%d %v", e.Action, e.Message.ID, e.Message.Envelope)
	case e.Timer != nil && e.Timer.Slot != 0:
		return fmt.Sprintf("%v %s slot=%d", e.Node, e.Action, e.Timer.Slot)
	case e.Command != nil:
		return fmt.Sprintf("%v %s c%d#%d %q", e.Node, e.Action, e.Command.Client, e.Command.Seq, e.Command.Input)
	case e.Member != 0:
		return fmt.Sprintf("%v %s %v", e.Node, e.Action, e.Member)
	case e.Read != 0:
		return fmt.Sprintf("%v %s %d", e.Node, e.Action, e.Read)
	case e.ID != 0:
		return fmt.Sprintf("%s #%d %s", e.Action, e.ID, e.Text)
	case e.Node != 0:
		return strings.TrimSpace(fmt.Sprintf("%v %s %s", e.Node, e.Action, e.Text))
	}
	return e.Action
}
