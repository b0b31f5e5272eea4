package runs

import (
	"slices"

	"multipaxos/checker/tracepage"
	"multipaxos/checker/tracepage/suspect"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/sim/probe"
	"multipaxos/internal/system/stall"
)

// A report is more useful if it says where to look. This file adds suspects to the finding of a
// violation: the functions of the protocol that are most likely at fault. For a panic, they come
// from the stack. For a cluster that is stuck, they come from its symptoms, such as a timer that
// should be pending and is not. Package suspect knows which code each symptom points to.

// findingOf describes a violation. For a panic or a stuck cluster, it names the code at fault.
func (o *Outcome) findingOf(x *sim.Violation) tracepage.Finding {
	f := tracepage.Finding{Property: x.Property, Event: x.Event, Text: x.Detail}
	if !o.KeepGoing {
		f.Time = o.Virtual // the violation ended the run
	}

	frames := suspect.Frames(x.Stack)
	isStuck := slices.Contains([]string{sim.Progress, "Liveness", "Budget"}, CheckOf(x.Property))
	switch {
	case len(frames) > 0:
		for _, frame := range frames {
			f.Stack = append(f.Stack, frame.String())
		}
		f.Suspects = suspect.FindPanic(frames)
		f.Code = f.Stack[:1:1]
	case x.Stack != "": // there is a stack, but none of its frames was recognized
		f.Stack = []string{stall.Unreadable}
	case isStuck && o.Stuck != nil && o.WrongStep() == nil: // a step that the spec forbids would be the cause
		f.Suspects = suspect.FindStuck(symptomsOf(o.Stuck))
		f.Code = suspect.Code(f.Suspects)
	}
	// The helpers are the functions on whose results the suspects rely.
	f.Helpers = suspect.Helpers(f.Suspects)
	return f
}

// symptomsOf returns the facts about a stuck cluster that point to code.
func symptomsOf(r *probe.Report) (s suspect.Stuck) {
	for _, t := range r.LostTimers {
		s.LostTimers = append(s.LostTimers, suspect.Timer{Role: t.Role, Kind: t.Kind, Flag: t.Flag})
	}
	s.HasHeartbeats = slices.ContainsFunc(r.Repeats, func(x probe.Repeat) bool {
		_, ok := x.Message.(paxos.Active) // Active is the leader's heartbeat
		return ok
	})
	return s
}
