package runs

import (
	"fmt"
	"math"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/sim/probe"
)

// A protocol can be safe, answer every call in the end, and still be far too slow. This file has
// the limits of virtual time that a simulation must keep: how long the cluster may be silent during
// faults, how long it may take to recover, and how long a call may take without faults.
//
// The limits on silence and on a call have two values. The tight one is the default, and comes from
// measured runs. With Checks.WorstCase, the limit is what the protocol's timers allow, which a
// probe.Situation computes. Its Trial is the time that a node gives a ballot to succeed.

// Timing properties of a complete run. They are checked only for small clusters, because members
// are admitted one at a time, and not for acts, which may delay messages arbitrarily.
const (
	Recovery    = "Recovery"    // the cluster recovers soon after the faults end
	OneElection = "OneElection" // without faults, the leader that the bootstrap yields stays leader
	Fairness    = "Fairness"    // without faults, no client starves
)

// The limits apply to clusters of up to this many nodes and clients.
const smallNodes, smallClients = 7, 10

// These tight limits apply unless Checks.WorstCase is set.
const (
	// fairnessBound covers a call that reaches a node before it has joined: the node proposes it at
	// the next retransmission, up to half a second after joining. The longest wait in 2,000 runs
	// without faults was 0.66 s.
	fairnessBound = time.Second

	// electionBound covers the rivals of the first leader. Members that wait for the others to join
	// time out, so several may campaign. Once one has won, a majority has joined, and each other
	// campaign ends with the responses to its next Prepare. That takes a round trip of 100 ms.
	electionBound = paxos.PrepareRetransmit + 100*time.Millisecond

	// These limit the silence: the time without any response while a client waits at a node that
	// reaches a majority. progressBound is twice the maximum in 9,000 seeds. lastingBound is twice
	// the maximum in 1,000 seeds with a single class of lasting faults.
	progressBound = 15 * time.Second
	lastingBound  = 5 * time.Second
)

// maxSilence returns the bound on the time without a response during faults, or 0 for none. There
// is none under heavy loss, where each round of votes needs several retransmissions.
func (r Run) maxSilence() time.Duration {
	f := r.Faults
	if r.Nodes > smallNodes || r.Clients > smallClients || f.Loss > 0.05 || f.Straggle > 0.2 {
		return 0
	}
	if r.WorstCase {
		return r.worstSilence(f)
	}
	switch f {
	case sim.Faults{Deaf: true}, sim.Faults{Mute: true}, sim.Faults{Flap: true}, sim.Faults{Far: true}:
		return lastingBound
	}
	return progressBound
}

// worstSilence returns the longest time that the timers allow for a call after several failed
// elections, while the links outside the majority stay broken.
func (r Run) worstSilence(f sim.Faults) time.Duration {
	minority := (r.Nodes - 1) / 2
	worst := probe.Situation{Delay: probe.BoundedDelay, Nodes: r.Nodes, Cut: true, Outside: minority, Rivals: minority,
		Trial: math.MaxInt64} // Limit reduces this to the longest time that a ballot can get.
	if f.Members {
		worst.Changes = 1
	}
	return worst.Limit()
}

// maxCall returns the bound on a call in a run without faults.
func (r Run) maxCall() time.Duration {
	if !r.WorstCase {
		return fairnessBound
	}
	worst := probe.Situation{Delay: probe.BoundedDelay, Nodes: r.Nodes, Trial: paxos.LeaderTimeout, Rounds: r.Clients}
	return worst.Limit()
}

// maxRecovery returns how long recovery may take: as long as the timers allow for one call without
// faults, and for admitting again the members that left.
func (o *Outcome) maxRecovery() time.Duration {
	s := probe.Situation{Delay: probe.BoundedDelay, Nodes: o.Nodes, Trial: max(o.LastTrial, paxos.LeaderTimeout)}
	if o.Faults.Members {
		s.Changes = 1
	}
	return s.Limit()
}

// checkTiming returns the violated timing property, or nil.
func (o *Outcome) checkTiming() *sim.Violation {
	broken := func(property, format string, args ...any) *sim.Violation {
		return &sim.Violation{Property: property, Detail: fmt.Sprintf(format, args...)}
	}
	switch {
	case o.Nodes > smallNodes || o.Clients > smallClients:
		return nil
	case o.Healing > o.maxRecovery(): // Healing is the time that recovery took
		return broken(Recovery, "recovery took %.1f s after the faults ended, want at most %v",
			o.Healing.Seconds(), o.maxRecovery())
	case o.Faults != sim.Faults{}:
		return nil // The other limits apply only without faults.
	case o.ElectionSpan > electionBound && !o.WorstCase:
		return broken(OneElection, "%d elections in a run without faults", o.Elections)
	case o.LongestCall > o.maxCall():
		return broken(Fairness, "a client waited for %.1f s in a run without faults, want at most %v",
			o.LongestCall.Seconds(), o.maxCall())
	}
	return nil
}
