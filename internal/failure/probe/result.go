package probe

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/paxos"
)

// ErrDiverged reports that a probe has failed in a copy of a run, but passes in the run itself.
var ErrDiverged = errors.New("a probe fails only in a copy of the run; does paxos.Node.Clone copy every field?")

// A Result is the outcome of a probe.
type Result struct {
	Call
	Plan    Plan
	Event   uint64        // the last event of the trace before the probe
	Took    time.Duration // until the call ended, or the probe did
	Steps   int
	Failure string  // the violation, or ""
	Report  *Report // nil unless progress has failed in a run itself, rather than in a copy
}

// Summary describes a probe that has not failed.
func (r *Result) Summary() string {
	if r.Majority == 0 {
		return "the probe's caller has no connected majority"
	}
	return fmt.Sprintf("the probe's call ended after %.1f of at most %.1f leader timeouts",
		Timeouts(r.Took), Timeouts(r.Limit()))
}

// A Tally counts the probes that have passed.
type Tally struct {
	Ended    int // calls that ended at a member of a connected majority
	Bounded  int // those of them that had a bound
	Changing int // those that met a change of the voters
	Excused  int // probes that had no such majority, and show nothing
	Steps    int

	Longest, LongestBounded time.Duration
}

// Count adds a probe that has passed.
func (t *Tally) Count(r Result) {
	one := Tally{Ended: 1, Changing: min(r.Changes, 1), Steps: r.Steps, Longest: r.Took}
	if r.Majority == 0 {
		one = Tally{Excused: 1, Steps: r.Steps}
	} else if r.IsBounded() {
		one.Bounded, one.LongestBounded = 1, r.Took
	}
	t.Add(one)
}

// Add adds the probes of u.
func (t *Tally) Add(u Tally) {
	t.Ended += u.Ended
	t.Bounded += u.Bounded
	t.Changing += u.Changing
	t.Excused += u.Excused
	t.Steps += u.Steps
	t.Longest, t.LongestBounded = max(t.Longest, u.Longest), max(t.LongestBounded, u.LongestBounded)
}

func (t Tally) String() string {
	return fmt.Sprintf("%d calls ended without a repair, within %.1f leader timeouts; "+
		"the %d on short links within their bound, and %.1f at most; %d more had no majority",
		t.Ended, Timeouts(t.Longest), t.Bounded, Timeouts(t.LongestBounded), t.Excused)
}

// Timeouts converts d to leader timeouts.
func Timeouts(d time.Duration) float64 { return float64(d) / float64(paxos.LeaderTimeout) }

// A Report says why a probe has failed.
type Report struct {
	Client  paxos.ClientID // the client whose call is open, or 0
	Faults  string         // what is broken
	Nodes   []string       // the state in which each running node ends
	Span    time.Duration  // the last part of the run, which Repeats covers
	Repeats []Repeat
}

// A Sent is a message that a node has sent.
type Sent struct {
	paxos.Envelope
	At    time.Duration
	Event uint64 // the step of the trace that sent it
}

// A Repeat stands for the messages of one type that a node keeps sending.
type Repeat struct {
	Sent              // the last of them
	Count         int // the steps that sent them
	Reached, Lost paxos.Addresses
}

// Text returns the last message, cut to fit a line.
func (r Repeat) Text() string {
	const width = 80
	text := []rune(fmt.Sprint(r.Message))
	if len(text) > width {
		return string(text[:width]) + "…"
	}
	return string(text)
}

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

// NewReport describes a cluster at the end of the stage s, which lasted from began until now, and
// in which the nodes have sent these messages. What they sent in its first half may have stopped.
func NewReport(c Cluster, s *Stage, sent []Sent, began, now time.Duration) *Report {
	r := &Report{Faults: s.Describe(), Span: ((now - began) / 2).Round(time.Millisecond)}
	for _, a := range c.running().List() {
		r.Nodes = append(r.Nodes, describeNode(c[a]))
	}
	for _, m := range sent {
		if m.At >= now-r.Span {
			r.add(m, s.Down.Has(m.To) || slices.Contains(s.Cut, Link{m.From, m.To}))
		}
	}
	r.Repeats = slices.DeleteFunc(r.Repeats, func(x Repeat) bool { return x.Count == 1 })
	slices.SortStableFunc(r.Repeats, func(a, b Repeat) int { return int(a.From) - int(b.From) })
	return r
}

func (r *Report) add(m Sent, isLost bool) {
	i := slices.IndexFunc(r.Repeats, func(x Repeat) bool {
		return x.From == m.From && reflect.TypeOf(x.Message) == reflect.TypeOf(m.Message)
	})
	if i < 0 {
		i, r.Repeats = len(r.Repeats), append(r.Repeats, Repeat{})
	}
	x := &r.Repeats[i]
	if x.At != m.At || x.Event != m.Event {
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
	case l == nil:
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
	fmt.Fprintf(&b, "faults: %s\nin the end:\n  %s\n", r.Faults, strings.Join(r.Nodes, "\n  "))
	fmt.Fprintf(&b, "steps that keep repeating in the last %v, each with its last message:\n", r.Span)
	for _, x := range r.Repeats {
		fmt.Fprintf(&b, "  %4d times %v to %s: %s\n", x.Count, x.From, x.Receivers(), x.Text())
	}
	return b.String()
}
