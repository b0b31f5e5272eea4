package narrate

import (
	"fmt"
	"regexp"
	"strings"

	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
	"multipaxos/internal/text/abbrev"
)

// This file words the values that the pages show: commands, proposals, messages, and the
// differences that a checker has found. A long text is shortened, but never so far that two
// different values read the same where they are compared.

// TypeOf returns the name of a message's type.
func TypeOf(m paxos.Message) string { return strings.TrimPrefix(fmt.Sprintf("%T", m), "paxos.") }

// maxLabel is the number of characters of a client's text that a page shows.
const maxLabel = 100

// signature matches the serial and the signature of a deposit, which would bury its amount.
var signature = regexp.MustCompile(` ([0-9a-f]{24})?[\w-]{86}$`)

// Shorten returns a client's text as a page shows it.
func Shorten(text string) string {
	if strings.HasPrefix(text, "deposit ") {
		text = signature.ReplaceAllString(text, "")
	}
	return abbrev.Truncate(text, maxLabel)
}

// Quote returns a client's text for a sentence.
func Quote(text string) string { return "“" + Shorten(text) + "”" }

// QuoteBoth quotes two texts so that their difference shows.
func QuoteBoth(a, b string) (string, string) {
	a, b = abbrev.Contrast(a, b, maxLabel)
	return "“" + a + "”", "“" + b + "”"
}

// printedCommand matches a command as the tools print it: its text in quotes, perhaps after the ID
// of its request, as in c1#2@N3 (client, sequence number and node).
var printedCommand = regexp.MustCompile(`(?:(c\d+#\d+@N\d+) )?"([^"]*)"`)

// Plain rewrites a checker's text in the notation of the sentences. Commands that would then read
// the same keep what tells them apart.
func Plain(text string) string {
	all := printedCommand.FindAllStringSubmatch(text, -1)
	text = printedCommand.ReplaceAllStringFunc(text, func(command string) string {
		match := printedCommand.FindStringSubmatch(command)
		label, suffix := Shorten(match[2]), ""
		for _, other := range all {
			switch {
			case other[0] == command || Shorten(other[2]) != Shorten(match[2]): // no confusion is possible
			case other[1] != match[1] && match[1] != "": // the IDs of the requests differ
				suffix = " (" + match[1] + ")"
			case other[2] != match[2]: // the texts differ in the part that Shorten cuts
				label, _ = abbrev.Contrast(match[2], other[2], maxLabel)
			}
		}
		return "“" + label + "”" + suffix
	})
	return abbrev.Tokens(strings.ReplaceAll(text, "(-)", "no ballot"))
}

// Difference says how a field differs from the specification. field is a path such as
// "leader.ballot_num", and "(-)" is how the tools print the null ballot.
func Difference(field, expected, found string) string {
	if role, isBallot := strings.CutSuffix(field, ".ballot_num"); isBallot && expected == "none" && found == "(-)" {
		return fmt.Sprintf("The specification has no %s here, but the code has one, so far without a ballot.", role)
	}
	if Plain(expected) != Plain(found) { // otherwise they differ in what Plain omits
		expected, found = Plain(expected), Plain(found)
	}
	return abbrev.Tokens(fmt.Sprintf("For %s, the specification has %s, but the code has %s.",
		refine.DescribePath(field), expected, found))
}

// Violation says how a step violates an invariant. Without a field, expected is the invariant's
// rule, and found says what was wrong.
func Violation(field, expected, found string) string {
	text := fmt.Sprintf("%s. The rule: %s", Plain(found), expected)
	if field != "" {
		text = fmt.Sprintf("For %s, the invariant requires %s, but the step has %s.", field, expected, found)
	}
	return abbrev.Tokens(text) + " The specification takes this step too, and the mistake may lie in an earlier step."
}

// Label names a proposal in a table. One without a client is a no-op, or a membership change: it
// admits the node p.Caller with a disk, or removes it.
func Label(p paxos.Proposal) string {
	switch {
	case p.ClientID != 0:
		return Shorten(p.Input)
	case p == paxos.NoopProposal:
		return "no-op"
	case p.Disk == 0:
		return fmt.Sprintf("remove %v", p.Caller)
	}
	return fmt.Sprintf("admit %v", p.Caller)
}

// Value names a proposal in a sentence.
func Value(p paxos.Proposal) string {
	if p == paxos.NoopProposal {
		return "a no-op"
	}
	return Quote(Label(p))
}

// Rivals are the proposals for one slot. Two requests may have the same command, so their names
// need more than that.
type Rivals []paxos.Proposal

// Label is like the function Label, but differs from that of every rival.
func (r Rivals) Label(p paxos.Proposal) string { return Label(p) + r.distinction(p) }

// Value is like the function Value, but differs from that of every rival.
func (r Rivals) Value(p paxos.Proposal) string { return Value(p) + r.distinction(p) }

// distinction returns the suffix that tells p from the rivals with the same label, or "".
func (r Rivals) distinction(p paxos.Proposal) (text string) {
	for _, other := range r {
		switch {
		case other == p || Label(other) != Label(p): // no confusion is possible
		case p.ClientID == 0:
			text = fmt.Sprintf(" (disk %x)", uint64(p.Disk))
		case other.ClientID == p.ClientID && other.Seq == p.Seq && other.Caller == p.Caller:
			input, _ := abbrev.Contrast(p.Input, other.Input, maxLabel/4)
			return " (" + input + ")"
		default:
			text = fmt.Sprintf(" (c%d#%d@%v)", p.ClientID, p.Seq, p.Caller)
		}
	}
	return text
}

func votesIn(m paxos.Promise) string {
	var votes []string
	for slot, vote := range m.AcceptedProposals.All() {
		votes = append(votes, fmt.Sprintf("for %s in slot %d from ballot %v", Value(vote.Proposal), slot,
			vote.BallotNum))
	}
	switch len(votes) {
	case 0:
		return "no votes"
	case 1:
		return "a vote " + votes[0]
	}
	return "votes " + enumerate(votes)
}

// enumerate joins one or more items, and only counts those after the first few.
func enumerate(items []string) string {
	const listed = 3
	switch last := len(items) - 1; {
	case last == 0:
		return items[0]
	case last > listed:
		return fmt.Sprintf("%s, and %d more", strings.Join(items[:listed], ", "), len(items)-listed)
	default:
		return strings.Join(items[:last], ", ") + ", and " + items[last]
	}
}

// Contents describes what a message carries.
func Contents(message paxos.Message) string {
	switch m := message.(type) {
	case paxos.Propose:
		return fmt.Sprintf("%s for slot %d", Value(m.Proposal), m.Slot)
	case paxos.Prepare:
		return fmt.Sprintf("ballot %v", m.BallotNum)
	case paxos.Promise:
		return fmt.Sprintf("ballot %v, with %s", m.BallotNum, votesIn(m))
	case paxos.Accept:
		return fmt.Sprintf("%s in slot %d, ballot %v", Value(m.Proposal), m.Slot, m.BallotNum)
	case paxos.Accepted:
		return fmt.Sprintf("slot %d, ballot %v", m.Slot, m.BallotNum)
	case paxos.Preempted:
		return fmt.Sprintf("by ballot %v", m.PreemptedBy)
	case paxos.Decision:
		return fmt.Sprintf("slot %d is %s", m.Slot, Value(m.Proposal))
	case paxos.Active:
		return fmt.Sprintf("ballot %v, executed up to slot %d", m.BallotNum, m.Slot-1)
	case paxos.Welcome:
		return fmt.Sprintf("the state after slot %d", m.Slot-1)
	case paxos.Ask:
		return fmt.Sprintf("read %d", m.Number)
	case paxos.Told:
		return fmt.Sprintf("read %d, no votes from slot %d on", m.Number, m.Slot)
	}
	return ""
}
