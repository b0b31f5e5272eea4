package shrink

import (
	"slices"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// This file measures failing runs, so that the shrinker can tell which of two is smaller. A sort
// key is a list of numbers, and the first number that differs decides.

// rareAfter is the number of events after which a failure counts as rare.
const rareAfter = 1000

// IsLate reports whether a run violates the property so late that a small run is unlikely to
// violate it: the run's own first events have had many chances.
func IsLate(o *runs.Outcome, property string) bool {
	return (&minimizer{property: property}).steps(o) > rareAfter
}

// steps returns the length of a run up to its failure. All stalled runs count as equally long. For
// a probe, the size of its plan counts instead of its steps.
func (m *minimizer) steps(o *runs.Outcome) int {
	switch {
	case m.check() == "Liveness":
		return 0
	case m.check() == sim.Progress && o.Probed != nil:
		return o.Steps - o.Probed.Steps + o.Probed.Plan.Size()
	case m.property == runs.Refinement && o.WrongStep() != nil:
		return int(o.WrongStep().Seq)
	}
	return o.Steps
}

// maxReadableActs is the number of acts above which shrinking prefers fewer acts to fewer steps.
// The run to a wrong step is always measured in steps.
const maxReadableActs = 40

// weight estimates how much a reader has to read: steps and acts. A list of random choices is
// hardly readable.
func (m *minimizer) weight(o *runs.Outcome, r runs.Run) int {
	const perStep, perCall, perUnreadableAct, ifRandom = 8, 200, 100, 10_000_000 // an act weighs 1
	weight := 1 + perStep*m.steps(o) + r.Size()
	if m.endsAtWrongResponse {
		return weight + perCall*o.Stats.Calls // the reader looks at the history first
	}
	if m.property != runs.Refinement {
		weight += perUnreadableAct * max(0, r.Size()-maxReadableActs)
	}
	if r.IsRandom() {
		weight += ifRandom
	}
	return weight
}

// overallSortKey returns the sort key that compares runs across stages.
func (m *minimizer) overallSortKey(o *runs.Outcome, r runs.Run) []int {
	size := []int{m.weight(o, r), o.Nodes, o.Operations, o.Clients}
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
