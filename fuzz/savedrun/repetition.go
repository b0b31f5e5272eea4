package savedrun

import (
	"fmt"
	"slices"
	"time"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/trace"
)

// This file finds the point from which a stuck run only repeats itself.
//
// A run is only known to be stuck after a minute of virtual time, which the nodes fill with
// heartbeats and retries. A saved run keeps those steps, because its replay needs them for the
// verdict. But a reader needs only their first round, so the report and the pages end there.
//
// Even a stuck cluster does something new now and then: it writes a checkpoint, or tries another
// route. If each such step counted, one late in the wait would keep all of it.

// rareSteps says that up to one in so many steps of the wait may be of kinds that are not shown.
const rareSteps = 10

// A Repetition says from where a stuck run only repeats itself.
type Repetition struct {
	Event uint64 // by this event, each common kind of step (see kindOf) of the wait has occurred
	Steps int    // the steps up to that event
}

// findRepetition returns the zero value unless the run is stuck, and ends by repeating itself. It
// also returns the zero value if a bug has made the trace contradict itself, because an error would
// lose the whole report.
func (f *File) findRepetition(o *runs.Outcome) Repetition {
	since, ok := stuckSince(o)
	if !ok {
		return Repetition{}
	}
	r, err := f.openTrace()
	if err != nil {
		return Repetition{}
	}
	defer r.Close()

	var kinds []*kindOfStep // those of the wait, in the order of their first steps
	byName := map[string]*kindOfStep{}
	var steps, stepsOfWait int
	e, err := r.Next()
	for ; err == nil && e.Action != trace.End; e, err = r.Next() {
		if e.Action != trace.Crash && (!e.IsStep() || e.Action == trace.Cancel) {
			continue // the report's count of steps leaves these events out, too
		}
		steps++
		if e.Time <= since {
			continue
		}
		name := kindOf(&e)
		if byName[name] == nil {
			byName[name] = &kindOfStep{first: Repetition{e.Seq, steps}}
			kinds = append(kinds, byName[name])
		}
		byName[name].count++
		stepsOfWait++
	}
	round := firstRound(kinds, stepsOfWait)
	if err != nil || round.Steps == steps {
		return Repetition{}
	}
	return round
}

// A kindOfStep counts the steps of one kind during the wait.
type kindOfStep struct {
	first Repetition
	count int
}

// firstRound returns the first step of the last kind that matters: the kinds that begin later have
// only a rare part of all steps.
func firstRound(kinds []*kindOfStep, steps int) Repetition {
	later := 0
	for _, k := range slices.Backward(kinds) {
		if later += k.count; later > steps/rareSteps {
			return k.first
		}
	}
	return Repetition{}
}

// stuckSince returns the time of the stuck call, or of the end of the faults if that is later.
func stuckSince(o *runs.Outcome) (since time.Duration, ok bool) {
	if o.Stuck == nil {
		return 0, false
	}
	for _, e := range slices.Backward(o.History.Events) {
		isStuckCall := e.Kind == linear.Call && e.Client == uint64(o.Stuck.Client)
		endsFaults := e.Kind == linear.Note && e.Note == linear.NoteHeal
		if isStuckCall || endsFaults {
			return e.Time, true
		}
	}
	return 0, false
}

// kindOf describes a step without its slots, ballots and values, which may grow while nothing else
// happens.
func kindOf(e *trace.Event) string {
	kind := fmt.Sprint(e.Node, e.Action, len(e.Writes) > 0, len(e.Answers) > 0)
	if e.Message != nil {
		kind += e.Message.From.String()
	}
	for _, m := range e.Sent {
		kind += fmt.Sprintf(" %T %v", m.Message, m.To)
	}
	return kind
}
