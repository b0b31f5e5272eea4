package shrink

import (
	"slices"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// This file says which runs can stand in for a failure, and which of two such runs is smaller. A
// sort key is a list of numbers, and the first number that differs decides.

// A goal is the failure that shrinking must keep.
type goal struct {
	property            string // the property that must keep failing
	endsAtWrongResponse bool   // the runs end at their first non-linearizable response
}

// check returns the name of the check that reports the property. A check may have several
// properties: the check Linearizability also reports SlotOrder.
func (g goal) check() string { return runs.CheckOf(g.property) }

// failsAtStep reports whether the property fails at a step, rather than at the end of the run.
func (g goal) failsAtStep() bool {
	failsAtEnd := slices.Contains([]string{"Liveness", "Linearizability", "SameState", "Budget"}, g.check())
	return g.endsAtWrongResponse || !failsAtEnd
}

// skipsHistory reports whether candidates can skip the final linearizability check.
func (g goal) skipsHistory() bool {
	return g.endsAtWrongResponse || g.check() != runs.Linearizability
}

// skipsValidation reports whether candidates can skip trace validation: the run skips it already,
// or the goal is not a wrong step.
func (g goal) skipsValidation(byRun bool) bool { return byRun || g.property != runs.Refinement }

// LosesUserCheck reports whether the original run fails a user's predicate or ExtraCheck, and the
// candidate has another wrong step instead. Both violate the property Refinement, but the candidate
// shows another bug. original may be nil.
func LosesUserCheck(original, candidate *runs.Outcome) bool {
	if original == nil || original.WrongStep() == nil || candidate.WrongStep() == nil {
		return false
	}
	isOfUser := original.WrongStep().IsPredicate || original.ExtraCheck != nil
	return isOfUser && candidate.WrongStep().Conjunct != original.WrongStep().Conjunct // the broken condition
}

// isOutbid reports whether a run fails by a known defect, in which a node with flapping links keeps
// campaigning (see probe.Result.Outbid). No other failure may shrink to that one.
func isOutbid(o *runs.Outcome) bool { return o != nil && o.Probed != nil && o.Probed.Outbid }

// rareAfter is the number of events after which a failure counts as rare.
const rareAfter = 1000

// IsLate reports whether a run violates the property so late that a small run is unlikely to
// violate it: the run's own first events have had many chances.
func IsLate(o *runs.Outcome, property string) bool {
	return goal{property: property}.steps(o) > rareAfter
}

// steps returns the length of a run up to its failure. All stalled runs count as equally long. For
// a probe, the size of its plan counts instead of its steps.
func (g goal) steps(o *runs.Outcome) int {
	switch {
	case g.check() == "Liveness":
		return 0
	case g.check() == sim.Progress && o.Probed != nil:
		return o.Steps - o.Probed.Steps + o.Probed.Plan.Size()
	case g.property == runs.Refinement && o.WrongStep() != nil:
		return int(o.WrongStep().Seq)
	}
	return o.Steps
}

// maxReadableActs is the number of acts above which shrinking prefers fewer acts to fewer steps.
// The run to a wrong step is always measured in steps.
const maxReadableActs = 40

// weight estimates how much a reader has to read, in acts. For a wrong response, the calls count
// most. Other failures get penalties: for acts beyond maxReadableActs, and for random choices.
func (g goal) weight(o *runs.Outcome, r runs.Run) int {
	const perStep, perCall, perUnreadableAct, ifRandom = 8, 200, 100, 10_000_000 // an act weighs 1
	weight := 1 + perStep*g.steps(o) + r.Size()
	if g.endsAtWrongResponse {
		return weight + perCall*o.Stats.Calls // the reader looks at the history first
	}
	if g.property != runs.Refinement {
		weight += perUnreadableAct * max(0, r.Size()-maxReadableActs)
	}
	if r.IsRandom() {
		weight += ifRandom
	}
	return weight
}

// overallSortKey returns the sort key that compares the results of the shrinker's stages.
func (g goal) overallSortKey(o *runs.Outcome, r runs.Run) []int {
	size := []int{g.weight(o, r), o.Nodes, o.Operations, o.Clients}
	if r.IsRandom() {
		return size
	}
	return slices.Concat(size, []int{r.Checkpoint, r.Window}, settingsSize(r.Cluster))
}

// settingsSize measures the settings that matter least to a reader.
func settingsSize(c runs.Cluster) []int {
	return []int{
		int(c.Seed), callsSize(c.Calls), c.Joiners, c.Sessions, c.Alpha, toInt(c.Learners),
		c.CheckpointBytes, c.CatchupWindow,
	}
}
