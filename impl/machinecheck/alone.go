package machinecheck

import "slices"

// This file has the experiments that need no disturbance.

// alone checks what one machine shows by itself.
func (s *session) alone(steps []Step) *Violation {
	return s.run(func(t *trial) {
		m, unused := t.start(), t.start()
		state, initial := t.snapshot(m), t.snapshot(unused)
		for _, step := range steps {
			if !m.can(step) {
				continue
			}
			before := state
			t.step(m, step)
			if state = t.snapshot(m); step.Kind == Read {
				t.expectState(pureRead, m, before, state)
			}
			t.expectState(separateStates, unused, initial, t.snapshot(unused))
		}
		t.expectStable(m, quickAttempts) // so that shrinking need not rely on one comparison
	})
}

func (s *session) checkPanics(steps []Step) *Violation {
	return s.run(func(t *trial) {
		m := t.start()
		for _, step := range steps {
			if m.can(step) {
				t.step(m, step)
			}
		}
	})
}

func (s *session) checkModel(steps []Step) *Violation {
	if s.Model == nil {
		return nil
	}
	return s.run(func(t *trial) {
		m := t.start()
		for upgrade := (Step{Kind: Upgrade}); m.can(upgrade); {
			t.step(m, upgrade)
		}
		upgrades := len(t.report.Steps)
		for _, step := range steps {
			if m.can(step) {
				t.step(m, step)
			}
		}

		t.calling("the Model", "")
		if wrong := t.Model(t.report.Steps[upgrades:]); wrong >= 0 {
			t.report.Steps, t.report.WrongResponse = slices.Clip(t.report.Steps[:upgrades+wrong+1]), true
			t.fail(rule{text: RuleModel}, "the Model rejects the last response of "+t.last().method())
		}
	})
}
