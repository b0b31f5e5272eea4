package machinecheck

import "slices"

// This file has the checks that need no second, disturbed machine for comparison.
//
// Each is an experiment: it runs a list of steps, such as commands and queries, on a new instance
// of the user's state machine, and returns the first broken rule. session.run provides the trial t,
// which makes all calls to the machine, and records the steps in t.report. Its expect methods take
// a rule, such as pureRead, and end the experiment if that rule is broken.

// checkAlone checks that Read changes nothing, that a step does not change another machine, and
// that Snapshot returns the same bytes each time.
func (s *session) checkAlone(steps []Step) *Violation {
	return s.run(func(t *trial) {
		m, unused := t.start(), t.start()
		state, initial := t.snapshot(m), t.snapshot(unused)
		for _, step := range steps {
			if !m.supports(step) {
				continue
			}
			before := state
			t.step(m, step)
			if state = t.snapshot(m); step.Kind == Read {
				t.expectState(pureRead, m, before, state)
			}
			t.expectState(separateStates, unused, initial, t.snapshot(unused))
		}
		t.expectStable(m, quickAttempts) // repeated, because a random Snapshot may agree by chance
	})
}

// checkPanics only executes the steps. The trial reports a panic.
func (s *session) checkPanics(steps []Step) *Violation {
	return s.run(func(t *trial) {
		m := t.start()
		for _, step := range steps {
			if m.supports(step) {
				t.step(m, step)
			}
		}
	})
}

// checkModel executes the steps in the machine's highest version, and asks Checker.Model whether
// their outputs are right.
func (s *session) checkModel(steps []Step) *Violation {
	if s.Model == nil {
		return nil
	}
	return s.run(func(t *trial) {
		m := t.start()
		for upgrade := (Step{Kind: Upgrade}); m.supports(upgrade); {
			t.step(m, upgrade)
		}
		upgrades := len(t.report.Steps)
		for _, step := range steps {
			if m.supports(step) {
				t.step(m, step)
			}
		}

		// calling names the running code for the report of a panic or a hang.
		t.calling("the Model", "")
		if wrongIndex := t.Model(t.report.Steps[upgrades:]); wrongIndex >= 0 {
			t.report.Steps, t.report.WrongResponse = slices.Clip(t.report.Steps[:upgrades+wrongIndex+1]), true
			t.fail(rule{text: RuleModel}, "the Model rejects the last response of "+t.last().method())
		}
	})
}
