package probe

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/internal/text/abbrev"
)

// A Report describes a cluster that is stuck, whichever check of the simulator has found that. Such
// a run has no single wrong step to show, and its trace is long. So the report has the state in
// which each node ends, the messages that the nodes keep repeating, and the timers that they lack.
type Report struct {
	Client  paxos.ClientID // the client whose call is open, or 0
	Call    string         // that call in words, or ""
	Story   []string       // how it came about
	Faults  string         // what is broken
	Nodes   []string       // the state in which each running node ends
	Span    time.Duration  // the last part of the run, which Repeats covers
	Repeats []Repeat       // the messages that were sent again and again

	LostTimers []LostTimer // the timers that some role waits for in vain
}

// A Sent is a message that a node has sent.
type Sent struct {
	paxos.Envelope
	At    time.Duration
	Event uint64 // the step of the trace that sent it
}

// A Repeat stands for the messages of one type that a node keeps sending.
type Repeat struct {
	Sent                          // the last of them
	Count         int             // the steps that sent them
	Reached, Lost paxos.Addresses // the receivers that could get them, and those that could not
}

// Text returns the last message, cut to fit a line.
func (r Repeat) Text() string { return abbrev.Truncate(fmt.Sprint(r.Message), 81) }

// Receivers names the nodes for which the messages were meant.
func (r Repeat) Receivers() string {
	var names []string
	for _, a := range (r.Reached | r.Lost).List() {
		if r.Lost.Has(a) {
			names = append(names, a.String()+" (lost)")
		} else {
			names = append(names, a.String())
		}
	}
	return strings.Join(names, ", ")
}

// NewReport describes a cluster that has the faults of s now. Of the messages in sent, those since
// the given time show what repeats.
func NewReport(c Cluster, s *Stage, sent []Sent, since, now time.Duration) *Report {
	r := &Report{Faults: s.Describe(), Span: (now - since).Round(time.Millisecond)}
	for _, a := range c.running().List() {
		r.Nodes = append(r.Nodes, describeNode(c[a]))
	}
	for _, m := range sent {
		if m.At >= since {
			r.add(m, s.Down.Has(m.To) || slices.Contains(s.Cut, Link{m.From, m.To}))
		}
	}
	r.Repeats = slices.DeleteFunc(r.Repeats, func(x Repeat) bool { return x.Count == 1 })
	slices.SortStableFunc(r.Repeats, func(a, b Repeat) int { return int(a.From) - int(b.From) })
	return r
}

// add counts a message in the Repeat of its sender and type.
func (r *Report) add(m Sent, isLost bool) {
	i := slices.IndexFunc(r.Repeats, func(x Repeat) bool {
		return x.From == m.From && reflect.TypeOf(x.Message) == reflect.TypeOf(m.Message)
	})
	if i < 0 {
		i, r.Repeats = len(r.Repeats), append(r.Repeats, Repeat{})
	}
	x := &r.Repeats[i]
	if x.At != m.At || x.Event != m.Event { // the messages of one step count once
		x.Count++
	}
	x.Sent = m
	if isLost {
		x.Lost = x.Lost.With(m.To)
	} else {
		x.Reached = x.Reached.With(m.To)
	}
}

func describeNode(n *paxos.Node) string {
	r := n.Replica
	if r == nil {
		return fmt.Sprintf("%v has not joined", n.Self)
	}
	var role string
	switch l := n.Leader; {
	case l == nil: // only a voter has the role Leader
		role = "is a learner"
	case l.Leads():
		role = fmt.Sprintf("leads in %v", l.BallotNum)
	case l.Scout != nil:
		role = fmt.Sprintf("campaigns in %v with the promises of %v", l.BallotNum, l.Scout.Promised)
	default:
		role = fmt.Sprintf("has promised %v", n.Acceptor.BallotNum)
	}
	return fmt.Sprintf("%v %s, proposes to %v, has executed %d of %d slots, and knows the voters %v",
		n.Self, role, r.Leader, r.Slot-1, r.NextSlot-1, r.Voters)
}

func (r *Report) String() string {
	var b strings.Builder
	if r.Call != "" {
		fmt.Fprintf(&b, "open call: %s\n", r.Call)
	}
	for _, t := range r.LostTimers {
		fmt.Fprintf(&b, "waits without a timer: %v\n", t)
	}
	fmt.Fprintf(&b, "faults: %s\nin the end:\n  %s\n", r.Faults, strings.Join(r.Nodes, "\n  "))
	fmt.Fprintf(&b, "steps that keep repeating in the last %v, each with its last message:\n", r.Span)
	for _, x := range r.Repeats {
		fmt.Fprintf(&b, "  %4d times %v to %s: %s\n", x.Count, x.From, x.Receivers(), x.Text())
	}
	if len(r.Repeats) == 0 {
		b.WriteString("  none\n")
	}
	fmt.Fprintf(&b, "how it came about:\n  %s\n", strings.Join(r.Story, "\n  "))
	return b.String()
}
