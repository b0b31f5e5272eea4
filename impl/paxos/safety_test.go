package paxos_test

import (
	"slices"
	"strings"
	"testing"

	"multipaxos/impl/paxos"
)

// Each test sets up a rare situation in which a plausible mistake would break safety.

func TestSafetyLearnerFollowsNewLeader(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.start(3, s.newDisk(), false)
	s.campaign(2)
	s.invoke(2, 1, 1, "a")
	s.wantHistory(3, "a;")
}

func TestSafetyCancelEarlierCommand(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.partition(2)
	s.invoke(2, 1, 1, "a")
	s.invoke(1, 1, 1, "a") // the retry succeeds, so the client moves on
	s.invoke(2, 1, 2, "b")
	s.nodes[2].Cancel(1, 1)
	s.heal()
	s.catchUp(2)
	s.wantHistory(2, "a;b;")
}

func TestSafetySmallestSessionLimit(t *testing.T) {
	config := directedConfig(1, 2, 3)
	config.Sessions = 1
	s := newDirectedRun(t, config)
	s.invoke(1, 1, 1, "a")
	s.invoke(1, 2, 1, "b")
	s.invoke(1, 3, 1, "c")
	s.wantHistory(1, "a;b;c;")
}

func TestSafetyDecisionsAfterLongGap(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.partition(3)
	for seq := range uint64(140) {
		if seq == 70 { // the gap spans a whole chunk
			s.heal()
		}
		s.invoke(1, 1, seq+1, "a")
	}
	s.catchUp(3)
	s.wantHistory(3, strings.Repeat("a;", 140))
}

func TestSafetyJoinRightAfterCheckpoint(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.invoke(1, 1, 1, "a")
	s.compact(1)
	s.join(4)
	s.wantHistory(4, "a;")
}

func TestSafetyAcceptAfterOtherDecision(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.hold = func(e paxos.Envelope) bool {
		_, isAccept := e.Message.(paxos.Accept)
		return isAccept
	}
	s.invoke(1, 1, 1, "a")
	delayed := s.held

	// N3 learns the decisions of the next ballot without promising it.
	s.hold = func(e paxos.Envelope) bool {
		_, isDecision := e.Message.(paxos.Decision)
		return e.To == 3 && !isDecision
	}
	s.campaign(2)
	s.invoke(2, 2, 1, "b")
	s.heal()
	s.deliver(delayed...)
	s.wantHistory(3, "b;a;")
}

func TestSafetySingleMemberElection(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1))
	s.restart(1)
	for range paxos.LeaderTimeout / paxos.FollowInterval {
		s.fire(1, paxos.FollowTimeout)
	}
	if !s.nodes[1].Leader.Leads() {
		t.Fatal("N1 does not lead")
	}
}

func TestSafetyCheckpointOfEmptyState(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.fire(1, paxos.CheckpointTimeout)
	s.restart(1)
	s.wantHistory(1, "")
}

func TestSafetyLateInitialMemberStays(t *testing.T) {
	s := newQuorumRun(t, directedConfig(1, 2, 3))
	s.start(3, s.newDisk(), false)
	s.wantMembers(1, 2, 3)
}

func TestSafetyForwardedRemovalKeepsTarget(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.campaign(2)
	s.partition(3)
	s.campaign(1)
	s.heal()
	s.remove(3, 3) // N3 still follows N2
	s.wantMembers(1, 2)
}

func TestSafetyRepeatedProposalKeepsInput(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.partition(2)
	s.invoke(2, 1, 1, "a")
	s.fire(2, paxos.CatchupTimeout)
	s.heal()
	s.catchUp(2)
	s.wantHistory(1, "a;")
}

func TestSafetyOvertakenRemovalRunsOnce(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3, 4, 5))
	s.hold = func(e paxos.Envelope) bool { return e.To == 2 }
	s.remove(2, 5)
	s.wantMembers(1, 2, 3, 4)
	s.join(5)
	s.wantMembers(1, 2, 3, 4, 5)
	s.compact(1)
	s.heal()
	s.catchUp(2)
	s.wantMembers(1, 2, 3, 4, 5)
}

func TestSafetyWelcomeFromOtherCluster(t *testing.T) {
	// An earlier cluster on the same addresses has left a Welcome in the network.
	config := directedConfig(1, 2, 3)
	config.ID = 2
	earlier := newDirectedRun(t, config)
	earlier.invoke(1, 1, 1, "foreign")
	earlier.held = nil
	earlier.hold = func(e paxos.Envelope) bool { return e.To == 4 }
	earlier.start(4, earlier.newDisk(), false)

	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.invoke(1, 1, 1, "a")
	s.partition(4)
	s.start(4, s.newDisk(), false)
	s.heal()
	s.deliver(earlier.held...)
	s.retryJoin(4)
	s.wantHistory(4, "a;")
}

func TestSafetySoleInitialMemberRejoins(t *testing.T) {
	config := directedConfig(1)
	config.Contacts = []paxos.Address{1, 2, 3}
	s := newDirectedRun(t, config)
	s.join(2)
	s.fire(1, paxos.Retransmit) // the first Prepare reached N2 before its promotion
	s.join(3)
	s.wantMembers(1, 2, 3)
	s.campaign(2)
	s.invoke(2, 1, 1, "a")
	s.join(1)
	s.invoke(1, 2, 1, "b")
	s.wantHistory(1, "a;b;")
}

func TestSafetyRecoverySkipsPipelinedVotes(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.partition(1)
	s.invoke(1, 1, 1, "a")
	s.invoke(1, 2, 1, "b")
	s.campaign(2)
	s.invoke(2, 3, 1, "c")
	s.wantHistory(2, "c;")
	s.restart(1)
	s.wantHistory(1, "")
}

func TestSafetyPromiseSurvivesCompaction(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.partition(1)
	s.campaign(3)
	s.compact(2)
	s.restart(2)
	s.hold = func(e paxos.Envelope) bool {
		_, isDecision := e.Message.(paxos.Decision)
		return e.To == 3 || e.To == 2 && isDecision
	}
	s.invoke(1, 1, 1, "a") // N2 must reject the old ballot
	s.partition(1)
	s.invoke(3, 2, 1, "b")
	s.wantHistory(3, "b;")
	s.wantHistory(1, "")
}

func TestSafetyPromotionSurvivesLogRotation(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.join(4)
	s.invoke(1, 1, 1, "a")
	s.rotateLog(4)
	s.restart(4)
	s.invoke(1, 1, 2, "b")
	got := s.nodes[4].Replica.Voters
	want := s.nodes[1].Replica.Voters
	if !slices.Equal(got, want) {
		t.Fatalf("N4 has the voters %v, want %v", got, want)
	}
}

func TestSafetySkippedSlotsAreNotServed(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3, 4, 5))
	s.partition(2, 3)
	s.invoke(1, 1, 1, "a")
	s.compact(1)
	s.partition(3)
	s.catchUp(2)
	s.restart(2)
	s.campaign(2)
	s.heal()
	s.fire(2, paxos.Heartbeat)
	s.catchUp(3)
	s.invoke(2, 1, 2, "b")
	s.wantHistory(3, "a;b;")
}

func TestSafetyCommandDuringBackgroundSnapshot(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.invoke(1, 1, 1, "a")
	snapshot := s.nodes[2].Snapshot()
	s.invoke(1, 1, 2, "b")
	s.run(2, func(n *directedNode, out *paxos.Out) { n.WriteState(snapshot.Slot, snapshot.State(), out) })
	s.invoke(1, 2, 1, "c")
	s.restart(2)
	s.catchUp(2)
	s.wantHistory(2, "a;b;c;")
}

func TestSafetyReadAfterFullCompaction(t *testing.T) {
	s := newDirectedRun(t, directedConfig(1, 2, 3))
	s.partition(3)
	s.invoke(1, 1, 1, "a")
	s.compact(2)
	s.heal()
	s.run(3, func(n *directedNode, out *paxos.Out) { n.Read(1, out) })
	if len(s.nodes[3].answers) == 0 {
		s.catchUp(3)
	}
	if len(s.nodes[3].answers) == 0 {
		t.Fatal("the read did not complete")
	}
	s.wantHistory(3, "a;")
}
