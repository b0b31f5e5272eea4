package linear

import (
	"fmt"
	"strconv"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/slotless"
)

// For a violation in a history without slots, the report shows a subhistory: a few operations that
// are not linearizable by themselves, so that a person can verify the verdict. Package slotless
// finds the subhistory. This file prints it, with the line of each operation in the history's file.

// Smallest is a subhistory that is not linearizable, and from which the expected responses follow.
// The checker could remove no further operation within its budget.
type Smallest struct {
	Initial string // Initial is the state from which the subhistory is checked.

	// Operations may be simpler than those of the history: a set keeps only the elements that
	// matter, and the steps of a call that empties a queue are plain dequeues. String shows what
	// the clients saw.
	Operations []Operation

	initial semantics.State       // the state that Initial describes
	history *History              // has the operations as the clients saw them
	cycle   []slotless.Dependency // a cycle among the Operations, if they are transactions; may be nil

	isIncomplete bool // it proves the violation, but the expected responses need too many other operations
}

// incompleteNote is printed with operations that prove a violation, but do not suffice to derive
// the expected response.
const incompleteNote = "the expected response also depends on operations and values that are left out here"

// String lists the operations in the order of their calls, with their lines. If transactions form
// a cycle, it shows that instead.
func (s *Smallest) String() string { return s.format(newShortener(s.history.Machine, nil, nil, s)) }

// format is String with the short forms of a whole report.
func (s *Smallest) format(short *shortener) string {
	lines := []string{"a shortest cycle, in which each transaction must precede the next:"}
	for _, d := range s.cycle {
		lines = append(lines, s.describe(d.Operation, short), "    "+short.shorten(d.Reason))
	}
	if s.cycle == nil {
		lines[0] = "the smallest part that shows it, checked " + s.origin() + " " + short.show(s.Initial) + ":"
		for i := range s.Operations {
			lines = append(lines, s.describe(i, short))
		}
		if s.omitsElements() {
			lines = append(lines, "  "+elementsNote)
		}
		if s.isIncomplete {
			lines = append(lines, "  "+incompleteNote)
		}
	}
	return strings.Join(lines, "\n")
}

// origin says what kind of state Initial is. The system need not have been in that state just before
// the subhistory, because the operations that are left out may have changed it.
func (s *Smallest) origin() string {
	first, err := s.history.restore()
	if err == nil {
		key := partitionKey(s.history.Machine, s.Operations[0].Input)
		if describeKeys(first.Only(key), s.Operations) == describeKeys(s.initial, s.Operations) {
			return "from the initial state"
		}
	}
	return "as if it began in the state"
}

// describe returns the line for the operation with an index.
func (s *Smallest) describe(operation int, short *shortener) string {
	o := &s.Operations[operation]
	input, answer := s.texts(o, short)
	end := ""
	if o.Pending() {
		answer = "no response by then"
	} else {
		end = "-" + s.line(o.Return)
	}
	where := "line " + s.line(o.Call) + end
	if lines := s.history.Lines; int(o.Call) < len(lines) && lines[o.Call].File != "" {
		where = optext.Printable(s.history.Where(int(o.Call)))
	}
	return fmt.Sprintf("  %-16s client %-4d %s -> %s", where, o.Client, input, answer)
}

// line returns the number of an event's line, or its column if a line has several operations.
func (s *Smallest) line(event int64) string {
	line := s.history.lineOf(int(event))
	if line.Column > 0 {
		return strconv.Itoa(line.Column)
	}
	return strconv.Itoa(line.Number)
}
