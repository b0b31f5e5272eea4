package tracetlc

// This file runs TLC once, on a module with many segments of traces, and reads its output.
// spec/Trace.tla prints one report for each segment: that the segment passed, or its first wrong
// event.
//
// A position is a segment and a number of its events that have been taken. Each position is one
// state for TLC. If TLC has visited another number of states, or a report is missing, there is no
// verdict.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/internal/text/textfile"
)

// Java's launcher reads options from the environment variable JavaVariable, which the program check
// sets to JavaOptions. They halve TLC's time, because its runs are too short for the optimizing
// compiler, and make the stack deep enough for the specification's recursive operators.
const (
	JavaVariable = "JDK_JAVA_OPTIONS"
	JavaOptions  = "-Xss64m -XX:TieredStopAtLevel=1 -XX:ParallelGCThreads=1"
)

// run has TLC check the segments, and returns a verdict for each. Reports about the properties that
// a user has added (o.Added) go to each segment's map violated instead.
func (o Options) run(ctx context.Context, segments []*segment) ([]Verdict, error) {
	dir, err := os.MkdirTemp("", "tracetlc-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	verdicts, seen := make([]Verdict, len(segments)), make([]bool, len(segments))
	var badLine error
	model, err := o.writeModel(dir, segments)
	if err != nil {
		return nil, err
	}
	model.Output = func(line string) {
		if i, v, err := parseReport(line, len(segments)); err != nil {
			badLine = errors.Join(badLine, err)
		} else if i >= 0 && v.Field == addedField {
			if old, ok := segments[i].violated[v.Conjunct]; !ok || v.Seq < old.Seq { // each worker reports once
				segments[i].violated[v.Conjunct] = v
			}
		} else if i >= 0 {
			if !v.Passed() {
				v.Action = segments[i].actions[v.Seq]
			}
			verdicts[i], seen[i] = v, true
		}
	}
	result, err := tlc.Run(ctx, model)
	if err := errors.Join(err, badLine); err != nil {
		if m := failedProperty.FindStringSubmatch(err.Error()); m != nil {
			i := slices.IndexFunc(o.Added.Properties, func(p property.Property) bool { return p.Name == m[1] })
			if e, ok := errors.AsType[*tlc.InputError](err); ok && e.Line == 0 && i >= 0 {
				e.File = o.Added.Properties[i].Place
			}
			return nil, propertyError{errors.New(strings.Replace(err.Error(), m[0], "", 1)), m[1]}
		}
		if i, taken, ok := lastPosition(result, segments); ok {
			seg := segments[i]
			seq := min(seg.seqAfter(taken)+1, seg.last)
			err = fmt.Errorf("%s:%d: TLC cannot evaluate event %d: %w%s",
				seg.splitter.name, seq+1, seq, err, describeAction(seg.actions[seq]))
		}
		return nil, err
	}
	if result.Verdict != tlc.Passed {
		return o.addPropertyViolation(ctx, result, segments, verdicts)
	}
	taken := int64(0)
	for i, ok := range seen {
		if !ok {
			return nil, fmt.Errorf("tracetlc: TLC did not reach the end of segment %d", i+1)
		}
		taken += int64(verdicts[i].Events) + 1
	}
	if taken != result.Distinct {
		return nil, fmt.Errorf("tracetlc: TLC visited %d states, want %d: one for each position in each segment",
			result.Distinct, taken)
	}
	return verdicts, nil
}

// addPropertyViolation adds the verdict for a property of the configuration, such as those of
// TraceStrict.cfg. TLC stops at such a violation, so the other traces need another run.
func (o Options) addPropertyViolation(ctx context.Context, result tlc.Result, segments []*segment,
	verdicts []Verdict) ([]Verdict, error) {
	i, taken, ok := lastPosition(result, segments)
	if !ok {
		return nil, fmt.Errorf("tracetlc: TLC reports %s violated, but not at an event of this trace", result.Property)
	}
	seq := segments[i].seqAfter(taken)
	verdicts[i] = Verdict{Seq: seq, Conjunct: cmp.Or(result.Property, "PROPERTY"), Field: stepField, Events: taken,
		Action: segments[i].actions[seq]}

	isOfSameTrace := func(seg *segment) bool { return seg.splitter == segments[i].splitter }
	others := slices.DeleteFunc(slices.Clone(segments), isOfSameTrace)
	if len(others) == 0 {
		return verdicts, nil
	}
	found, err := o.run(ctx, others)
	if err != nil {
		return nil, err
	}
	for j, seg := range others {
		verdicts[slices.Index(segments, seg)] = found[j]
	}
	return verdicts, nil
}

// lastPosition returns the segment in which TLC's error trace ends, and how many of its events TLC
// has taken.
func lastPosition(result tlc.Result, segments []*segment) (i, taken int, ok bool) {
	var position [2]int // the variables segment and at of Trace.tla, which count from 1
	if len(result.Trace) > 0 {
		for _, v := range result.Trace[len(result.Trace)-1].Vars {
			for i, name := range [...]string{"segment", "at"} {
				if v.Name == name {
					position[i], _ = strconv.Atoi(v.Value)
				}
			}
		}
	}
	i, taken = position[0]-1, position[1]-1
	return i, taken, 0 <= i && i < len(segments) && taken >= 0
}

// writeModel writes the module for the segments into dir, and returns the TLC run that checks it.
func (o Options) writeModel(dir string, segments []*segment) (tlc.Model, error) {
	library, err := filepath.Abs(o.Dir)
	if err != nil {
		return tlc.Model{}, err
	}
	m := tlc.Model{
		Module: filepath.Join(dir, moduleName+".tla"), Config: filepath.Join(dir, moduleName+".cfg"),
		Workers: o.Workers, HeapMB: o.HeapMB, Defines: []string{"TLA-Library=" + o.Added.Library(library)},
	}
	text, err := os.ReadFile(o.Config)
	if err != nil {
		return m, err
	}
	text = append(textfile.Decode(text), "\nCONSTANTS\n"+segments[0].splitter.shape().rules...) // for old traces
	if o.EveryEvent {
		text = append(text, "    EveryEvent = TRUE\n"...)
	}
	if p := segments[0].splitter.past; p != nil && p.before != 0 { // it starts with a long history
		text = append(text, "    Broken = \"\"\n"...) // turns the built-in invariants off; see Source.Whole
	}
	definitions, settings := addedText(o.Added, segments)
	return m, errors.Join(os.WriteFile(m.Config, append(text, settings...), 0o644),
		os.WriteFile(m.Module, []byte(moduleText(segments, definitions)), 0o644))
}

// reportRegexp matches a report that Trace.tla prints. Print writes a string and the value FALSE.
var reportRegexp = regexp.MustCompile(`^("<<.*>>")  FALSE$`)

// reportStart matches a damaged report too, but not the usual values that a property prints.
var reportStart = regexp.MustCompile(`<< ?\\?"(passed|wrong)\\?", \d+, \d`)

// parseReport reads a line of TLC's output. It returns the index of the reported segment, or -1 if
// the line is no report. segments is their number.
func parseReport(line string, segments int) (int, Verdict, error) {
	match := reportRegexp.FindStringSubmatch(line)
	if match == nil {
		if reportStart.MatchString(line) {
			return -1, Verdict{}, fmt.Errorf("tracetlc: unexpected TLC output %.200q", line)
		}
		return -1, Verdict{}, nil
	}
	text, unquoteErr := strconv.Unquote(match[1])
	value, err := tlavalue.Parse(text)
	if err := cmp.Or(unquoteErr, err); err != nil {
		return -1, Verdict{}, fmt.Errorf("tracetlc: unexpected TLC output %.200q: %w", line, err)
	}
	return decodeReport(value, segments)
}

// decodeReport reads <<"passed", segment, events>> and <<"wrong", segment, events, seq, conjunct,
// field, want, found>>.
func decodeReport(value tlavalue.Value, segments int) (int, Verdict, error) {
	atoms := make([]string, len(value.Items))
	for i, item := range value.Items {
		atoms[i] = item.Atom
		if text, err := strconv.Unquote(item.Atom); err == nil {
			atoms[i] = text
		}
	}
	bad := fmt.Errorf("tracetlc: malformed report from TLC: %.200q", value.String())
	if len(atoms) < 3 {
		return -1, Verdict{}, bad
	}
	i, err := strconv.Atoi(atoms[1])
	events, errEvents := strconv.Atoi(atoms[2])
	if err != nil || errEvents != nil || i < 1 || i > segments {
		return -1, Verdict{}, bad
	}
	switch {
	case atoms[0] == "passed" && len(atoms) == 3:
		return i - 1, Verdict{Events: events}, nil
	case atoms[0] == "wrong" && len(atoms) == 8:
		seq, err := strconv.ParseUint(atoms[3], 10, 64)
		if err == nil {
			return i - 1, Verdict{Events: events, Seq: seq, Conjunct: atoms[4], Field: atoms[5],
				Expected: atoms[6], Found: atoms[7]}, nil
		}
	}
	return -1, Verdict{}, bad
}
