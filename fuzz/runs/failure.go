package runs

import (
	"slices"

	"multipaxos/checker/refine"
	"multipaxos/impl/sim"
)

// This file says what has failed in a run. A run has at most one Failure of each kind, in this
// order: a wrong step, a violation, and a wrong response. A run with neither of the last two may
// have a wrong history in their place.

// A Failure is a check that a run has failed.
type Failure struct {
	sim.Violation // the property, and how the run violated it
	Kind          FailureKind
	Step          *refine.Verdict // the details of a wrong step; nil for the other kinds
}

// A FailureKind says which check has found a Failure.
type FailureKind uint8

const (
	// KindViolation is a violated invariant of the simulator or the workload, or an exceeded limit
	// of time. If the run went on, Violation.Next leads to the other properties that it violated.
	KindViolation FailureKind = iota

	// KindWrongStep is the first step that the specification forbids.
	KindWrongStep

	// KindWrongResponse is the first response that no sequential order of the operations explains.
	// Only a run with KeepGoing looks for one, and it ends there.
	KindWrongResponse

	// KindWrongHistory is a history that has not passed the check at the end of the run.
	KindWrongHistory
)

// Refinement is the property that the specification allows every step.
const Refinement = "Refinement"

// StepFailure returns the Failure for a step that the specification forbids.
func StepFailure(step *refine.Verdict) Failure {
	return Failure{Kind: KindWrongStep, Property: Refinement, Detail: step.Error(), Event: step.Seq, Step: step}
}

// addFailure appends a failure, unless v is nil.
func (o *Outcome) addFailure(kind FailureKind, v *sim.Violation) {
	if v != nil {
		o.Failures = append(o.Failures, Failure{Kind: kind, Violation: *v})
	}
}

// failureOf returns the failure of a kind, or nil.
func (o *Outcome) failureOf(kind FailureKind) *Failure {
	if i := slices.IndexFunc(o.Failures, func(f Failure) bool { return f.Kind == kind }); i >= 0 {
		return &o.Failures[i]
	}
	return nil
}

// WrongStep returns the first step that the specification forbids, or nil.
func (o *Outcome) WrongStep() *refine.Verdict {
	if f := o.failureOf(KindWrongStep); f != nil {
		return f.Step
	}
	return nil
}

// Violation returns the failure of [KindViolation], or nil. It hides the field Result.Violation,
// which lacks the violations that this package finds, such as a broken invariant of the workload.
func (o *Outcome) Violation() *sim.Violation {
	if f := o.failureOf(KindViolation); f != nil {
		return &f.Violation
	}
	return nil
}

// WrongResponse returns the failure of [KindWrongResponse], or nil.
func (o *Outcome) WrongResponse() *sim.Violation {
	if f := o.failureOf(KindWrongResponse); f != nil {
		return &f.Violation
	}
	return nil
}

// BrokenInvariants names the specification's invariants and the predicates that the first wrong
// step violates. It returns nil if the step differs from the specification's action instead, or if
// no step is wrong.
func (o *Outcome) BrokenInvariants() []string {
	step := o.WrongStep()
	if step == nil {
		return nil
	}
	if !step.IsInvariant && !step.IsPredicate {
		return nil
	}
	return append([]string{step.Conjunct}, step.AlsoBroken...)
}
