package shrink

import "multipaxos/fuzz/runs"

// This file shrinks a random run, whose events follow from the numbers that it draws, its choices.
// Removing one choice would change all that follows. So the shrinker first looks for a smaller run
// that fails in the same way, and then shrinks that run's script, the list of its events.

// shrinkRandom shrinks a run from choices. If the failure shows soon after the bootstrap of a small
// cluster, it takes the shortest such run. Otherwise it samples small runs, and shrinks the script
// of the first that fails. If no script repeats the failure, the result is that run's choices.
func (m *minimizer) shrinkRandom() {
	original := m.First
	m.sortKey = randomSize(original)
	// A user's property (ExtraCheck) that fails late is unlikely to fail in a small run.
	if original.ExtraCheck == nil || !IsLate(original, m.property) {
		if m.searchFromBootstrap(original.Run) {
			return
		}
		m.sampleSmallRuns(original.Run)
	}
	isSample := m.Outcome != original
	if !m.minimizeScript() && isSample {
		// No script repeats the sample, but one may repeat the original run.
		m.restore(measuredRun{original.Run, original, randomSize(original)})
		m.minimizeScript()
	}
}

// randomSize returns the sort key of a random run.
func randomSize(o *runs.Outcome) []int { return []int{o.Nodes, o.Operations} }

// sampleSmallRuns adopts the first small random run that fails alike. A bug that shows in many
// runs also shows in a small one, which is quicker to find than to shrink a long one. It spends at
// most a tenth of the budget.
func (m *minimizer) sampleSmallRuns(run runs.Run) {
	small := run
	small.Driver = runs.Driver{Source: runs.FromSeed, Faults: run.Faults, Record: true}
	small.Nodes = min(run.Nodes, 3)
	small.SkipLinearizability = m.skipsHistory()
	small.SkipValidation = m.skipsValidation(run.SkipValidation)
	// Each round tries ten times as many seeds, with 1, 2, 3, 5, 8, 12 and more operations.
	for draws := uint64(30); draws <= 30_000; draws *= 10 {
		for ops := 1; ops <= run.Operations/2; ops += (ops + 1) / 2 {
			for seed := range draws {
				small.Seed = seed
				small.Operations = ops
				small.Clients = min(run.Clients, 1+int(seed)%ops)
				o, err := small.Do(nil)
				if err != nil {
					return // the simulation is invalid on so few nodes
				}

				o.Checks = run.Checks // a replay makes all checks
				if m.adoptIfSmaller(o, o.Run, randomSize(o)) || m.Spent > m.Budget/10 {
					return
				}
			}
		}
	}
}
