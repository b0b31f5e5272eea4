package histories

import (
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear"
)

// A system that loses every write has a linearizable history, as long as nobody looks. So a pass
// needs evidence: a response that shows the state after a write that is known to have happened. If
// failed operations have cost a history its evidence, it has not tested what it meant to, and gets
// no verdict. If it never asked for any, it passes with a note.
//
// A write is known to have happened if it was acknowledged before the response's call, or if the
// response shows its effect. A cas or an acquire shows the state as a read does, and so does an old
// value or a sum that a write returns. Failures may be the cause of missing evidence if a read has
// failed, or if a failed write began before some read returned.

// A probe is an operation, as far as evidence is concerned.
type probe struct {
	call, end int64
	answered  bool
	reads     bool     // it asks for the state
	written   []string // the keys that it tries to write, unless it was refused
	shown     []string // the keys whose state its response depends on

	// showsWrite reports whether the response itself proves that some write has happened.
	showsWrite func() bool
}

// weighEvidence returns what a history lacks, or "", and whether failed operations are the cause.
// The answered probes must be in the order of their calls.
func weighEvidence(probes iter.Seq[probe]) (lack string, dueToFailures bool) {
	acknowledged := map[string]int64{} // when the first successful write of each key ended
	firstFailedWrite, lastObservation := int64(math.MaxInt64), int64(math.MinInt64)
	writes, observes, failedReads := false, false, 0
	for p := range probes {
		for _, key := range p.shown {
			if end, known := acknowledged[key]; known && end < p.call {
				return "", false
			}
			observes, lastObservation = true, max(lastObservation, p.end)
		}
		for _, key := range p.written {
			writes = true
			if first, known := acknowledged[key]; !p.answered {
				firstFailedWrite = min(firstFailedWrite, p.call)
			} else if !known || p.end < first {
				acknowledged[key] = p.end
			}
		}
		if p.reads && !p.answered {
			failedReads++
		}
	}
	for p := range probes {
		if p.shown != nil && (!writes || p.showsWrite()) {
			return "", false
		}
	}

	switch {
	case observes:
		lack = "no read succeeded after a write that is known to have happened"
	case failedReads > 0:
		lack = "no read succeeded in " + optext.Count(failedReads, "attempt")
	default:
		lack = "no operation reads the state"
	}
	return lack, failedReads > 0 || firstFailedWrite < lastObservation
}

// requireEvidence withholds a pass that lacks evidence, or adds a note to it.
func (f *File) requireEvidence(report *linear.Report) {
	if !report.Passed() || f.probes == nil {
		return
	}
	const consequence = ", so a system that loses every write gives the same history"
	switch lack, dueToFailures := weighEvidence(f.probes); {
	case lack == "":
	case dueToFailures && !f.partial:
		report.Verdict = linear.Unknown
		report.Reason = fmt.Sprintf("%s%s; retry reads until one does, or pass --partial", lack, consequence)
	default:
		report.Notes = append(report.Notes, lack+consequence)
	}
}

// probesOf describes the operations of a valid history, and then those that it leaves out.
func probesOf(h *linear.History, leftOut []probe) iter.Seq[probe] {
	return func(yield func(probe) bool) {
		operations := h.Operations()
		for i := range operations {
			if !yield(probeOf(h, &operations[i])) {
				return
			}
		}
		slices.Values(leftOut)(yield)
	}
}

func probeOf(h *linear.History, o *linear.Operation) probe {
	p := probe{call: o.Call, end: o.Return, answered: !o.Pending()}
	for _, step := range stepsOf(h.Machine, o.Input) {
		verb, key := step[0], ""
		if len(step) > 1 && slices.Contains([]string{"store", "transactions", "kv"}, h.Machine) {
			key = step[1]
		}
		reads := slices.Contains([]string{"read", "get", "r", "dequeue"}, verb)
		isRefused := o.Output == "false" && strings.HasSuffix(o.Input, " returning "+returnsSuccess)
		p.reads = p.reads || reads
		if !reads && !isRefused {
			p.written = append(p.written, key)
		}
		if p.answered && (reads || h.Machine != "transactions" && writeShowsState(verb, o)) {
			p.shown = append(p.shown, key)
		}
	}
	p.showsWrite = func() bool { return showsOwnEffect(o) || !fitsInitialState(h, o) }
	return p
}

// stepsOf returns the words of each step of an input. Only a transaction has several.
func stepsOf(machine, input string) [][]string {
	steps := [][]string{optext.Split(input)}
	if machine == "transactions" {
		lists := steps[0]
		steps = make([][]string, len(lists))
		for i := range lists {
			steps[i], _ = optext.Items(lists[i])
		}
	}
	return slices.DeleteFunc(steps, func(words []string) bool { return len(words) == 0 })
}

// writeShowsState reports whether the response of a write depends on what earlier operations wrote.
func writeShowsState(verb string, o *linear.Operation) bool {
	switch verb {
	case "cas", "acquire", "release", "unset", "differs":
		return true
	case "write", "put", "w", "delete": // A version or the new value says nothing about earlier values.
		return strings.HasSuffix(o.Input, " returning "+returnsOld) ||
			verb == "delete" && o.Output != "ok" && !strings.Contains(o.Input, " returning ")
	case "transfer":
		return false
	}
	return o.Output != "ok" && o.Output != unknownOutcome && !strings.HasSuffix(o.Input, " version "+o.Output)
}

// showsOwnEffect reports whether a write responds with the state that it leaves.
func showsOwnEffect(o *linear.Operation) bool {
	isSum := strings.HasSuffix(o.Input, " returning "+returnsNew) && !strings.HasPrefix(o.Input, "cas ")
	return isSum || strings.HasPrefix(o.Input, "acquire") && o.Output != "false"
}

// fitsInitialState reports whether an operation would get the same response if it were the only
// one.
func fitsInitialState(h *linear.History, o *linear.Operation) bool {
	alone := linear.History{Header: h.Header, Events: []linear.Event{h.Events[o.Call], h.Events[o.Return]}}
	return linear.BruteForce(&alone, linear.Options{}) != linear.Violation
}

// failedProbe describes an operation that is left out, and was called before the given event.
func failedProbe(o *operation, nextEvent int) probe {
	p := probe{call: int64(nextEvent) - 1, reads: o.observes()}
	writes := !p.reads
	if o.verb == "txn" {
		p.reads = slices.ContainsFunc(o.value.items, isReadStep)
		writes = slices.ContainsFunc(o.value.items, func(step value) bool { return !isReadStep(step) })
	}
	if writes {
		p.written = []string{""}
	}
	return p
}
