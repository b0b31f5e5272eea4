package member

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// The snapshot has no response to the batch, so its callers would wait for ever.
func TestCallsSurviveASnapshotThatSkipsTheirBatch(t *testing.T) {
	for _, hasExpired := range []bool{false, true} {
		s := newStepper(t, nil)
		s.older = membertest.ThreeMembers // Reads go through the log.
		calls := []*Call{s.query(2, 0), s.command(2, "anne")}
		lost := allOfType[paxos.Accept](s.runAlone(2, stepperTick))[0]

		r := s.cores[2].Node().Replica
		state := paxos.State{Machine: r.Machine.Snapshot(), Sessions: slices.Clone(r.Sessions), Voters: r.Voters}
		session := paxos.Session{ClientID: lost.Proposal.ClientID}
		if !hasExpired {
			session.Seq, session.Slot = lost.Proposal.Seq+1, lost.Slot+1
		}
		state.Sessions.Put(session)
		for a := paxos.NodeID(1); a <= 3; a++ {
			s.post(a%3+1, a, paxos.Welcome{Slot: lost.Slot + 2, State: state})
		}
		s.serve(calls...)
		s.runUntil("an idle leader", func() bool { return !s.repeatsABatch(2) })
	}
}

func TestLostAcceptsCostNoElection(t *testing.T) {
	s := newStepper(t, nil)
	ballot, c := s.cores[2].Report().Ballot, s.command(2, "anne")
	require.NotEmpty(t, allOfType[paxos.Accept](s.runAlone(2, stepperTick)))
	s.serve(c)
	require.Equal(t, ballot, s.cores[2].Report().Ballot)
}

// A batch that a member has lost would otherwise hold up its next ones.
func TestDeposedLeaderDoesNotWaitForItsBatch(t *testing.T) {
	s := newStepper(t, nil)
	s.command(2, "anne")
	s.runAlone(2, stepperTick)
	s.post(1, 2, s.prepareOfN1())
	s.turn(2)
	require.False(t, s.repeatsABatch(2), "the command is forwarded instead")
}

// If it lost the election, the command would be in the log twice.
func TestCandidateProposesNothingUntilItWins(t *testing.T) {
	s := newStepper(t, nil)
	s.post(2, 1, peermsg.LeadRequest{Target: 1})
	require.NotEmpty(t, allOfType[paxos.Prepare](s.turn(1).all))
	before, c := s.cores[1].Report().Proposals, s.command(1, "anne")
	s.turn(1)
	require.Equal(t, before, s.cores[1].Report().Proposals)
	s.serve(c)
}

func TestFollowerWithABatchInFlightDelaysNoCommand(t *testing.T) {
	s := newStepper(t, nil)
	s.older = membertest.ThreeMembers
	s.query(1, 0)
	require.NotEmpty(t, allOfType[paxos.Propose](s.turn(1).all))
	require.False(t, s.cores[1].Gathers())
}

func TestOneOlderMemberSendsNoReadThroughTheLog(t *testing.T) {
	s := newStepper(t, nil)
	s.older = paxos.AddressesOf(3)
	before := s.cores[2].Report().Slot
	s.serve(s.query(2, 0))
	require.Equal(t, before, s.cores[2].Report().Slot)
}

func TestLargeOutputsAreReplacedRarelyAndEvenByAFormerLeader(t *testing.T) {
	const commands, size = 20, 30_000
	s := newStepper(t, func(o *Options) { o.Machine = func() paxos.StateMachine { return new(parrot) } })
	before := s.cores[2].Report().Slot
	for range commands {
		s.serve(s.command(2, strings.Repeat("x", size)))
	}
	require.Less(t, s.cores[2].Report().Slot, before+commands*3/2)

	s.elect(1)
	s.runUntil("the replacement", func() bool {
		return !slices.ContainsFunc(s.cores[1].Node().Replica.Sessions,
			func(s paxos.Session) bool { return len(s.Output) >= size })
	})
}

// The proposal would make the member wait for a decision that cannot come, and call for elections.
func TestLargeOutputStaysWhileThereIsNoLeader(t *testing.T) {
	s := newStepper(t, func(o *Options) { o.Machine = func() paxos.StateMachine { return new(parrot) } })
	s.command(2, strings.Repeat("x", 30_000))
	accept := allOfType[paxos.Accept](s.runAlone(2, 10*DefaultLeaderTimeout))[0]
	prepare := s.prepareOfN1()
	s.post(1, 2, prepare, paxos.Decision{Slot: accept.Slot, Proposal: accept.Proposal})
	s.turn(2)
	proposesABatch := func() bool {
		return slices.ContainsFunc(allOfType[paxos.Propose](s.runAlone(2, 3*DefaultLeaderTimeout)),
			func(p paxos.Propose) bool { return p.Proposal != paxos.NoopProposal })
	}
	require.False(t, proposesABatch())

	s.post(1, 2, paxos.Active{BallotNum: prepare.BallotNum, Slot: accept.Slot + 1})
	require.True(t, proposesABatch())
	require.False(t, s.repeatsABatch(2), "nobody waits for the response")
}

// A late response to the earlier process would otherwise complete a read of the later one.
func TestReadsWithoutWritesLeaveTheNextProcessItsIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, numbers := ledBy(t, 1, withLowLimits), map[uint64]bool{}
		c.setFilter(func(from, _ paxos.NodeID, frame []byte) bool {
			if ask, ok := messageIn[paxos.Ask](frame); ok && from == 2 {
				numbers[ask.Number] = true
			}
			return false
		})
		reads := 3 * int(lowLimits.IDsPerSegment)
		for range 2 {
			for range reads {
				require.NoError(t, c.nodes[2].Barrier(await.Context(t)))
			}
			c.kill(2)
			c.start(2)
			time.Sleep(time.Second)
		}
		c.setFilter(nil)
		require.GreaterOrEqual(t, len(numbers), 2*reads)
	})
}

func TestRelayListsItsCommandsAndPassesOnTheirDeadlines(t *testing.T) {
	s := newStepper(t, nil)
	s.post(3, 1, peermsg.Command{ID: 7, Command: batch.Command{Session: 1, Seq: 1, Low: 1, Input: "anne"}})
	relayed := allOfType[*peermsg.Command](s.turn(1).all)
	require.Len(t, relayed, 1)

	s.post(3, 1, peermsg.Deadline{ID: 7, Remaining: time.Second}, peermsg.Ping{Number: 1})
	out := s.turn(1).all
	require.Contains(t, out, peermsg.Deadline{ID: relayed[0].ID, Remaining: time.Second})
	require.Contains(t, out, peermsg.PongHeld{Number: 1, Held: peermsg.IDRanges{}.With(7)})
}

func TestCommandIsRepeatedAsSoonAsTheLeaderLacksIt(t *testing.T) {
	s := newStepper(t, nil)
	s.command(1, "anne")
	for _, ping := range allOfType[peermsg.Ping](s.runAlone(1, DefaultLeaderTimeout)) {
		s.post(1, 2, ping)
	}
	require.NotEmpty(t, allOfType[*peermsg.Command](s.turn(2, 1).all))
}

func TestFollowerAsksForAGapBetweenTheDecisionsOfOneTurn(t *testing.T) {
	s := newStepper(t, nil)
	slot := s.cores[1].Report().Slot
	s.post(2, 1, paxos.Decision{Slot: slot}, paxos.Decision{Slot: slot + 2})
	require.Contains(t, s.runAlone(1, 2*DefaultLeaderTimeout), paxos.Propose{Slot: slot + 1})
}

// repeatsABatch reports whether a node keeps submitting a batch for the sake of its response.
func (s *stepper) repeatsABatch(a paxos.NodeID) bool {
	return slices.ContainsFunc(s.cores[a].Node().Roles(),
		func(r paxos.Role) bool { return implements[*paxos.Requester](r) })
}

// Only release 5 must be spared the repeats. Without them, a lost request stalls the catch-up.
func TestLaggingFollowerRepeatsItsRequestWithoutATimeout(t *testing.T) {
	s := newStepper(t, nil)
	slot, requests := s.cores[1].Report().Slot, 0
	for i := range paxos.Slot(10) {
		s.post(2, 1, paxos.Decision{Slot: slot + 1000 + i})
		requests += len(allOfType[paxos.Propose](s.turn(1).all))
	}
	require.Greater(t, requests, 1)
}
