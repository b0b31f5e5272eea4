package shrink

import (
	"math"
	"slices"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file runs a script, which names events by their content, as in "deliver the Accept from N1
// to N2". The simulator takes acts, which name a pending event by its rank: its position by due
// time. So each event becomes an act, and an event that can no longer happen is skipped. The acts
// that were taken repeat that run without the script. Acts number the nodes from 0.

// scripted is a Scheduler that executes the events of a script in order, and skips those that are
// not enabled. It records the events and acts that it used.
type scripted struct {
	script     []event        // the events that remain
	used       []event        // the events that have happened
	acts       []sim.Act      // the acts so far
	last       sim.Act        // the last act; see explicitAct
	atEnd      func(sim.View) // called when the script is over; may be nil
	extraScans int            // pending events scanned beyond typicalPending, which cost budget

	messages matcher // finds the pending event that an event of the script stands for
}

// typicalPending is the number of pending events above which finding an event takes longer than
// executing it.
const typicalPending = 128

func (s *scripted) Next(v sim.View) (sim.Act, bool) {
	s.messages.update(v)
	for len(s.script) > 0 {
		ev := s.script[0]
		s.extraScans += max(0, v.Len()-typicalPending)
		if a, ok := s.promotion(v, ev); ok {
			s.last = a
			s.acts = append(s.acts, a)
			return a, true
		}
		s.script = s.script[1:]
		if a, isDefault, ok := ev.toAct(v, &s.messages); ok {
			s.messages.noteUsed(v, &ev, a)
			s.last = explicitAct(v, a)
			ev.After = v.Events()
			if isDefault {
				a = sim.Act{}
			}
			s.used = append(s.used, ev)
			s.acts = append(s.acts, a)
			return a, true
		}
	}
	if s.atEnd != nil {
		s.atEnd(v)
	}
	return sim.Act{}, false
}

// takenRun returns the cluster with the acts that were taken. Canonical removes zero acts from the
// end, so the last act is written in its explicit form.
func (s *scripted) takenRun(cluster runs.Run) runs.Run {
	cluster.Acts = slices.Clone(s.acts)
	if n := len(cluster.Acts); n > 0 {
		cluster.Acts[n-1] = s.last
	}
	return cluster.Canonical()
}

// maxRank is the highest rank that an act can select. A burst of decisions can put thousands of
// messages in flight.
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

// explicitAct returns a in a form that is not the zero act. The zero act lets the earliest pending
// event happen, whatever its kind.
func explicitAct(v sim.View, a sim.Act) sim.Act {
	if a == (sim.Act{}) && v.Len() > 0 {
		a.Kind = eventOf(v, v.Pending(0)).Kind // the earliest event is also the earliest of its kind
	}
	return a
}

// toAct returns the act for ev, and whether the zero act has the same effect. ok is false if ev is
// not enabled.
func (ev event) toAct(v sim.View, messages *matcher) (a sim.Act, isDefault, ok bool) {
	switch ev.Kind {
	case sim.Step:
		return sim.Act{}, true, true
	case sim.Kill, sim.Wipe, sim.Return:
		a, ok = ev.crashAct(v)
		return a, false, ok
	case sim.Remove:
		a = sim.Act{Kind: sim.Remove, Which: uint8(ev.Member - 1), How: uint8(ev.Node - 1)}
		return a, false, int(ev.Member) <= len(v.Members()) && running(v, ev.Node) != nil
	case sim.Retry, sim.Abandon:
		which := slices.Index(v.Waiting(), ev.Client)
		return sim.Act{Kind: ev.Kind, Which: uint8(which), How: uint8(ev.Node - 1)}.Canonical(), false, which >= 0
	}
	// overall is the rank among all pending events, and rank that among those of ev's kind.
	overall, rank, ok := messages.find(v, &ev)
	switch {
	case !ok && ev.Action == "ReplicaCampaign":
		// An election needs no timer, so the events that led to the timer can be removed.
		n := running(v, ev.Node)
		return sim.Act{Kind: sim.Campaign, Which: uint8(ev.Node - 1)}, false, n != nil && n.Leader != nil
	case !ok || overall > maxRank:
		return a, false, false
	case ev.Crash != 0:
		return sim.Act{Kind: ev.Crash, Which: uint8(overall), How: uint8(ev.SentBeforeCrash)}, false, true
	}
	return sim.Act{Kind: ev.Kind, Which: uint8(rank)}, overall == 0 && sim.Event(ev).TriggersPending(), true
}

// running returns the roles of a node, or nil if it is down or the cluster has shrunk below it.
func running(v sim.View, a paxos.Address) *paxos.Node {
	if int(a) > len(v.Members()) {
		return nil
	}
	return v.Node(a)
}

// crashAct returns the act that crashes the node, and perhaps changes its disk. The act counts only
// the nodes that it could strike.
func (ev event) crashAct(v sim.View) (sim.Act, bool) {
	canStrike := func(a paxos.NodeID) bool { return v.Node(a) != nil }
	switch ev.Kind {
	case sim.Wipe:
		canStrike = v.Spared
	case sim.Return:
		canStrike = v.MaySwapDisk
	}
	which := 0
	for _, a := range v.Members() {
		if !canStrike(a) {
			continue
		}
		if a == ev.Node {
			return sim.Act{Kind: ev.Kind, Which: uint8(which), How: uint8(ev.Disk)}, true
		}
		which++
	}
	return sim.Act{}, false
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
	scheduler, unchecked := &scripted{script: script}, cluster
	unchecked.SkipLinearizability = true
	unchecked.SkipValidation = true
	// Each event takes an act and at most a few steps. The rest of the run is not needed.
	_, err = unchecked.Trial(scheduler, cluster.Nodes+4*len(script)).Do(nil)
	return scheduler.takenRun(cluster), err
}
