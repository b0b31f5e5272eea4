package runs

import (
	"cmp"
	"errors"
	"io"
	"time"

	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/impl/workload"
)

// Package sim executes a cluster in one goroutine and in virtual time. It knows nothing of the
// checkers. This file turns a Run into sim.Options, and connects the checkers to the two records
// that a run leaves:
//
//   - The trace has every step of every node. Trace validation compares it with the specification.
//   - The history has the clients' calls and responses. It must be linearizable.
//
// Do picks the driver, doActs or doRandom sets its options, execute adds the checks, and simulate
// calls sim.Run.

// Do runs r with its checks, and writes the trace to traceTo unless that is nil. The Outcome
// reports a failed check. An error means that there is no verdict: r is invalid, or a step has not
// returned, and the error is then a *Stalled.
func (r Run) Do(traceTo io.Writer) (*Outcome, error) {
	if r.IsRandom() {
		return r.doRandom(traceTo)
	}
	if r.NewScheduler == nil {
		r = r.Canonical()
	}
	if isTrial := r.maxSteps != 0; !isTrial {
		if err := r.Validate(); err != nil {
			return nil, err
		}
	}

	scheduler := Follow(r.Acts)
	if r.NewScheduler != nil {
		scheduler = r.NewScheduler()
	}
	if closer, ok := scheduler.(interface{ Close() }); ok {
		defer closer.Close()
	}
	if r.Record {
		return r.recordActs(scheduler, traceTo)
	}
	return r.doActs(scheduler, traceTo)
}

// doRandom does a run from a seed or from choices.
func (r Run) doRandom(traceTo io.Writer) (*Outcome, error) {
	w, err := workload.New(r.Machine)
	if err != nil {
		return nil, err
	}
	chooser := sim.Seeded(r.Seed)
	if r.Source == FromChoices {
		chooser = &sim.Recorded{Choices: r.Choices}
		r.Seed = 0 // the headers of the trace and the history must not depend on it
	} else if r.Swarm {
		r.Faults = sim.Swarm(chooser)
	}
	recording := &sim.Recording{Chooser: chooser}
	if r.Record {
		chooser = recording
	}

	o, err := r.execute(w, sim.Options{Faults: r.Faults, Next: w.Next}, chooser, traceTo)
	if stalled, ok := errors.AsType[*Stalled](err); ok && r.Source == FromChoices {
		return nil, stalled.save("a run by choices", r)
	}
	if o != nil && r.Record {
		// The outcome's run then repeats the recorded choices.
		o.Driver = Driver{Source: FromChoices, Faults: r.Faults, Choices: recording.Choices}
	}
	return o, err
}

// Budget is the number of steps and acts after which a run from acts violates the property Budget.
// The longest known run of the correct protocol takes 153,000: six removed nodes catch up slowly.
const Budget = 400_000

// ShortSearch is the default SearchTimeout of a run from acts. Porcupine's search only confirms a
// faster check, which follows the order of the log, and takes either about a millisecond or far too
// long. So a higher limit would only take time from other runs. On instrumented code, a search
// takes over ten times its limit, which must stay well within the 60 s that Go's fuzzer gives an
// input.
const ShortSearch = 100 * time.Millisecond

// doActs does a run in which the simulator asks a Scheduler before each event.
func (r Run) doActs(scheduler sim.Scheduler, traceTo io.Writer) (*Outcome, error) {
	w, err := workload.New(r.Machine)
	if err != nil {
		return nil, err
	}
	options := sim.Options{
		Scheduler: scheduler,
		Next:      newOperationSource(r.Cluster, w).next,
		MaxSteps:  cmp.Or(r.maxSteps, Budget),

		// The faults must outlast a long run such as LongLife, where an operation takes 4 ms.
		Limit: max(30*time.Minute, time.Duration(r.Operations)*10*time.Millisecond),

		Probe:        r.Probe,
		ProbeRead:    w.Read,
		ProbeEndless: r.ProbeEndless,
	}
	if r.Probe != nil || r.ProbeEvery > 0 {
		if options.ProbeWrite, err = probeWrite(r.Machine); err != nil {
			return nil, err
		}
	}

	// The Scheduler is used up after this run, so the outcome must not have it.
	r.NewScheduler = nil
	r.Record = false
	r.maxSteps = 0

	alwaysZero := &sim.Recorded{} // the acts decide, so nothing is left to chance
	o, err := r.execute(w, options, alwaysZero, traceTo)
	if stalled, ok := errors.AsType[*Stalled](err); ok {
		return nil, stalled.saveActs(r, scheduler)
	}
	// A failure must repeat from its acts. A run that has passed keeps all its operations, which
	// its replay then checks too.
	if o != nil && !o.passed() {
		o.Operations -= o.SkippedCalls
	}
	return o, err
}

// execute runs the simulator and the checks. The caller's options say what drives the run, and
// execute adds the others.
func (r Run) execute(w workload.Workload, options sim.Options, chooser sim.Chooser,
	traceTo io.Writer) (*Outcome, error) {
	w.NewMachine = withOneInitialState(w.NewMachine)
	history := newHistoryRecorder(r, w)
	r.Progress = nil // a repetition of the outcome's run must not report to this caller

	options.Shape = r.Shape
	options.AskAhead = r.AskAhead
	options.NewMachine = w.NewMachine
	if r.Reads {
		options.Reads = w.ReadOnly
	}
	options.DroppedRules = r.DroppedRules
	options.Watch = r.Watchdog
	options.MaxSilence = r.maxSilence()
	options.HealWithin = r.HealWithin
	options.Until = r.Until
	options.RecordEvents = r.RecordEvents
	options.Observer = history
	if err := options.Validate(); err != nil {
		return nil, err
	}

	checks := &checkers{workload: w, linearOptions: r.linearOptions()}
	if traceTo != nil || r.needsTrace() {
		header := options.Header(r.Seed, r.Machine, map[string]string{"command": r.recordedCommand()})
		if traceTo == nil && r.SkipValidation {
			header.Quorum = 1 // nothing reads it, and edited code may name one that no trace allows
		}
		options.Trace = trace.NewRecorder(traceTo, header)
		options.Trace.Observe(checks.checkStep)
		if err := checks.followSteps(r.Checks, header); err != nil {
			return nil, err
		}
		if r.CheckArgument {
			options.BrokenRules = checks.takeBrokenRules
		}
	}
	// A run has one condition to end by: StopAfterEvent overrides KeepGoing, which overrides Until.
	if r.KeepGoing {
		checks.checkEachResponse(history, options.Trace, r.Sessions)
		options.Until = checks.responses.hasFailed
	}
	if recorder := options.Trace; r.StopAfterEvent != 0 && recorder != nil {
		options.Until = func() bool { return recorder.Seq() >= r.StopAfterEvent }
	}

	outcome, err := r.simulate(options, chooser, history)
	if err != nil {
		return nil, err
	}
	return outcome, checks.finish(outcome, options)
}

// simulate runs the simulator, and completes the trace and the history. The Outcome has no Failures
// yet.
func (r Run) simulate(options sim.Options, chooser sim.Chooser, history *historyRecorder) (*Outcome, error) {
	result, err := sim.Run(options, chooser)
	if err != nil && result.Violation == nil { // there is no run so far to keep
		return nil, r.wrapStall(err, result, nil)
	}

	outcome := &Outcome{Run: r, Result: result, History: history.recorder.History()}
	if err != nil {
		// A handler has not returned, and the run is traced, so the error keeps the run so far. The
		// checkers must not run, because they call the state machine, and the endless loop may be
		// there.
		outcome.addFailure(KindViolation, result.Violation)
		return nil, errors.Join(r.wrapStall(err, result, outcome), options.Trace.Close())
	}
	// The nodes reject the commands of evicted sessions, so the history must show those as no-ops.
	if r.Sessions > 0 {
		maskEvicted(outcome.History.Events, r.Sessions)
	}
	if options.Trace != nil {
		if err := options.Trace.Close(); err != nil {
			return nil, err
		}
	}
	return outcome, nil
}
