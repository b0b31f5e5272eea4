package shrink

import (
	"math"
	"slices"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// This file runs a script, which names events by their content, as in "deliver the Accept from N1
// to N2". The simulator takes acts, such as "deliver the third message". So each event becomes an
// act, and an event that can no longer happen is skipped. The acts that were taken then repeat the
// run without the script.
//
// The zero act lets the earliest pending event happen, and is left out of a run's text. So a run is
// easier to read if it has the zero act wherever that has the same effect.

// scripted is a Scheduler that executes the events of a script in order.
type scripted struct {
	script   []event // the events that remain
	messages matcher // finds the pending event that an event of the script stands for

	used       []event   // the events that have happened
	acts       []sim.Act // the acts so far
	last       sim.Act   // the last act, in a form that is not the zero act
	extraScans int       // pending events scanned beyond typicalPending, which cost budget
}

func newScripted(script []event, how replay) *scripted {
	return &scripted{
		script: script, messages: matcher{replay: how},
		used: make([]event, 0, len(script)), acts: make([]sim.Act, 0, len(script)),
	}
}

// typicalPending is the number of pending events above which finding an event takes longer than
// executing it.
const typicalPending = 128

// Next returns the act for the next event of the script that can happen.
func (s *scripted) Next(v sim.View) (sim.Act, bool) {
	s.messages.update(v)
	for len(s.script) > 0 {
		ev := s.script[0]
		s.extraScans += max(0, v.Len()-typicalPending)
		if a, ok := s.promotion(v, ev); ok {
			return s.take(v, a), true // ev itself follows
		}
		s.script = s.script[1:]
		if a, ok := ev.toAct(v, &s.messages); ok {
			s.messages.noteUsed(v, &ev, a)
			ev.After = v.Events()
			s.used = append(s.used, ev)
			return s.take(v, a), true
		}
	}
	if atEnd := s.messages.atEnd; atEnd != nil {
		atEnd(v)
	}
	return sim.Act{}, false
}

// take records an act. It returns that act, or the zero act if that has the same effect.
func (s *scripted) take(v sim.View, a sim.Act) sim.Act {
	s.last = a
	switch a.Kind {
	case sim.Step:
		if v.Len() > 0 {
			s.last.Kind = eventOf(v, v.Pending(0)).Kind // the earliest event is also the earliest of its kind
		}
	case sim.Deliver, sim.Fire, sim.Turn, sim.Restart:
		if selectsEarliest := a.Which == 0 && v.Counts(a.Kind, 0); selectsEarliest {
			a = sim.Act{}
		}
	}
	s.acts = append(s.acts, a)
	return a
}

// takenRun returns the cluster with the acts that were taken. Canonical removes zero acts from the
// end, which would end the faults early, so the run ends with s.last.
func (s *scripted) takenRun(cluster runs.Run) runs.Run {
	cluster.Acts = slices.Clone(s.acts)
	if n := len(cluster.Acts); n > 0 {
		cluster.Acts[n-1] = s.last
	}
	return cluster.Canonical()
}

// maxRank is the highest rank, or position by due time, of an event that an act can select. A burst
// of decisions can put thousands of messages in flight.
const maxRank = math.MaxUint8

// promote is the kind of act that package sim keeps for this package. It moves the pending event of
// any rank to the front. A run with such an act can be done and shrunk, but not saved.
const promote = sim.Kinds

// promotion returns the act that moves ev to the front if its rank exceeds maxRank, or false if ev
// needs none.
func (s *scripted) promotion(v sim.View, ev event) (sim.Act, bool) {
	if !s.messages.mayPromote || v.Len() <= maxRank+1 || s.last.Kind == promote {
		return sim.Act{}, false
	}
	overall, _, ok := s.messages.find(v, &ev)
	if !ok || overall <= maxRank || overall > math.MaxUint16 {
		return sim.Act{}, false
	}
	return sim.Act{Kind: promote, Which: uint8(overall >> 8), How: uint8(overall)}, true
}

// Prefix returns a run of the given cluster that repeats r up to and including an event of its
// trace. Package search uses it to continue a run in other ways from its wrong step.
//
// The cluster may have other clients and operations than r, so r's own acts would select the wrong
// events. Prefix therefore follows the script of r.
func Prefix(r runs.Run, event uint64, cluster runs.Run) (runs.Run, error) {
	script, _, err := scriptOf(r)
	if err != nil {
		return cluster, err
	}
	script = upTo(script, event)
	scheduler := newScripted(script, replay{})
	unchecked := cluster
	unchecked.SkipLinearizability = true
	unchecked.SkipValidation = true
	// Each event takes an act and at most a few steps. The rest of the run is not needed.
	_, err = unchecked.Trial(scheduler, cluster.Nodes+4*len(script)).Do(nil)
	return scheduler.takenRun(cluster), err
}
