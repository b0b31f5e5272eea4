package runs

import (
	"cmp"

	"multipaxos/checker/linear"
	"multipaxos/checker/predicate"
	"multipaxos/checker/refine"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/impl/workload"
)

// The simulator checks its own invariants, such as agreement, and ends a run at the first
// violation. This file adds the other checks. Some follow the run as it happens, so that its trace
// need not be stored. The others need the whole history, and wait for the end.
//
// One bug usually fails several checks, and the check that is nearest to the cause says the most.
// So a later check never replaces the violation of an earlier one.

// checks has the state of the checks of one run.
//
// No method of an exported type may take or return it. Go would then compile the validator's
// generic types again in every package that imports this one.
type checks struct {
	workload      workload.Workload
	linearOptions linear.Options

	validator  *refine.Validator // nil if trace validation is skipped
	cuts       trace.Cuts        // the links that are cut at present
	crossedCut *sim.Violation    // the first message that crossed a cut link

	anomalies *anomalyDetector // nil unless the run keeps going after violations
}

// validateSteps starts to check each event that the recorder gets: the specification must allow the
// step, and no message may cross a partition. extra may be nil.
func (c *checks) validateSteps(steps *trace.Recorder, header trace.Header, extra predicate.NewWatcher) error {
	// The workload's machines share a cache of verified signatures, which the validator's then use
	// too.
	validator, err := refine.NewWith(header, c.workload.NewMachine)
	if err != nil {
		return err
	}
	if extra != nil {
		validator.Watcher = extra(header)
	}
	c.validator = validator
	steps.Observe(c.checkStep)
	return nil
}

func (c *checks) checkStep(e *trace.Event) {
	c.validator.Step(e)
	if err := c.cuts.Step(e); err != nil && c.crossedCut == nil {
		c.crossedCut = &sim.Violation{Property: "Partition", Detail: err.Error(), Event: e.Seq}
	}
}

// detectAnomalies starts to check the history after each response. steps is nil if the run is not
// traced.
func (c *checks) detectAnomalies(history *historyRecorder, steps *trace.Recorder, sessions int) {
	c.anomalies = &anomalyDetector{
		history:  history.recorder,
		trace:    steps,
		options:  c.linearOptions,
		sessions: sessions,
	}
	history.afterResponse = c.anomalies.check
}

// finish adds the verdicts to the outcome of a run that had these options. An error means that the
// history is malformed.
func (c *checks) finish(o *Outcome, options sim.Options) (err error) {
	if c.anomalies != nil {
		o.Anomaly = c.anomalies.found
	}
	if c.validator != nil {
		o.Refinement = c.validator.End()
		o.Violation = cmp.Or(o.Violation, c.crossedCut)
	}

	if !o.SkipLinearizability {
		err = o.checkHistory(c.linearOptions)
		if o.Failure() == "" {
			o.Violation = o.checkInvariant(c.workload)
		}
	}

	// A scheduler may delay messages arbitrarily, so its runs have no time limits.
	if o.Failure() == "" && options.Scheduler == nil {
		o.Violation = o.checkTiming()
		if o.Violation != nil && options.Trace != nil {
			o.Violation.Event = options.Trace.Seq() // No step is at fault, so pages show the last one.
		}
	}

	// A node's wrong report of its durable state does not affect the run, so it comes last.
	if v := o.Misreported; v != nil && o.drops(v.Property) {
		o.Rules = append(o.Rules, *v)
	} else if o.violation() == nil {
		o.Violation = v
	}
	return err
}
