package member

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// changeOfVoter returns the proposal that gives a member's vote to a disk, or removes the member.
func (s *script) changeOfVoter(a paxos.NodeID, to paxos.DiskID) paxos.Proposal {
	return paxos.Proposal{Caller: a, Seq: s.member.Status().Voters.Turn(a), Disk: to}
}

// The leader would make way for a follower that is stuck too, or wait for one that is idle.
func TestReportOfAFollowerDependsOnItsStateMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, func(o *Options) { withLowLimits(o); withSlowCalls(o) })
		s.lead(1, 0)
		s.decideNoop()
		s.slot++
		for i := range paxos.Slot(16) {
			s.send(1, s.accept(1+i, lowLimits.BacklogBytes/8))
		}
		time.Sleep(10 * time.Millisecond)
		require.True(t, s.probe().Ahead)
		require.False(t, s.probe().Backlogged)

		s.decideCommand("slow")
		time.Sleep(DefaultLeaderTimeout / 4)
		require.False(t, s.probe().Ahead)
		require.True(t, s.probe().Backlogged)
	})
}

func TestDiskThatIsBeingReplacedDoesNotOfferToLead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, nil)
		s.send(1, paxos.Decision{Slot: s.slot, Proposal: s.changeOfVoter(2, 77)})
		s.lead(1, 1)
		require.False(t, s.probe().CanLead)
	})
}

func TestNewDiskDoesNotOfferToLeadBeforeItsVoteCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const newDisk = 77
		s := newScript(t, nil)
		w, admission := s.welcomeAhead(0), s.changeOfVoter(2, newDisk)
		s.kill(2)
		delete(s.disks, 2)
		s.options = func(o *Options) { o.diskID = newDisk }
		stamp := s.stamp
		s.member = s.start(2)
		s.receive[2](1, stamp.Append(unstampedFrame(w, paxos.Decision{Slot: s.slot, Proposal: admission})))
		time.Sleep(2 * DefaultLeaderTimeout)
		s.lead(2, 1)
		require.NotEmpty(t, s.member.Status().ClusterID)
		require.EqualValues(t, newDisk, s.member.Status().Voters.DiskOf(2))
		require.False(t, s.probe().CanLead)
	})
}

// An operator who went by the old figure could stop one member too many.
func TestToleranceDropsInTheTurnThatReplacesADisk(t *testing.T) {
	s := newStepper(t, nil)
	s.turn(1)
	status := s.cores[1].Report()
	require.Equal(t, 1, status.Tolerance.Failures)
	change := paxos.Proposal{Caller: 3, Seq: status.Voters.Turn(3), Disk: 77}
	s.post(2, 1, paxos.Decision{Slot: status.Slot, Proposal: change})
	s.turn(1)
	require.Zero(t, s.cores[1].Report().Tolerance.Failures)
}

// Nobody would serve its own commands, so it would report a stall for ever.
func TestRemovedMemberSubmitsNoCommandsOfItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := legacyCluster(t, 4, nil) // N4 never starts, so the upgrade of the sessions stays pending.
		for a := range paxos.NodeID(3) {
			c.start(a + 1)
		}
		time.Sleep(3 * time.Second)
		require.NoError(t, c.nodes[1].Remove(await.Context(t), 3))
		time.Sleep(2 * time.Second)
		c.kill(3)
		c.set(c.cut, 3, true)
		m := c.start(3)
		time.Sleep(2 * time.Second)
		require.True(t, m.Status().Removed)
		require.Zero(t, m.Status().Waiting)
	})
}

// An Accept would wait behind the same queue, and the quorums would wait for the new voter.
func TestNodeAsksForNoVoteWhileOldDecisionsStillArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, small)
		c.invoke(1, "anne")
		time.Sleep(time.Second)
		c.addrs[4] = "in memory 4"
		c.slowDown(4, 20*time.Millisecond, 1e9)
		m := c.start(4)
		for range 200 {
			c.receive[4](2, unstampedFrame(paxos.Decision{Slot: 1}))
			time.Sleep(10 * time.Millisecond)
		}
		require.True(t, m.Status().Joined)
		require.False(t, m.Status().Votes)
		c.joined()
	})
}

// The protocol elects a successor by itself, and a second candidate would preempt that one.
func TestFollowerAppointsNoSuccessorToASilentLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, nil)
		s.condition.CanLead = true
		s.repeat(4, 3)
		s.forward("anne")
		for range 40 {
			pings, to := sentOf[peermsg.Ping](s)
			for i, ping := range pings {
				if ping.Number&peermsg.UrgentPing == 0 && i > len(pings)-10 {
					s.send(to[i], peermsg.PongLatency{Number: ping.Number}, peermsg.PongHeld{Number: ping.Number})
				}
			}
			s.repeat(1, 3)
		}
		_, hops := sentOf[*peermsg.Command](s)
		require.Greater(t, len(slices.Compact(hops)), 2, "all routes have failed")
		require.Zero(t, countOf[peermsg.LeadRequest](s))
	})
}

// Only a leader of this release stops its heartbeats when it is stuck.
func TestFollowerSuspectsAnOlderLeaderSooner(t *testing.T) {
	patience := func(judgesProgress bool) (turns int) {
		s := newStepper(t, nil)
		status := s.cores[2].Report()
		heartbeat := paxos.Active{BallotNum: status.Ballot, Slot: status.Slot}
		for ; turns < 400; turns++ {
			if s.post(2, 1, heartbeat); turns == 200 {
				s.post(2, 1, paxos.Decision{Slot: status.Slot + 1})
			}
			out := s.runAlone(1, stepperTick)
			if allOfType[paxos.Stalled](out) != nil {
				break
			}
			for _, ping := range allOfType[peermsg.Ping](out) {
				s.post(2, 1, peermsg.PongCondition{Number: ping.Number,
					Condition: peermsg.Condition{JudgesProgress: judgesProgress}})
			}
		}
		return turns
	}
	require.Less(t, patience(false), patience(true))
}

// Its own callers wait for its own state machine in any case.
func TestLeaderWithASlowCommandMakesWayOnlyForAWaitingFollower(t *testing.T) {
	for _, caller := range []paxos.NodeID{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			c := delayedCluster(t, 20*DefaultLeaderTimeout, 0)
			ballot := c.nodes[1].Status().Ballot
			c.invoke(caller, "slow")
			require.Equal(t, caller == 1, ballot == c.nodes[2].Status().Ballot)
		})
	}
}

// A checkpoint keeps all that a peer has not reported as stored.
func TestFollowerProbesItsPeersAsItsLogGrows(t *testing.T) {
	s := newStepper(t, nil)
	s.turn(1)
	status, pings := s.cores[1].Report(), 0
	for i := paxos.Slot(0); i < 20 && pings == 0; i++ {
		accept := membertest.AcceptOfSize(status.Slot+i, 1<<20)
		accept.BallotNum = status.Ballot
		s.post(2, 1, accept)
		pings += len(allOfType[peermsg.Ping](s.turn(1).all))
	}
	require.Positive(t, pings)
}

// The next leader would have such pauses too.
func TestLeaderDoesNotMakeWayDuringItsCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newStoreCluster(t, 3, withFrequentCommits)
		c.joined()
		time.Sleep(time.Second)
		leader := c.leader()
		ballot := c.nodes[leader].Status().Ballot
		c.controls[leader].commitTime.Store(int64(10 * DefaultLeaderTimeout))
		longest := c.longestWrite(leader%3+1, 0, func() { time.Sleep(15 * DefaultLeaderTimeout) })
		require.Greater(t, longest, 5*DefaultLeaderTimeout)
		require.Equal(t, ballot, c.nodes[leader].Status().Ballot)
	})
}

// Without an ID, the members could not tell the nodes of another cluster from their own.
func TestUpgradedClusterHasItsIDWithoutARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := legacyCluster(t, 1, nil)
		c.joined()
		c.await(1, "session protocol 2", func(s Status) bool { return s.SessionProtocol == 2 })
		require.NotEmpty(t, c.nodes[1].Status().ClusterID)
	})
}
