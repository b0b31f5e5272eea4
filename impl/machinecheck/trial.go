package machinecheck

import (
	"cmp"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// This file makes the calls to the user's state machine.
//
// The checks of this package are experiments: each runs a list of steps, such as commands and
// restores, on new machines, and compares their results. An experiment makes no call itself, but
// asks its trial. So every call is announced to the watchdog (watch.go), every step is recorded for
// the report, and a panic becomes a violation that names the method.

// A trial is one run of an experiment. It makes all calls to the user's machines, in an order that a
// node of a real cluster could, and records the steps. A violation ends it by a panic, which
// session.run recovers.
type trial struct {
	*session
	report   Violation  // the steps so far, and in the end the broken rule
	method   string     // the method that was called last
	machines []*machine // the machines that are not closed yet
	views    []frozen   // the frozen states that are not closed yet
}

// A machine is one instance of the user's state machine.
type machine struct {
	paxos.Machine
	version uint64

	// The last output as it was returned, and a copy, to notice if a later call overwrites it.
	output, outputCopy string
}

// run runs a trial, and closes what it has opened.
func (s *session) run(work func(*trial)) (v *Violation) {
	t := &trial{session: s, report: Violation{Machine: "the state machine"}}
	defer func() {
		switch reason := recover().(type) {
		case nil:
		case *Violation:
			v = reason
		default:
			v = &t.report
			v.Rule, v.Detail = t.method+" must not panic", fmt.Sprintf("panic: %v%s", reason, panicSite())
			return // the machine may still hold its lock, so Close could block
		}
		for _, f := range t.views {
			_ = f.Close()
		}
		for len(t.machines) > 0 {
			t.close(t.machines[0])
		}
	}()
	work(t)
	return nil
}

// panicSite lists the user's functions that led to a panic. A deferred function must call it.
func panicSite() (text string) {
	const skipped, most = 3, 12 // Callers, this function and the deferred one
	callers := make([]uintptr, most)
	frames := runtime.CallersFrames(callers[:runtime.Callers(skipped, callers)])
	for more := true; more; {
		var f runtime.Frame
		if f, more = frames.Next(); strings.Contains(f.Function, "/machinecheck.") {
			break
		}
		if !strings.HasPrefix(f.Function, "runtime.") {
			text += fmt.Sprintf("\n  in %s (%s:%d)", f.Function, f.File, f.Line)
		}
	}
	return text
}

// A rule has the words for one kind of violation. The labels are for the right and the wrong text.
type rule struct {
	text, hint string
	labels     [2]string
}

func (t *trial) fail(r rule, detail string) {
	t.report.Rule, t.report.Hint, t.report.Detail = r.text, r.hint, detail
	panic(&t.report)
}

// expect fails the trial unless two texts are equal.
func (t *trial) expect(r rule, what, want, got string) {
	if want != got {
		t.fail(r, difference(what, r.labels, want, got))
	}
}

// expectState is expect for snapshots. It first rules out that Snapshot itself is random.
func (t *trial) expectState(r rule, m *machine, want, got string) {
	if want == got {
		return
	}
	t.expectStable(m, thoroughAttempts)
	t.expect(r, "snapshots", want, got)
}

func (t *trial) expectStable(m *machine, attempts int) {
	first := t.snapshot(m)
	for range attempts {
		t.expect(stableSnapshot, "snapshots", first, t.snapshot(m))
	}
}

// calling announces a call to the user's code.
func (t *trial) calling(method, input string) {
	if t.progress.abandoned.Load() { // the watchdog has given up on an earlier call
		runtime.Goexit()
	}
	t.method = method
	t.cost++
	t.progress.Call(method, input)
}

func (t *trial) record(s Step) { t.report.Steps = append(t.report.Steps, s) }
func (t *trial) last() *Step   { return &t.report.Steps[len(t.report.Steps)-1] }

// create returns a new machine that has begun its lowest version, and has restored no snapshot.
func (t *trial) create() *machine {
	t.calling("the constructor", "")
	m := &machine{Machine: t.New()}
	t.machines = append(t.machines, m)
	if len(t.machines) == 1 {
		t.report.Machine, t.report.freezer = cmp.Or(t.Name, fmt.Sprintf("%T", m.Machine)), freezerOf(m.Machine)
	}
	lowest, _ := batch.VersionsOf(m.Machine)
	t.begin(m, lowest)
	return m
}

// start returns a machine in the initial state. New machines may differ, for example by a random
// ID, because a cluster starts from the snapshot of one of them. So start gives each machine the
// snapshot of the session's first.
func (t *trial) start() *machine {
	m := t.create()
	if snapshot := t.snapshot(m); t.initial == nil {
		t.initial = &snapshot
	} else if snapshot != *t.initial {
		t.restore(m, Restore, m.version, *t.initial)
	}
	return m
}

func (t *trial) close(m *machine) {
	t.machines = slices.DeleteFunc(t.machines, func(other *machine) bool { return other == m })
	if c, ok := m.Machine.(io.Closer); ok {
		t.calling("Close", "")
		_ = c.Close() // no rule is about its error
	}
}

// begin moves a machine to a version of its behavior, as an upgrade of the cluster does.
func (t *trial) begin(m *machine, version uint64) {
	m.version = version
	if v, ok := m.Machine.(batch.Versioned); ok {
		t.calling("Begin", "")
		v.Begin(version)
	}
}

func (t *trial) snapshot(m *machine) string {
	t.calling("Snapshot", "")
	snapshot := m.Snapshot()
	t.cost += t.costOf(snapshot)
	return snapshot
}

// costOf returns the cost of a snapshot, counted in calls. The total cost limits shrinking.
func (c Checker) costOf(snapshot string) int { return c.SnapshotCost + len(snapshot)/1000 }

// A shortReader returns less than it is asked for, as a connection may.
type shortReader struct{ rest *strings.Reader }

func (r shortReader) Read(p []byte) (int, error) {
	return r.rest.Read(p[:(min(len(p), r.rest.Len())+1)/2])
}

type streamRestorer interface{ RestoreFrom(io.Reader) error }

func (t *trial) restore(m *machine, kind Kind, version uint64, snapshot string) {
	t.begin(m, version)
	var err error
	usesReader := kind == restoreFrom || kind == catchUpFrom
	if r, ok := m.Machine.(streamRestorer); ok && usesReader {
		t.calling("RestoreFrom", "")
		err = r.RestoreFrom(shortReader{strings.NewReader(snapshot)})
	} else {
		t.calling("Restore", "")
		err = m.Restore(snapshot)
	}
	if err != nil {
		t.fail(rule{text: t.method + " must accept what Snapshot returns"},
			fmt.Sprintf("error: %v\nsnapshot: %s", err, excerpt(snapshot, 0)))
	}
}

// restored returns a new machine that has read a snapshot.
func (t *trial) restored(kind Kind, version uint64, snapshot string) *machine {
	m := t.create()
	t.restore(m, kind, version, snapshot)
	return m
}

// supports reports whether a step means anything to the machine.
func (m *machine) supports(s Step) bool {
	switch s.Kind {
	case Read, extraRead:
		_, ok := m.Machine.(paxos.Reader)
		return ok
	case Upgrade:
		_, highest := batch.VersionsOf(m.Machine)
		return m.version < highest
	}
	return true
}

// step records a command, a query or an upgrade, and executes it.
func (t *trial) step(m *machine, s Step) (output string) {
	t.record(s)
	return t.execute(m, s)
}

// execute executes the step that was recorded last.
func (t *trial) execute(m *machine, s Step) (output string) {
	if s.Kind == Upgrade {
		t.last().Output = strconv.FormatUint(m.version+1, 10)
		t.begin(m, m.version+1)
		return ""
	}

	t.last().Output = paxos.MachineFailed // what the report shows if the call panics
	output = t.call(m, s)
	t.last().Output = strings.Clone(output)
	t.expect(stableOutput, "outputs", m.outputCopy, m.output)
	m.output, m.outputCopy = output, t.last().Output
	return m.outputCopy
}

func (t *trial) call(m *machine, s Step) (output string) {
	defer func() {
		if !t.NoPanics && recover() != nil {
			output = paxos.MachineFailed
		}
	}()
	t.calling(s.method(), s.Input)
	if s.Kind == Apply {
		return m.Apply(s.Input)
	}
	return m.Machine.(paxos.Reader).Read(s.Input)
}

// freezerOf returns the name of the method by which batch.Freeze captures the machine's state for
// writing in the background, or "".
func freezerOf(m paxos.Machine) string {
	switch m.(type) {
	case batch.Viewer:
		return "View"
	case batch.Streamer:
		return "Stream"
	case paxos.Forker:
		return "Fork"
	}
	return ""
}
