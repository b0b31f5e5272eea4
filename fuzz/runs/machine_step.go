package runs

import (
	"slices"
	"strings"
)

// A trace has no state machine, because a snapshot after each step would make every run slow. So
// trace validation notices a damaged machine only by a later output or checkpoint, and would blame
// that later step. This file finds the step that did the damage.

// FindDamagedMachine corrects the wrong step of o, which is the outcome of r. If an output or a
// checkpoint is wrong, it repeats the run, and compares the node's machine with the validator's
// after each step. The first step after which they differ becomes the wrong step.
func (r Repro) FindDamagedMachine(o *Outcome) error {
	if o.SkipValidation || !o.mayComeFromMachine() {
		return nil
	}
	checks := &r.Simulation.Checks
	if r.Schedule != nil {
		r.Schedule = new(*r.Schedule)
		checks = &r.Schedule.Checks
	}
	checks.CompareMachines = true
	checks.SkipLinearizability = true
	noticed := o.WrongStep()
	if noticed != nil {
		checks.StopAfterEvent = noticed.Seq
	}
	again, err := r.Run(nil)
	if err != nil {
		return err
	}
	switch damage := again.WrongStep(); {
	case damage == nil:
	case noticed == nil:
		o.Failures = slices.Insert(o.Failures, 0, StepFailure(damage))
	case damage.Seq < noticed.Seq:
		o.Failures[0] = StepFailure(damage)
	}
	return nil
}

// mayComeFromMachine reports whether a damaged machine would explain the run's first failure.
func (o *Outcome) mayComeFromMachine() bool {
	if step := o.WrongStep(); step != nil {
		return strings.HasSuffix(step.Field, "output") || strings.HasSuffix(step.Field, "machine")
	}
	return CheckOf(o.Cause()) == Linearizability || o.Cause() == "SameState"
}
