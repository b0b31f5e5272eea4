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

// A Repetition says from where a stuck run only repeats itself.
type Repetition struct {
	Event uint64 // the last event whose kind (see kindOf) had not occurred since the run got stuck
	Steps int    // the steps up to that event
}

// findRepetition returns the zero value unless the run is stuck, and ends by repeating itself. It
// also returns the zero value if a bug has made the trace contradict itself, because an error would
// lose the whole report.
func (f *File) findRepetition(o *runs.Outcome) (lastNew Repetition) {
	since, ok := stuckSince(o)
	if !ok {
		return lastNew
	}
	r, err := f.openTrace()
	if err != nil {
		return lastNew
	}
	defer r.Close()

	seen, steps := map[string]bool{}, 0
	e, err := r.Next()
	for ; err == nil && e.Action != trace.End; e, err = r.Next() {
		if e.Action != trace.Crash && (!e.IsStep() || e.Action == trace.Cancel) {
			continue // the report's count of steps leaves these events out, too
		}
		steps++
		if kind := kindOf(&e); !seen[kind] {
			seen[kind] = e.Time > since // steps before the run got stuck do not count as seen
			lastNew = Repetition{e.Seq, steps}
		}
	}
	if err != nil || lastNew.Steps == steps {
		return Repetition{}
	}
	return lastNew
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
