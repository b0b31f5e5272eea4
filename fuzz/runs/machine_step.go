package runs

import "strings"

// A trace has no state machine, because a snapshot after each step would make every run slow. So
// trace validation notices a damaged machine only by a later output or checkpoint, and would blame
// that later step. This file finds the step that did the damage.

// FindDamagedMachine returns o with the wrong step for a report. If an output or a checkpoint is
// wrong, it repeats the run, and compares the node's machine with the validator's after each step.
// The first step after which they differ becomes the wrong step.
func (o *Outcome) FindDamagedMachine() (*Outcome, error) {
	if o.SkipValidation || !o.mayComeFromMachine() {
		return o, nil
	}
	r := o.Run
	r.CompareMachines = true
	r.SkipLinearizability = true
	noticed := o.WrongStep()
	if noticed != nil {
		r.StopAfterEvent = noticed.Seq
	}
	again, err := r.Do(nil)
	if err != nil {
		return nil, err
	}
	damage := again.WrongStep()
	if damage == nil || noticed != nil && noticed.Seq <= damage.Seq {
		return o, nil
	}
	corrected := *o
	corrected.Failures = []Failure{StepFailure(damage)}
	for _, f := range o.Failures {
		if f.Kind != KindWrongStep {
			corrected.Failures = append(corrected.Failures, f)
		}
	}
	return &corrected, nil
}

// mayComeFromMachine reports whether a damaged machine would explain the run's first failure.
func (o *Outcome) mayComeFromMachine() bool {
	if step := o.WrongStep(); step != nil {
		return strings.HasSuffix(step.Field, "output") || strings.HasSuffix(step.Field, "machine")
	}
	return CheckOf(o.Cause()) == Linearizability || o.Cause() == "SameState"
}
