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

	"multipaxos/checker/host"
	"multipaxos/checker/space"
)

// An Outcome is the result of a search. Its Rules are those that had something to check.
type Outcome struct {
	space.Outcome
	Run    *Run     // Run is the counterexample. It is nil if there is none, as for Sometimes.
	Runs   int      // Runs is the number of random runs of Search.
	Seed   uint64   // Seed is the seed of the random run that failed.
	Unseen []string // Unseen lists the state that Explore could not compare.
}

// Explore visits every state of the model, and writes a shortest counterexample or the verdict to
// w. A violation is part of the Outcome. An error means that there is no verdict: the model is
// invalid, no run takes one of its orders, or a node is nondeterministic or has hidden state.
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
	begin, cpu := time.Now(), host.CPU()
	x, err := p.start()
	if err != nil {
		return Outcome{}, err
	}
	if x.err != nil {
		out := Outcome{Outcome: space.Outcome{Model: p.Name}}
		return out, p.reportViolation(w, &out, nil, x.err, nil)
	}
	e := &exploration{}
	if r, ok := x.nodes[0].(*remote); ok {
		if e.remote = true; r.state == "" && p.duplicates() {
			return Outcome{}, fmt.Errorf(
				`model %s: N1 reports no "state", so duplicated messages would make the search `+
					`endless: report one, or set "once" or "fifo"`, p.Name)
		}
	}
	if e.protocol, err = p.newProtocol(x); err == nil {
		err = e.search(ctx, w, o, budget)
	}
	e.Wall, e.CPU = time.Since(begin), host.CPU()-cpu
	if err != nil {
		return e.withoutVerdict(), fmt.Errorf("model %s: %w", p.Name, err)
	}
	if err := e.report(w); err != nil {
		return e.withoutVerdict(), err
	}
	return e.Outcome, nil
}

// An exploration is an exhaustive search and its result.
type exploration struct {
	Outcome
	protocol    *protocol
	remote      bool // remote reports whether the nodes are subprocesses.
	crossChecks int  // crossChecks is the number of runs that merged no states.
}

func (e *exploration) withoutVerdict() Outcome {
	out := e.Outcome
	out.Complete, out.Violation, out.Run = false, "", nil
	return out
}

func (e *exploration) search(ctx context.Context, w io.Writer, o space.Options, budget func(int) int) (err error) {
	p := e.protocol
	o.Quiet, o.Identity = true, fmt.Sprintf("%s size=%d before=%q actions=%q ignore=%q raft=%t", p.Name, p.Size,
		p.before, p.actions, p.Ignore, p.Raft)
	e.Outcome.Outcome, err = p.system().Explore(ctx, w, o)
	if err = cmp.Or(p.failure, err); err != nil || !e.Complete {
		return err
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
	e.Unseen = e.unseen()
	if e.Violation != "" {
		var report strings.Builder // The summary must not announce a violation that the replay refutes.
		if err := p.reportViolation(&report, &e.Outcome, p.turnsOf(e.Taken), errors.New(e.Violation), p); err != nil {
			return err
		}
		e.printSummary(w, "a violation ended it")
		fmt.Fprint(w, report.String())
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
			return strings.HasPrefix(rule, "sometimes ") || strings.HasPrefix(rule, "eventually ")
		})
	}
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

// turnsOf converts a counterexample of package space.
func (p *plan) turnsOf(path []space.Taken) (turns []turn) {
	done := make([]bool, len(p.actions))
	for _, s := range path {
		t := turn{node: s.Node + 1, input: input{order: s.Action}, action: noAction, hangs: s.Hangs()}
		if s.Message != nil {
			t.input, t.text = input{from: s.Message.From + 1, message: s.Message.Key}, s.Message.Body.(string)
		}
		for i, a := range p.actions {
			// The same order may be in May, Always and Crashes. The next state tells which.
			after, _ := s.Local.(*state)
			isMay := a.node == t.node && !done[i] && (after == nil || s.Err != nil || after.done[i])
			if a.order == t.order && (isMay || a.source == fromAlways || a.source == fromCrashes) {
				t.action, done[i] = i, true
				break
			}
		}
		turns = append(turns, t)
	}
	return turns
}
