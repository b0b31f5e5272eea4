package machinecheck

import "fmt"

// This file checks the user's own invariant, Checker.Invariant.
//
// The Invariant judges each command by the states before and after it. So two machines execute the
// same steps, one of them a command behind the other. To find what only a restore breaks, such as
// an index that Restore does not rebuild, further runs replace both machines from their snapshot
// every few steps. A trial makes the calls to the machines; see trial.go. Such a replacement is a
// disturbance: a step that must make no difference. Restore and restoreFrom (from a reader) fill
// new machines, catchUp and catchUpFrom fill machines that have an older state, and reopen restarts
// a machine from its disk.

var (
	applyKeepsInvariant   = rule{text: "Apply must keep the Invariant"}
	restoreKeepsInvariant = rule{text: "a restored machine must keep the Invariant",
		hint: "an index or a field that Restore does not reset and rebuild, or an Invariant that reads what is " +
			"not replicated"}
	reopenKeepsInvariant = rule{text: "a reopened store must keep the Invariant",
		hint: "an index or a field that Open does not rebuild"}
)

// CheckInvariant checks only the Invariant, and does not minimize the failing steps. It takes no
// snapshot of each state, so it is cheap enough for every simulated run.
func (c Checker) CheckInvariant(steps []Step) *Violation {
	return (&session{Checker: c, progress: new(Progress)}).checkInvariant(steps)
}

// checkRestoredInvariant finds what neither outputs nor snapshots show, such as a lost index that
// only the application's handlers read.
func (s *session) checkRestoredInvariant(steps []Step) *Violation {
	if !s.RestoredInvariant || s.Invariant == nil {
		return nil
	}
	kinds := []Kind{Restore}
	_, streams := s.closedMachine().(streamRestorer)
	if streams {
		kinds = append(kinds, restoreFrom)
	}
	if s.Reused {
		kinds = append(kinds, catchUp)
	}
	if s.Reused && streams {
		kinds = append(kinds, catchUpFrom)
	}
	if s.Reopen != nil {
		kinds = append(kinds, reopen)
	}
	for _, kind := range kinds {
		if v := s.tryAndShrink(s.checkInvariant, every(stride, steps, kind)); v != nil {
			return v
		}
	}
	return nil
}

func (s *session) checkInvariant(steps []Step) *Violation {
	if s.Invariant == nil {
		return nil
	}
	return s.run(func(t *trial) {
		before, after := t.start(), t.start()
		var laggards []*machine        // machines with an earlier state, into which the next catchUp restores
		suspect := applyKeepsInvariant // the rule to blame if the Invariant fails
		for _, step := range steps {
			switch {
			case step.Kind == Read || !after.supports(step): // the Invariant judges only commands
			case !step.isDisturbance():
				if output := t.step(after, step); step.Kind == Apply {
					t.expectInvariant(suspect, before, after, step.Input, output)
				}
				t.execute(before, step)
			case step.Kind == reopen:
				t.record(step)
				t.calling("Open", "")
				t.Reopen(before.Machine)
				t.Reopen(after.Machine)
				suspect = reopenKeepsInvariant
			default:
				t.record(step)
				state, version, targets := t.snapshot(after), after.version, laggards
				if step.Kind == catchUp || step.Kind == catchUpFrom {
					laggards = []*machine{before, after}
				} else {
					t.close(before)
					t.close(after)
				}
				if targets == nil {
					targets = []*machine{t.create(), t.create()}
				}
				before, after, suspect = targets[0], targets[1], restoreKeepsInvariant
				t.restore(before, step.Kind, version, state)
				t.restore(after, step.Kind, version, state)
			}
		}
	})
}

func (t *trial) expectInvariant(r rule, before, after *machine, command, output string) {
	t.calling("the Invariant", command)
	if err := t.Invariant(before.Machine, after.Machine, command, output); err != nil {
		t.fail(r, fmt.Sprintf("%v\n%s", err, change(t.snapshot(before), t.snapshot(after))))
	}
}

// change describes what the last command has done to the state.
func change(before, after string) string {
	if before == after {
		return "the state remains " + excerpt(after, 0)
	}
	return difference("states around the last command", [2]string{"before", "after"}, before, after)
}
