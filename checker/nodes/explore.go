package nodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"multipaxos/checker/space"
	"multipaxos/internal/system/usage"
)

// An Outcome is the result of a search. Its Rules are those that a run could have broken.
type Outcome struct {
	space.Outcome
	Run    *Run     // Run is the counterexample. It is nil if there is none, as for Sometimes.
	Runs   int      // Runs is the number of random runs of Search.
	Seed   uint64   // Seed is the seed of the random run that failed.
	Unseen []string // Unseen lists the state that Explore could not compare.
	// Evidence holds runs that are no confirmed counterexample: the steps to an abort or a hang of
	// a subprocess or to another error, and a failure that could not be repeated.
	Evidence []*Run
	// Warnings lists signs that the model is not what its author meant.
	Warnings []string
}

// Explore visits every state of the model, and writes a shortest counterexample or the verdict to
// w. A violation is part of the Outcome. An error means that there is no verdict: the model is
// invalid, no run takes one of its orders, or a node is nondeterministic or has hidden state. The
// steps that led to it, if any, are written to w and are in Outcome.Evidence.
func (m Model) Explore(ctx context.Context, w io.Writer, o space.Options) (Outcome, error) {
	p, err := m.plan()
	if err != nil {
		return Outcome{}, err
	}
	return p.explore(ctx, w, o, crossCheckSteps)
}

// explore is Explore with a budget of steps for the cross-check, given the number of states.
func (p *plan) explore(ctx context.Context, w io.Writer, o space.Options, budget func(int) int) (Outcome, error) {
	if len(p.Often) > 0 && len(p.actions) == len(p.Often) {
		return Outcome{}, fmt.Errorf("model %s: an exhaustive search does not use Often: list orders in May, "+
			"or set Steps for random runs", p.Name)
	}
	e := &exploration{}
	e.Model = p.Name
	if err := e.run(ctx, w, p, o, budget); err != nil {
		return p.withoutVerdict(w, e.Outcome, err)
	}
	return e.Outcome, nil
}

// An exploration is an exhaustive search and its result.
type exploration struct {
	Outcome
	setup       *execution
	protocol    *protocol
	remote      bool // remote reports whether the nodes are subprocesses.
	crossChecks int  // crossChecks is the number of runs that merged no states.
}

var errTimeLimit = errors.New("the limit of time")

func (e *exploration) run(ctx context.Context, w io.Writer, p *plan, o space.Options, budget func(int) int) (err error) {
	p.interrupt = ctx.Done()
	if o.MaxTime > 0 { // The limit also covers the setup and the cross-check.
		var cancel func()
		ctx, cancel = context.WithTimeoutCause(ctx, o.MaxTime, errTimeLimit)
		defer cancel()
	}

	begin, cpu := time.Now(), usage.Self().CPU
	if e.setup, err = p.start(); err != nil {
		return err
	}
	if e.setup.err != nil {
		if err = p.confirm(&e.Outcome, e.setup, nil); err == nil {
			e.Run.print(w, "VIOLATION of")
		}
		return err
	}
	if r, ok := e.setup.users[0].(*remote); ok {
		if e.remote = true; r.state == "" && p.duplicates() {
			return errors.New(`N1 reports no "state", so duplicated messages would make the search endless: ` +
				`report one, or choose the network once, fifo or tcp`)
		}
	}
	if e.protocol, err = p.newProtocol(e.setup); err == nil {
		err = e.search(ctx, w, o, budget)
	}
	if e.Stopped == "an interrupt" && context.Cause(ctx) == errTimeLimit {
		e.Stopped = errTimeLimit.Error()
	}
	if e.Wall, e.CPU = time.Since(begin), usage.Self().CPU-cpu; err != nil {
		return err
	}
	return e.report(w)
}

func (e *exploration) search(ctx context.Context, w io.Writer, o space.Options, budget func(int) int) (err error) {
	p := e.protocol
	o.Quiet = true
	// The reads of a checkpoint with the former identity were not checked, so its visited states
	// cannot be trusted.
	o.FormerIdentity = fmt.Sprintf("%s size=%d before=%q actions=%q ignore=%q raft=%t", p.Name, p.Size, p.before,
		p.actions, p.Ignore, p.Raft)
	o.Identity = fmt.Sprintf("%s tcp=%t workload=%q", o.FormerIdentity, p.TCP, p.Workload)
	e.Outcome.Outcome, err = p.system().Explore(ctx, w, o)
	switch {
	case isModelError(err) && len(e.Taken) > 0:
		return e.path(err).withEvidence(err)
	case p.failed != nil: // The search has no path to this step, but the node's own inputs are known.
		return p.failed.alone(p.plan).withEvidence(p.failure)
	case cmp.Or(p.failure, err) != nil || !e.Complete:
		return cmp.Or(p.failure, err)
	}
	if e.crossChecks, err = p.crossCheck(ctx, budget(e.States)); err == nil && ctx.Err() != nil {
		e.Complete, e.Stopped = false, "an interrupt"
	}
	return err
}

// report completes the Outcome and prints it.
func (e *exploration) report(w io.Writer) error {
	p := e.protocol
	var vacuous []string
	e.Rules, vacuous = p.rules(p.coverage)
	e.Unseen, e.Warnings = e.unseen(), p.warnings(p.coverage)
	if e.Violation != "" {
		if err := p.confirm(&e.Outcome, e.path(errors.New(e.Violation)), p); err != nil {
			return err
		}
		e.printSummary(w, "a violation ended it")
		e.Run.print(w, "VIOLATION of")
		printList(w, "WARNING", e.Warnings)
		return nil
	}
	if e.Complete {
		if err := p.checkTaken(p.coverage, false); err != nil {
			return err
		}
	}
	switch {
	case len(e.Missing) > 0:
		e.Complete, e.Violation = false, fmt.Sprintf("sometimes: no run reaches %s", quoteAll(e.Missing))
		e.printSummary(w, "all were visited")
		fmt.Fprintf(w, "VIOLATION of model %s: %s\n", p.Name, e.Violation)
		printList(w, "WARNING", e.Warnings)
		return nil
	case e.Complete:
		e.printSummary(w, "complete")
		fmt.Fprintln(w, "  Complete: no run of this model breaks a rule.")
	default:
		e.printSummary(w, "not complete: "+e.Stopped+" ended it")
		fmt.Fprintf(w,
			"  Not complete: no run of up to %d steps breaks a safety rule. Longer ones were not all tried.\n",
			max(0, e.Depth-1))
		e.Rules = slices.DeleteFunc(e.Rules, func(rule string) bool {
			return slices.Contains([]string{"sometimes", "eventually", "recoverable"}, kind(rule))
		})
	}
	printList(w, "WARNING", e.Warnings)
	printList(w, "Steps", p.describeSteps(false))
	printList(w, "Rules checked", e.Rules)
	printList(w, "Nothing to check", vacuous)
	printList(w, "Reached", p.coverage.reached())
	printList(w, "Not seen", e.Unseen)
	if e.Complete {
		fmt.Fprintf(w, "  No hidden state showed in %d random runs that merge no states. That is no proof.\n",
			e.crossChecks)
	}
	notTried := []string{"more nodes", "other orders", "anything that depends on clocks"}
	if isServer(e.setup.nodes[0]) {
		notTried = []string{"more nodes", "other orders", "other schedules of the goroutines within a step"}
	}
	if len(p.Often) > 0 {
		notTried = append(notTried, "the orders in Often")
	}
	printList(w, "Not tried", notTried)
	return nil
}

func (e *exploration) printSummary(w io.Writer, verdict string) {
	fmt.Fprintf(w, "%s: %d states, depth %d; %s\n", e.Model, e.States, e.Depth, verdict)
	seconds, unit := e.CPU.Seconds(), "CPU-s"
	if e.remote { // The CPU time of running children is not available.
		seconds, unit = e.Wall.Seconds(), "s"
	}
	fmt.Fprintf(w, "  %.2f %s, %.0f states/%s, %.1f MB", seconds, unit, float64(e.States)/max(1e-9, seconds), unit,
		float64(e.TableBytes)/1e6)
	if !e.Exact {
		fmt.Fprintf(w, "; probability of a hash collision about %.1g", math.Pow(float64(e.States), 2)/math.Pow(2, 65))
	}
	fmt.Fprintln(w)
}

func (e *exploration) unseen() (list []string) {
	if isServer(e.setup.nodes[0]) { // No states were merged.
		return nil
	}
	if e.remote {
		return []string{`variables that a node leaves out of "state"`}
	}
	d := &e.protocol.digest
	if len(d.skipped) > 0 {
		list = append(list, "the ignored fields "+strings.Join(slices.Sorted(maps.Keys(d.skipped)), ", "))
	}
	if len(d.funcs) > 0 {
		names := slices.Sorted(maps.Keys(d.funcs))
		list = append(list, "variables captured by the func fields "+strings.Join(names, ", "))
	}
	return append(list, "global variables")
}

// describeSteps lists what can happen in a run.
func (p *plan) describeSteps(random bool) (list []string) {
	if len(p.May) > 0 {
		list = append(list, strings.Join(p.May, ", ")+", each once")
	}
	if len(p.Timeouts) > 0 {
		list = append(list, strings.Join(p.Timeouts, ", ")+" in reserve for progress")
	}
	repeated := p.Always
	if random {
		repeated = slices.Compact(slices.Concat(repeated, p.Often))
	}
	if len(repeated) > 0 {
		list = append(list, strings.Join(repeated, ", ")+" at any node")
	}
	if p.Crashes > 0 {
		list = append(list, fmt.Sprintf("crashes: up to %d", p.Crashes))
	}
	switch {
	case p.TCP:
		return append(list, "each connection delivers in order, may stall, and loses a suffix at a reconnect or crash")
	case p.FIFO:
		return append(list, "each link delivers in order, and may stall")
	case p.Once:
		return append(list, "messages are delayed, reordered or lost")
	}
	return append(list, "messages are delayed, reordered, duplicated or lost")
}

func printList(w io.Writer, title string, list []string) {
	if len(list) > 0 {
		fmt.Fprintf(w, "  %s: %s.\n", title, printable(strings.Join(list, "; ")))
	}
}

func quoteAll(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = fmt.Sprintf("%q", name)
	}
	return strings.Join(quoted, ", ")
}

// path returns the steps that the search took to a violation or an error.
func (e *exploration) path(err error) *execution {
	p := e.protocol
	x := &execution{plan: p.plan, first: e.setup.first, err: err}
	states := slices.Clone(p.initial)
	for _, s := range e.Taken {
		t := turn{node: s.Node + 1, order: s.Action, action: noAction, hangs: s.Hangs()}
		if t.hangs {
			x.err = s.Err
		}
		switch {
		case s.Message != nil:
			t.input, t.text = input{from: s.Message.From + 1, message: s.Message.Key}, s.Message.Body.(string)
		case t.hangs: // Package space asks for all orders at once, and cannot tell which one hangs.
			key := p.running.Load()
			t.input, t.action = key.in, key.action
		default:
			t.action = p.actionOf(states[s.Node], s)
		}
		if step := p.steps[stepKey{states[s.Node], t.input, t.action}]; step != nil && step.to != nil {
			t.out, t.status, states[s.Node] = &Out{sent: step.sent, answers: step.answers}, &step.to.status, step.to
		}
		x.turns = append(x.turns, t)
	}
	return x
}

// actionOf returns the action that a node took in a state. The same order may be in May, Always and
// Crashes; the next state tells which it was.
func (p *protocol) actionOf(from *state, s space.Taken) int {
	for i, a := range p.actions {
		t := p.steps[stepKey{from, input{order: s.Action}, i}]
		if t != nil && (a.source == fromCrashes) == s.Crash && (t.err != nil || t.to == s.Local) {
			return i
		}
	}
	return noAction
}

// alone returns the inputs of the node that took a step, from its start up to that step.
func (t *transition) alone(p *plan) *execution {
	x := &execution{plan: p}
	for l := t.inputs.with(t.in); l != nil; l = l.previous {
		x.turns = append(x.turns, turn{node: t.from.id, input: l.in, text: l.in.message})
	}
	slices.Reverse(x.turns)
	return x
}
