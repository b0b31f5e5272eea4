// Package probe defines the check of progress: from any state, a call at a member of a connected
// majority ends.
//
// The recovery at the end of a simulated run cannot show that. It repairs every node and link, and
// then calls at every node, and each of these can rescue a cluster that is stuck. A probe instead
// goes on from a copy of some state of the run. It keeps one majority connected, leaves the other
// nodes healthy, dead, partly cut off or flapping for good, and makes a single call.
// [Situation.Limit] says how long that call may take.
//
// A [Planner] draws the [Plan] of a probe, and package sim carries it out. Copies are not traced,
// so that they are cheap. If one fails, its plan is run again at the end of the schedule, the list
// of events that led to that state, with all checks, and is shrunk and saved with it.
//
// Some probes test elections, on up to seven nodes; check soak does not run those. They make their
// call after a long outage, at a learner, or while a minority flaps. No time limit is guaranteed at
// a learner or while a node flaps, so there the probe waits for at least 160 leader timeouts before
// it reports the call as stuck.
//
// The saved run of a probe has a line for each [Stage], which you can edit to try other conditions:
//
//	stage delay=100ms cut=N2->N1 writer=N3 write=N2
//
// For example, flap=N1:down:100ms:300ms keeps N1 down for 100 ms and up for 300 ms, in turn.
// [FlapKind] has the words that can replace down. With learner=N4, N4 does not ask to become a
// voter.
package probe

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// A Plan continues a run. Its last stage makes the call that must end, and lasts until then.
type Plan struct {
	Seed   uint16 // draws when the timers first fire, and the links' delays; 0 draws nothing
	Stages []Stage
}

// Learner returns the node that asks for no vote in the last stage, or 0.
func (p *Plan) Learner() paxos.NodeID { return p.Stages[len(p.Stages)-1].Learner }

// A Stage is a period in which the faults stay the same. When it begins, the clients of earlier
// calls give up, since their retries could rescue the cluster. Only the steady writers, the clients
// at Writer, go on.
type Stage struct {
	Delay   time.Duration   // the longest one-way delay
	Down    paxos.Addresses // these nodes crash or stay down, and all others run
	Cut     []Link          // these links lose every message
	Flaps   []Flap          // faults that come and go; equal flaps of the stage before just go on
	Learner paxos.NodeID    // this node does not ask for a vote, unless it is 0
	Writer  paxos.NodeID    // clients of this node write steadily, unless it is 0

	// These happen at the beginning of the stage, each at the given node unless that is 0.
	Campaign, Write, Read paxos.NodeID

	Burst int // this many more clients call at Write, and give up at once

	// For is the length of the stage. In the last one, it is how long the cluster must then be
	// quiet, without a decision or a new ballot.
	For time.Duration
}

// A Link is one direction of a connection.
type Link struct{ From, To paxos.NodeID }

func (l Link) String() string { return fmt.Sprintf("%v->%v", l.From, l.To) }

// Writers is the number of clients at Stage.Writer. Each has at most one call open.
const Writers = 5

// The limits of a plan.
const (
	minDelay, maxDelay = time.Millisecond, paxos.LeaderTimeout

	maxStages = 16
	maxBurst  = 256
	maxLength = 60 * paxos.LeaderTimeout
)

// Pace returns the time between two steady writes. It is shorter than the delay, so that the log
// moves on while any message travels. On fast links that would take too many steps, so it has a
// minimum.
func (s *Stage) Pace() time.Duration { return max(s.Delay*7/8, paxos.LeaderTimeout/20) }

// Caller returns the node at which a last stage calls.
func (s *Stage) Caller() paxos.NodeID { return max(s.Write, s.Read) }

// canFallQuiet reports whether the faults let all nodes come to rest. A node that reaches the
// leader without hearing it keeps proposing no-ops, and so may one that flaps.
func (s *Stage) canFallQuiet() bool {
	isOneWay := func(l Link) bool { return !slices.Contains(s.Cut, Link{l.To, l.From}) }
	return len(s.Flaps) == 0 && !slices.ContainsFunc(s.Cut, isOneWay)
}

// Validate returns an error unless the plan suits a cluster of this many nodes.
func (p *Plan) Validate(nodes int) error {
	if len(p.Stages) == 0 || len(p.Stages) > maxStages {
		return fmt.Errorf("a probe must have between 1 and %d stages, not %d", maxStages, len(p.Stages))
	}
	for _, s := range p.Stages {
		if err := s.validate(nodes); err != nil {
			return err
		}
	}
	switch last := p.Stages[len(p.Stages)-1]; {
	case (last.Write == 0) == (last.Read == 0):
		return errors.New("the last stage of a probe must have either write or read")
	case last.For > 0 && !last.canFallQuiet():
		return errors.New("the last stage of a probe may set for= only if it has no flap and no one-way cut")
	}
	return nil
}

func (s *Stage) validate(nodes int) error {
	named := append((s.Down | s.Flapping()).List(), s.Learner, s.Writer, s.Campaign, s.Write, s.Read)
	for _, l := range s.Cut {
		if l.From == l.To {
			return fmt.Errorf("cut must name two different nodes, not %v", l)
		}
		named = append(named, l.From, l.To)
	}
	switch {
	case int(slices.Max(named)) > nodes:
		return fmt.Errorf("a cluster of %d nodes has no %v", nodes, slices.Max(named))
	case s.Delay < minDelay || s.Delay > maxDelay:
		return fmt.Errorf("delay must be between %v and %v, not %v", minDelay, maxDelay, s.Delay)
	case s.For < 0 || s.For > maxLength:
		return fmt.Errorf("for must be between 0s and %v, not %v", maxLength, s.For)
	case s.Burst < 0 || s.Burst > maxBurst:
		return fmt.Errorf("burst must be between 0 and %d, not %d", maxBurst, s.Burst)
	case s.Burst > 0 && s.Write == 0:
		return errors.New("burst needs write")
	}
	return s.validateFlaps()
}
