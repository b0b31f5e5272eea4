package machinecheck

import (
	"fmt"
	"slices"
)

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

// CheckInvariant checks only the Invariant, and does not shrink. It takes no snapshot of each state,
// so it is cheap enough for every simulated run.
func (c Checker) CheckInvariant(steps []Step) *Violation {
	return (&session{Checker: c, progress: new(Progress)}).checkInvariant(steps)
}

func (s *session) checkInvariant(steps []Step) *Violation {
	if s.Invariant == nil {
		return nil
	}
	return s.run(func(t *trial) {
		before, after := t.start(), t.start()
		for _, step := range steps {
			if step.Kind == Read || !after.can(step) {
				continue
			}
			if output := t.step(after, step); step.Kind == Apply {
				t.calling("the Invariant", step.Input)
				if err := t.Invariant(before.Machine, after.Machine, step.Input, output); err != nil {
					t.fail(rule{text: "Apply must keep the Invariant"},
						fmt.Sprintf("%v\n%s", err, change(t.snapshot(before), t.snapshot(after))))
				}
			}
			t.execute(before, step)
		}
	})
}

func change(before, after string) string {
	if before == after {
		return "the state remains " + excerpt(after, 0)
	}
	return difference("states around the last command", [2]string{"before", "after"}, before, after)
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
