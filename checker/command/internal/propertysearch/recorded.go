// Package propertysearch tests a user's TLA+ properties on runs of the code. Package evaluator
// follows whole runs quickly, and explains a violation. The replay of package tracetlc confirms
// each violation, describes each error, and does all the work where the evaluator cannot.
package propertysearch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"

	"multipaxos/checker/internal/evaluator"
	"multipaxos/checker/refine"
	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tracetlc"
	"multipaxos/impl/trace"
)

// These are the values of [evaluator.Span.Allowance] for one run. Beside a replay, a property may
// take about as long as the replay.
const alone, besideReplay = 2_000, 50_000

// leastAllowance is what a property may cost on a whole recorded run, however short. It takes
// seconds.
const leastAllowance = 30_000_000

// maxCost is the value of [evaluator.Span.MaxCost]. It keeps one evaluation below about a second.
const maxCost = 10_000_000

// shortReplay is the number of events up to which the replay confirms a whole run. Of a longer run
// it takes only the last step, because each step of a segment costs more than the step before.
const shortReplay = 250

var errUnavailable = errors.New("only TLC's replay can evaluate the properties")

func unavailable(reason any) error { return fmt.Errorf("%w: %v", errUnavailable, reason) }

// newEvaluator starts an evaluator. It takes from v the overrides of the specification, which
// depend on the version of the trace.
func newEvaluator(ctx context.Context, o tracetlc.Options, v tracetlc.Verdict) (*evaluator.Evaluator, error) {
	for _, p := range o.Added.Properties {
		if names := p.Mentions("TLCGet", "TLCSet"); len(names) > 0 {
			return nil, unavailable(p.Name + " uses " + names[0])
		}
	}
	eval, err := evaluator.Start(ctx, evaluator.Options{Dir: o.Dir, Added: *o.Added, Overrides: v.Overrides})
	if errors.Is(err, evaluator.ErrOtherJar) {
		err = unavailable(err)
	}
	return eval, err
}

// headerVerdict returns the verdict on the header of a trace, which has the overrides for its
// version. That is quick: without a segment to replay, Judge starts no TLC.
func headerVerdict(ctx context.Context, from tracetlc.Source, o tracetlc.Options) (tracetlc.Verdict, error) {
	blank := tracetlc.Events(from.Name, from.Header, nil)
	blank.From = math.MaxUint64
	verdicts, err := tracetlc.Judge(ctx, []tracetlc.Source{blank}, o)
	if err != nil {
		return tracetlc.Verdict{}, err
	}
	return verdicts[0], nil
}

// Recorded evaluates the properties on a trace. TLC replays only the violations, unless the
// evaluator is unavailable. If ctx ends first, Recorded still confirms the violations that the
// evaluator has reported, and each property without a result has a Gap.
func Recorded(ctx context.Context, from tracetlc.Source, o tracetlc.Options) (tracetlc.Verdict, error) {
	verdict, err := headerVerdict(ctx, from, o)
	if err != nil || verdict.Conjunct != "" {
		return verdict, err
	}
	for i := range verdict.Added.All() {
		verdict.Added.All()[i].Gap = "the check was interrupted" // until complete has the result
	}
	err = complete(ctx, from, verdict, o, alone)
	if ctx.Err() != nil {
		return verdict, confirmAfterInterrupt(context.WithoutCancel(ctx), from, verdict, o)
	}
	if errors.Is(err, errUnavailable) {
		if !o.Added.Rejected { // Then the replay only reports the mistake.
			fmt.Fprintf(os.Stderr, "this is much slower than usual, because %v\n", err)
		}
		verdicts, err := tracetlc.Judge(ctx, []tracetlc.Source{from}, o)
		if err != nil {
			return tracetlc.Verdict{}, err
		}
		return verdicts[0], nil
	}
	if isEdited(o.Dir) {
		fmt.Fprintln(os.Stderr, "not evaluated: your edits of actions and built-in properties; "+
			"run 'check verify --tlc'")
	}
	return verdict, err
}

// confirmAfterInterrupt gives a verdict to each property that complete has left with only a Seq.
func confirmAfterInterrupt(ctx context.Context, from tracetlc.Source, v tracetlc.Verdict, o tracetlc.Options) error {
	for i, r := range v.Added.All() {
		if r.Seq == 0 || !isOpen(r, v) {
			continue
		}
		announceConfirmation(r.Name)
		confirmed, err := confirm(ctx, from, o, r.Name, r.Seq)
		if err != nil {
			return err
		}
		v.Added.All()[i] = confirmed
	}
	return nil
}

// announceConfirmation explains why the command goes on after Ctrl-C.
func announceConfirmation(names string) {
	fmt.Fprintf(os.Stderr, "interrupted; TLC still confirms the violation of %s (press Ctrl-C again to quit)\n", names)
}

// Complete adds to the verdicts of a replay. It explains each violation, and evaluates each
// property of the past at the events that the replay has left out. Without the evaluator, the
// verdicts stay.
func Complete(ctx context.Context, sources []tracetlc.Source, verdicts []tracetlc.Verdict, o tracetlc.Options) error {
	for i, v := range verdicts {
		needed := slices.ContainsFunc(v.Added.All(), func(r property.Result) bool { return r.Violated || isOpen(r, v) })
		if !needed || len(o.Added.Properties) == 0 { // A Go predicate has a result too.
			continue
		}
		err := complete(ctx, sources[i], v, o, besideReplay)
		if errors.Is(err, errUnavailable) {
			fmt.Fprintf(os.Stderr, "%s: %v\n", v.Name, err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// isOpen reports whether the replay has accepted events at which it did not evaluate the property.
func isOpen(r property.Result, v tracetlc.Verdict) bool {
	return r.Gap != "" && !r.Violated && r.Error == "" && v.Conjunct == ""
}

func complete(ctx context.Context, from tracetlc.Source, v tracetlc.Verdict, o tracetlc.Options, allowance int) error {
	run, err := readStates(from)
	if err != nil {
		return err
	}
	eval, err := newEvaluator(ctx, o, v)
	if err != nil {
		return err
	}
	defer eval.Close()
	allowance = max(allowance, leastAllowance/max(int(run.Events), 1))
	all, spans := v.Added.All(), map[string]evaluator.Span{}
	for i, r := range all {
		if isOpen(r, v) && r.Events <= int(run.Events) {
			next := uint64(r.Events) + 1
			spans[r.Name] = evaluator.Span{From: next, To: run.Events, Allowance: allowance, MaxCost: maxCost}
		}
		all[i] = explain(eval, run, r)
	}

	// A very slow property gets its unlimited turn last, so that Ctrl-C keeps the other results.
	for {
		results, err := eval.First(run, spans)
		if err != nil {
			return cmp.Or(ctx.Err(), unavailable(err))
		}
		postponed := map[string]evaluator.Span{}
		for i, r := range all {
			span, isAsked := spans[r.Name]
			switch found := results[r.Name]; {
			case found.Abandoned:
				span.MaxCost = 0
				postponed[r.Name] = span
			case found.Seq != 0:
				all[i].Seq = found.Seq // The Gap stays until the replay has confirmed the violation.
			case isAsked:
				all[i].Events, all[i].Skipped, all[i].Gap = int(run.Events)-found.Skipped, found.Skipped, ""
			}
		}
		for i, r := range all {
			if results[r.Name].Seq == 0 {
				continue
			}
			confirmed, err := confirm(ctx, from, o, r.Name, r.Seq)
			if err != nil {
				return err
			}
			all[i] = explain(eval, run, confirmed)
		}
		if len(postponed) == 0 {
			return ctx.Err()
		}
		spans = postponed
	}
}

// readStates returns the states of a trace.
func readStates(from tracetlc.Source) (*evaluator.Run, error) {
	validator, err := refine.New(from.Header)
	if err != nil {
		return nil, unavailable("the Go validator does not know the state machine")
	}
	run := evaluator.NewRun(from.Header)
	validator.Watcher, run.Last = run, from.To
	next, err := from.Open()
	for err == nil {
		var e trace.Event
		e, err = next()
		if err == nil {
			validator.Step(&e)
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	if wrong := validator.End(); wrong != nil {
		return nil, unavailable(fmt.Sprint("the Go validator stops at event ", wrong.Seq))
	}
	return run, nil
}

// confirm returns the replay's result for a property that the evaluator found not to be TRUE after
// the event seq. That result is a violation or an error.
func confirm(ctx context.Context, from tracetlc.Source, o tracetlc.Options, name string,
	seq uint64) (property.Result, error) {
	for _, p := range o.Added.Properties {
		if p.Name != name {
			o.Added = o.Added.Without(p.Name)
		}
	}
	o.EveryEvent = false
	from.From, from.To, from.Whole = 0, seq, true
	if seq > shortReplay {
		from.From = seq
	}
	verdicts, err := tracetlc.Judge(ctx, []tracetlc.Source{from}, o)
	if err != nil {
		return property.Result{}, err
	}
	v, at := verdicts[0], o.Added.Properties[0].Place
	r := v.Added.All()[0]
	if v.Conjunct != "" && !r.Violated {
		r.Error = fmt.Sprintf("%s: the specification rejects event %d: %s %s", at, v.Seq, v.Conjunct, v.Field)
	} else if !r.Violated && r.Error == "" {
		r.Error = fmt.Sprintf("%s: TLC's replay does not confirm that the property fails at event %d", at, seq)
	}
	return r, nil
}

// explain replaces the values of a violation by the evaluator's explanation, if there is one.
func explain(eval *evaluator.Evaluator, run *evaluator.Run, r property.Result) property.Result {
	if r.Violated {
		results, _ := eval.Evaluate(run, map[string]evaluator.Span{r.Name: {From: r.Seq, To: r.Seq, Explain: true}})
		if found := results[r.Name]; found.Seq == r.Seq && !found.Failed {
			r.Values = found.Lines
		}
	}
	return r
}
