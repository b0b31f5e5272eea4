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

// findingOf describes a violation. For a panic or a stuck cluster, it names the code at fault.
func (o *Outcome) findingOf(x *sim.Violation) tracepage.Finding {
	f := tracepage.Finding{Property: x.Property, Event: x.Event, Text: x.Detail}
	if !o.KeepGoing {
		f.Time = o.Virtual // the violation ended the run
	}

	frames := suspect.Frames(x.Stack)
	switch isStuck := slices.Contains([]string{sim.Progress, "Liveness", "Budget"}, CheckOf(x.Property)); {
	case len(frames) > 0:
		for _, frame := range frames {
			f.Stack = append(f.Stack, frame.String())
		}
		f.Suspects, f.Code = suspect.FindPanic(frames), f.Stack[:1:1]
	case x.Stack != "":
		f.Stack = []string{stall.Unreadable}
	case isStuck && o.Stuck != nil && o.WrongStep() == nil: // otherwise the wrong step is the cause
		f.Suspects = suspect.FindStuck(symptomsOf(o.Stuck))
		f.Code = suspect.Code(f.Suspects)
	}
	f.Helpers = suspect.Helpers(f.Suspects)
	return f
}

func symptomsOf(r *probe.Report) (s suspect.Stuck) {
	for _, t := range r.LostTimers {
		s.LostTimers = append(s.LostTimers, suspect.Timer{Role: t.Role, Kind: t.Kind, Flag: t.Flag})
	}
	s.HasHeartbeats = slices.ContainsFunc(r.Repeats, func(x probe.Repeat) bool {
		_, ok := x.Message.(paxos.Active)
		return ok
	})
	return s
}
