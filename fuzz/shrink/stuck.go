package shrink

import "time"

// This file makes it affordable to shrink a run that does not recover from its faults.
//
// Such a run fails only after sim.HealBound, which the nodes fill with thousands of heartbeats and
// retries. Each candidate that still fails costs as much, however short its script is, so the
// budget would last for only a few hundred improvements. So the shrinker first counts a candidate
// as stuck after a few seconds. That may lead it to a run that is only slow, so it keeps the result
// only if that run also fails after the full wait.

// shortWaits are the times after which a candidate counts as stuck, in the order of the attempts.
var shortWaits = []time.Duration{5 * time.Second, 15 * time.Second}

// minimizeImpatiently replaces the smallest run, which does not recover, by a smaller one that does
// not either. Each attempt spends at most two thirds of what is left of the budget.
func (m *minimizer) minimizeImpatiently() {
	for _, wait := range shortWaits {
		impatient := m.Run // the smallest failing run so far
		impatient.HealWithin = wait
		options := Options{Budget: max(1, (m.Budget-m.Spent)*2/3), Property: m.property}
		if m.progress != nil {
			options.Progress = func(r Result) {
				r.Spent += m.Spent
				r.Budget = m.Budget
				m.progress(r)
			}
		}
		small, err := Run(impatient, options) // shrinks it
		if err != nil {
			continue // with this wait, the run fails in another way
		}
		m.Runs += small.Runs
		m.Spent += small.Spent

		// Keep the result only if it still fails with the full wait.
		patient := small.Run
		patient.HealWithin = 0
		if outcome, err := patient.Do(nil); err == nil && m.adoptIfSmaller(outcome, patient, nil) {
			return
		}
	}
}
