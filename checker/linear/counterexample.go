package linear

import (
	"fmt"
	"math"
	"slices"

	"multipaxos/checker/internal/optext"
	"multipaxos/internal/text/abbrev"
)

// A violation is reported as a counterexample: one operation, the rule that it breaks, and what the
// rule would have required. With slots, the rules are those of [Certificate]. Without slots, there
// is only the rule that some order must explain all responses.

// Rule names a rule that a history can violate.
type Rule string

// The rules of Certificate.
const (
	RuleAgreement   Rule = "agreement"    // A slot is decided once.
	RuleUniqueSlot  Rule = "unique-slot"  // No two responses name the same slot.
	RuleNoHole      Rule = "no-hole"      // Every slot below an acknowledged one is decided.
	RuleInLog       Rule = "in-log"       // The slot that a response names decided that command.
	RuleInvoked     Rule = "invoked"      // A decided command was invoked earlier, with that input.
	RuleExecuteOnce Rule = "execute-once" // A response names the slot that first executed its command.
	RuleOutput      Rule = "output"       // Replaying the slots in order gives each response.
	RuleRealTime    Rule = "real-time"    // A call made after a response gets a higher slot.
)

// RuleOrder is the rule for histories without slots: some order explains all responses so far.
const RuleOrder Rule = "order"

// Counterexample is the first operation that breaks a rule: in slot order, or, without slots, in
// the order of the responses.
type Counterexample struct {
	Rule      Rule
	Slot      uint64
	Operation *Operation // Operation is nil if the slot holds a command that no client invoked.
	Other     *Operation // Other is the operation that it contradicts, if any.
	Want      string     // Want is what the rule requires.
	Found     string     // Found is what the history contains.
	Where     string     // Where is the file and line of the offending event.
	Event     int64      // Event is the index of that event.
	Hint      string     // Hint names a likely cause, if one is known.

	// Responses are the responses with which the history up to the Event is linearizable. Want
	// lists the first of them. It is nil if Want describes a rule instead.
	Responses []string
	IsPartial bool // IsPartial says that Responses may lack some, because a search reached its limit.

	machine string   // names the model, which knows the keys of an input
	states  []string // the states in which an operation that is no read could have taken effect
}

// Contrast returns Found and Want for display. It quotes responses that differ only in white space,
// and escapes the difference of those that would look alike.
func (c *Counterexample) Contrast() (found, want string) {
	found, alternatives := c.alternatives()
	want = oneOf(alternatives)
	reveal := abbrev.Revealer(append(alternatives, found)...)
	return reveal(found), reveal(want) + c.partialNote()
}

// partialNote returns what must follow the list of Responses, so that nobody takes it for complete.
func (c *Counterexample) partialNote() string {
	if c.IsPartial {
		return " (the search for other valid responses gave up)"
	}
	return ""
}

// alternatives is like Contrast, but returns each expected response by itself.
func (c *Counterexample) alternatives() (found string, responses []string) {
	if c.Responses == nil {
		found, want := abbrev.ShowSpaces(c.Found, c.Want)
		return found, []string{want}
	}
	found, responses = c.Found, slices.Clone(c.Responses)
	for i, response := range responses {
		if quoted, other := abbrev.ShowSpaces(c.Found, response); quoted != c.Found {
			found, responses[i] = quoted, other
		}
	}
	return found, responses
}

// String describes the violation in several lines.
func (c *Counterexample) String() string {
	return c.Where + ": " + c.describe(newShortener(c.machine, nil, c, nil))
}

// describe is String without the location.
func (c *Counterexample) describe(short *shortener) string {
	if c.Rule == RuleOrder {
		found, want := c.wording(short, math.MaxInt)
		if c.states != nil {
			want += ", from the state " + short.show(short.cutLists(oneOf(c.states)))
		}
		text := fmt.Sprintf("no order explains this response\n  client %-4d %s -> %s\n  expected    %s",
			c.Operation.Client, short.describeInput(c.Operation.Input), found, want)
		if c.Hint != "" {
			text += "\n  hint        " + short.show(c.Hint)
		}
		return text
	}
	text := fmt.Sprintf("rule %q is broken in slot %d", c.Rule, c.Slot)
	if c.Operation != nil {
		text += fmt.Sprintf("\n  operation  %v", c.Operation)
	}
	if c.Other != nil {
		text += fmt.Sprintf("\n  against    %v", c.Other)
	}
	return text + fmt.Sprintf("\n  expected   %s\n  found      %s", optext.Printable(short.reveal(c.Want)),
		optext.Printable(short.reveal(c.Found)))
}
