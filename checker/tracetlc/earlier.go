package tracetlc

// This file keeps old traces valid. A trace is judged by the rules that nodes followed when it was
// recorded, and some rules have changed since. For each such operator X, spec/Earlier.tla has the
// old rule as EarlierX. A line "X <- EarlierX" in TLC's configuration file then replaces today's
// rule by the old one.

import (
	"fmt"
	"strings"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// changedOperators lists the operators that were different before each trace version.
var changedOperators = []struct {
	version int
	names   []string
}{
	{13, []string{"ReplicaResign"}},
	{12, []string{"ReplicaAwaitBelow", "ReplicaHandleDecided"}},
	{11, []string{"ToldBefore", "ReplicaAwaitsExecution", "LeaderIsSilent"}},
	{10, []string{"ReplicaSlotFor"}},
	{8, []string{"NodeStoreDecision", "ExecutedIsStored", "NodePlay", "NodePromote"}},
	{7, []string{"NextBallot", "BallotOwner", "Incarnation", "LeaderFenced"}},
	{6, []string{"AcceptorHandlePrepare", "ReplicaHandlePrepare", "ReplicaDecidedOther", "AcceptorWrite",
		"AcceptorLearn"}},
	{5, []string{"ReplicaSendWelcome", "ReplicaAskMissing"}},
	{4, []string{"ReplicaAskVote", "VoteCounts", "NodeWelcomed", "VotedOrLost"}},
	{3, []string{"LeaderHandlePropose", "LeaderHandlePreempted", "LeaderSendActive", "LeaderHandleActive",
		"ReplicaHandleActive", "ReplicaFollowNext"}},
}

// overrides returns the lines of TLC's configuration that select the rules of the trace's version.
func overrides(h trace.Header) string {
	var b strings.Builder
	if !h.Before(8) {
		// Since version 8, a new node may put off its request to vote, and a checkpoint may keep
		// any number of earlier slots.
		b.WriteString("    Learners <- TraceNodes\n    Windows <- TraceWindows\n")
	}
	for _, changed := range changedOperators {
		if h.Before(changed.version) {
			for _, name := range changed.names {
				fmt.Fprintf(&b, "    %s <- Earlier%s\n", name, name)
			}
		}
	}
	return b.String()
}

// withRulesOfVersion returns s with the rules and the constants that the trace's version had. A
// shape is the set of constants for one run of TLC.
func (s shape) withRulesOfVersion(h trace.Header) shape {
	s.rules = overrides(h)
	s.disksReturn = !h.Before(7)
	if h.Before(4) {
		s.alpha = 1 << 30 // the members never changed, so a leader may propose any number of slots ahead
	}
	return s
}

// returnableDisks returns the other disks on which a node may start. Before version 7, a node never
// returned to an earlier disk.
func (s *splitter) returnableDisks(p *nodeState) []shelvedDisk {
	if s.header.Before(7) {
		return nil
	}
	return p.shelved
}

// learnersHaveLog reports whether a learner, a node that does not vote yet, stores its decisions,
// as it does since version 8.
func (s *splitter) learnersHaveLog() bool { return !s.header.Before(8) }

// withHeartbeatBallot gives a ballot to a heartbeat without one, as in versions 1 and 2. The old
// rules of Earlier.tla send the same ballot.
func withHeartbeatBallot(e paxos.Envelope) paxos.Envelope {
	if m, ok := e.Message.(paxos.Active); ok && m.BallotNum == paxos.NullBallot {
		m.BallotNum = paxos.Ballot{N: 1, Leader: e.From}
		e.Message = m
	}
	return e
}
