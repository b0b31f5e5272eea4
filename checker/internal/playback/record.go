package playback

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"multipaxos/checker/linear"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario"
	"multipaxos/impl/trace"
)

// This file plays a scenario (a script of deliveries, losses and crashes), and records it as a
// trace and a history. The tools for simulated runs can then check the scenario, and draw its
// pages.

// Registers is the name of the scenarios' own state machine in traces and histories. It is not
// "registers", because a user's program may have registered that name.
const Registers = "scenario-registers"

// ScenarioKey marks the history of a scenario, among the metadata in its header.
const ScenarioKey = "scenario"

// A Recording is the run of a scenario, in the formats of a simulated run.
type Recording struct {
	Trace, History []byte
	Commands       []string  // Commands has the lines that were played.
	Failures       []Failure // Failures has the first of each property.
	Error          string    // Error says why the recording is incomplete, if it is.

	// Unspecified is the first line that has no counterpart in the specification, or nil. The trace
	// of such a run is not valid.
	Unspecified *Problem

	Unjudged string // Unjudged, if not empty, says why linearizability does not apply to the run.
}

// A Failure is a violated rule of the protocol. If a line of the scenario fails instead, its
// Property is "Expectation".
type Failure struct {
	Property, Text string
	Event          uint64
}

// A recorder is the scenario.Observer of a Recording.
type recorder struct {
	Recording
	world    scenario.World
	header   trace.Header
	inFlight trace.Ledger[struct{}]
}

// record plays a scenario. The Recording is nil after a syntax error.
func record(script string) (output string, problems []scenario.Problem, _ *Recording) {
	var text bytes.Buffer
	r := new(recorder)
	w := &r.world
	w.TraceTo = &text
	w.Observe(r)

	lastEventOfLine := map[int]uint64{}
	output, problems = w.Play(script, func(line int, command string) {
		r.Commands = append(r.Commands, command)
		if w.Recorder != nil {
			lastEventOfLine[line] = w.Recorder.Seq()
		}
		if r.Unspecified == nil && w.HasInjected() {
			r.Unspecified = &Problem{Line: line, Text: command}
		}
	})
	switch {
	case slices.ContainsFunc(problems, scenario.Problem.Misread):
		return output, problems, nil
	case w.Recorder == nil:
		return output, problems, &Recording{Error: "the scenario defines no cluster"}
	}

	for _, p := range problems {
		if p.Rule() == "" {
			r.fail("Expectation", p.Error(), lastEventOfLine[p.Line])
		}
	}
	w.Recorder.End(time.Duration(w.Recorder.Seq()+1)*time.Millisecond, r.inFlight.InFlight())
	if err := errors.Join(w.Recorder.Close(), r.writeHistory()); err != nil {
		r.Error = err.Error()
	}

	// The Recorder has written its header before the state machine was known.
	field := func(machine string) []byte { return fmt.Appendf(nil, `"machine":%q`, machine) }
	r.Trace = bytes.Replace(text.Bytes(), field(w.Recorder.Header().Machine), field(r.machine()), 1)
	return output, problems, &r.Recording
}

func (r *recorder) machine() string {
	return strings.Replace(r.world.Machine(), "registers", Registers, 1)
}

func (r *recorder) Begin(h trace.Header) { r.header = h }

// Event tracks the messages in flight, which the trace lists at its end. It ignores the Ledger's
// errors, because whoever reads the trace gets the same ones.
func (r *recorder) Event(e *trace.Event, _ []paxos.Alarm) {
	_, _ = r.inFlight.Fate(e)
	for _, m := range e.Sent {
		_ = r.inFlight.Send(m.ID, struct{}{}, true) // true: it has left its node
	}
}

func (r *recorder) Violation(rule, text string) {
	tracer := r.world.Recorder
	event := tracer.Seq()
	if rule == "NoPanic" || rule == "Termination" {
		tracer.Failure = cmp.Or(tracer.Failure, rule+": "+text)
		event++ // the step has no event, so this is the node's crash
	}
	r.fail(rule, text, event)
}

func (r *recorder) fail(property, text string, event uint64) {
	if !slices.ContainsFunc(r.Failures, func(f Failure) bool { return f.Property == property }) {
		r.Failures = append(r.Failures, Failure{property, text, event})
	}
}

// writeHistory records the calls. In a history, a client makes one call at a time, with rising
// numbers. A read, and a call that breaks this rule, therefore get a client of their own.
func (r *recorder) writeHistory() error {
	h := &linear.History{Header: linear.Header{
		Machine: r.machine(), Initial: r.world.NewMachine().Snapshot(), Run: map[string]string{ScenarioKey: "true"},
	}}
	for _, a := range r.header.Nodes {
		h.Nodes = append(h.Nodes, a.String())
	}
	var calls []*scenario.Call
	calls, r.Unjudged = r.world.Calls()
	used, last, unusedClient := map[uint64]bool{}, map[uint64]*scenario.Call{}, uint64(1)
	for _, c := range calls {
		used[uint64(c.Request.Client)] = true
	}

	clients := map[*scenario.Call]uint64{}
	for _, c := range calls {
		client := uint64(c.Request.Client)
		if c.IsRead() || !mayFollow(last[client], c) {
			for used[unusedClient] {
				unusedClient++
			}
			client, used[unusedClient] = unusedClient, true
		}
		last[client], clients[c] = c, client
		e := linear.Event{Kind: linear.Call, Time: c.Called, Client: client, Seq: c.Request.Seq, Node: c.Node.String()}
		call := e
		call.Input = c.Input
		h.Events = append(h.Events, call)
		e.Kind, e.Time, e.Output, e.Slot = linear.Return, c.Returned, c.Output, uint64(c.Slot)
		if c.IsRead() {
			e.Slot, e.Before = 0, e.Slot
		}
		if c.Answered {
			h.Events = append(h.Events, e)
		}
	}
	unanswered := slices.DeleteFunc(slices.Clone(calls),
		func(c *scenario.Call) bool { return c.Answered || c.IsRead() })
	if len(unanswered) > fewOpenCalls {
		h.Events = append(h.Events, decisions(r.world.Log(), clients)...)
	}
	slices.SortStableFunc(h.Events, func(a, b linear.Event) int {
		return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.Kind, b.Kind)) // a step may call and respond
	})

	var text bytes.Buffer
	err := linear.Write(&text, h)
	r.History = text.Bytes()
	return err
}

// mayFollow reports whether one client of a history can make call c after previous, which may be
// nil.
func mayFollow(previous, c *scenario.Call) bool {
	if previous == nil {
		return true
	}
	return previous.Answered && previous.Returned <= c.Called && previous.Request.Seq <= c.Request.Seq
}

// fewOpenCalls is the number of commands without a response up to which a history has no log. Its
// page then draws every call, and not just the decided ones. With more, the search for an order
// needs the log, because it is exponential in the number of commands whose slots are unknown.
const fewOpenCalls = 6

// decisions returns the log as events of a history.
func decisions(log []scenario.Execution, clients map[*scenario.Call]uint64) (events []linear.Event) {
	for _, x := range log {
		e := linear.Event{Kind: linear.Decided, Time: x.Time, Slot: uint64(x.Slot)}
		if c := x.Call; c != nil {
			e.Client, e.Seq, e.Input = clients[c], c.Request.Seq, c.Input
		}
		events = append(events, e)
	}
	return events
}
