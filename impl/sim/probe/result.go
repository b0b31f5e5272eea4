package probe

import (
	"errors"
	"fmt"
	"time"

	"multipaxos/impl/paxos"
)

// This file has the outcome of one probe, and the sums over many. A probe makes one call while some
// faults stay. It passes if the call ends in time, and shows nothing if the caller has no connected
// majority. A link counts as short if its delay is at most BoundedDelay. Only on short links can a
// call have a bound, a time limit that follows from the protocol's timers.

// ErrDiverged reports that a probe has failed in a copy of a run, but passes in the run itself.
// Probes first run in a copy, and only one that fails is repeated in the run.
var ErrDiverged = errors.New("a probe fails only in a copy of the run; does paxos.Node.Clone copy every field?")

// A Result is the outcome of a probe.
type Result struct {
	Call
	Plan    Plan          // the stages that repeat the probe
	Event   uint64        // the last event of the trace before the probe
	Took    time.Duration // how long the call took, or waited until the probe ended
	Steps   int           // the steps that the nodes took
	Failure string        // the violation, or ""
	Rules   []string      // the first breach of each rule that the run tolerates, worded like Failure

	// Outbid marks the failure as a known defect: a node that keeps failing and returning still
	// campaigns after the call's time limit, each time because a quorum sees no progress. A search
	// counts that, and goes on.
	Outbid bool

	// LacksQuorum says that the call is overdue, and that its majority is too small for one of the
	// protocol's quorums.
	LacksQuorum bool
}

// Summary describes a probe that has not failed.
func (r *Result) Summary() string {
	if r.Majority == 0 {
		return "the probe's caller has no connected majority"
	}
	if r.LacksQuorum {
		return "the probe's caller has a connected majority, but no quorum"
	}
	return fmt.Sprintf("the probe's call ended after %.1f of at most %.1f leader timeouts",
		Timeouts(r.Took), Timeouts(r.Limit()))
}

// A Tally counts the probes that have passed, or were outbid.
type Tally struct {
	Ended    int // calls that ended at a member of a connected majority
	Short    int // those of them on short links
	Bounded  int // those that had a bound
	Changing int // those that met a change of the voters
	Excused  int // probes that had no such majority, and show nothing
	NoQuorum int // calls that stayed open at such a majority; see Result.LacksQuorum
	Steps    int // the steps of all probes

	Outbid, OutbidShort int // calls that did not end, and those of them on short links; see Result.Outbid

	Longest, LongestBounded time.Duration // the longest call, and the longest that had a bound
}

// Count adds a probe that has passed, or was outbid.
func (t *Tally) Count(r Result) {
	one := Tally{Ended: 1, Changing: min(r.Changes, 1), Steps: r.Steps, Longest: r.Took}
	if r.Delay <= BoundedDelay {
		one.Short = 1
	}
	switch {
	case r.Outbid:
		one = Tally{Outbid: 1, OutbidShort: one.Short, Steps: r.Steps}
	case r.LacksQuorum:
		one = Tally{NoQuorum: 1, Steps: r.Steps}
	case r.Majority == 0:
		one = Tally{Excused: 1, Steps: r.Steps}
	case r.isBounded():
		one.Bounded, one.LongestBounded = 1, r.Took
	}
	t.Add(one)
}

// Add adds the probes of u.
func (t *Tally) Add(u Tally) {
	t.Ended += u.Ended
	t.Short += u.Short
	t.Outbid += u.Outbid
	t.OutbidShort += u.OutbidShort
	t.Bounded += u.Bounded
	t.Changing += u.Changing
	t.Excused += u.Excused
	t.NoQuorum += u.NoQuorum
	t.Steps += u.Steps
	t.Longest, t.LongestBounded = max(t.Longest, u.Longest), max(t.LongestBounded, u.LongestBounded)
}

// String sums up the probes. "Without a repair" means that the faults stayed while the call waited.
func (t Tally) String() string {
	text := fmt.Sprintf("%d calls ended without a repair, within %.1f leader timeouts; "+
		"the %d on short links that had a bound kept it, and took %.1f at most; %d more had no majority",
		t.Ended, Timeouts(t.Longest), t.Bounded, Timeouts(t.LongestBounded), t.Excused)
	if t.NoQuorum > 0 {
		text += fmt.Sprintf("; %d stayed open at a majority that was no quorum", t.NoQuorum)
	}
	if t.Outbid > 0 {
		text += fmt.Sprintf("; %d stayed open while a failing node kept campaigning, a known defect", t.Outbid)
	}
	return text
}

// Timeouts converts d to leader timeouts.
func Timeouts(d time.Duration) float64 { return float64(d) / float64(paxos.LeaderTimeout) }
