package member

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// A leader of release 7 sends heartbeats even if it decides nothing, so commands would hang.
// With any other leader, or during a long commit, a follower's proposals only cause elections.
func TestFollowerProbesOnlyAnOlderLeaderThatSeemsStuck(t *testing.T) {
	for name, test := range map[string]struct{ older, commits, soon, atLast bool }{
		"this release":       {},
		"older":              {older: true, soon: true, atLast: true},
		"older, in a commit": {older: true, commits: true, atLast: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newScript(t, nil)
			for range base.MaxProposals {
				s.send(1, paxos.Decision{Slot: s.slot})
				s.slot++
			}
			if s.condition.JudgesProgress = !test.older; !test.commits {
				s.condition.Recoverable = s.slot
			}
			s.lead(10, 0)
			before := s.member.Status().Proposals
			require.Zero(t, countOf[paxos.Propose](s), name)

			go s.member.Invoke(t.Context(), "anne")
			s.lead(4, 0)
			require.Equal(t, test.soon, countOf[paxos.Propose](s) > 0, name)
			s.lead(30, 0)
			require.Equal(t, test.atLast, countOf[paxos.Stalled](s) > 0, name)
			require.Less(t, s.member.Status().Proposals, before+5, name)
		})
	}
}

// The probe would leave a gap at a slot that nobody has proposed, at which the others would stall.
func TestFollowerThatHasTurnedToARelaySendsItNoProbe(t *testing.T) {
	for wait := range 4 {
		synctest.Test(t, func(t *testing.T) {
			s := newScript(t, nil)
			s.condition.JudgesProgress = false
			s.lead(10, 0)
			s.lead(wait, 1)
			go s.member.Invoke(t.Context(), "anne")
			s.lead(6, 1)

			proposes, to := sentOf[paxos.Propose](s)
			require.Contains(t, to, paxos.NodeID(3), "N2 has turned away")
			if i := slices.IndexFunc(proposes, func(p paxos.Propose) bool { return p.Proposal.ClientID != 0 }); i >= 0 {
				require.EqualValues(t, 1, to[i])
			}
		})
	}
}

// Each new election would put another Promise on the slow link, without end.
func TestFollowerDoesNotPreemptACandidateThatWaitsForItsPromise(t *testing.T) {
	for raise := range uint64(2) { // the protocol protects a new ballot, but not one whose trial is over
		synctest.Test(t, func(t *testing.T) {
			s := newScript(t, nil)
			s.send(1, s.accept(0, 100_000))
			s.repeat(3, 3)
			require.Positive(t, countOf[paxos.Stalled](s))

			// No bulk ping is answered, so the Promise is still on its way.
			prepare := paxos.Prepare{BallotNum: paxos.Ballot{N: s.ballot.N + raise, Leader: 1}, Slot: s.slot}
			s.repeat(1, 1, prepare)
			for range 10 {
				s.send(3, paxos.Stalled{})
				s.repeat(1, 1, prepare, paxos.Stalled{})
			}
			require.Positive(t, countOf[paxos.Promise](s))
			require.Zero(t, countOf[paxos.Prepare](s))
		})
	}
}

func TestFollowerRelaysARemovalForAPeerThatCannotReachTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, nil)
		removal := paxos.Proposal{Caller: 1, Seq: s.member.Status().Voters.Turn(1)}
		s.send(3, paxos.Propose{Slot: s.slot, Proposal: removal})
		proposes, _ := sentOf[paxos.Propose](s)
		require.True(t, slices.ContainsFunc(proposes, func(p paxos.Propose) bool { return p.Proposal == removal }))
	})
}

// From these reports the leader concludes whether it is stuck or deposed, and who can succeed it.
func TestFollowerReportsWhetherItIsAheadOrBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, func(o *Options) {
			connect := o.Connect
			o.Connect = func(receive func(paxos.NodeID, []byte)) (Network, error) {
				n, err := connect(receive)
				return busyLinks{link: n.(*link), rate: 0}, err
			}
		})
		s.lead(1, 0)
		require.Equal(t, s.ballot, s.probe().Promised)
		require.True(t, s.probe().CanLead)
		require.False(t, s.probe().Ahead)

		s.decideNoop()
		require.True(t, s.probe().Ahead)

		s.lead(10, 5)
		require.False(t, s.probe().CanLead)
		require.True(t, s.probe().BulkSilent)
		require.Equal(t, s.slot+5, s.member.Status().Known)
		require.InDelta(t, 10*DefaultLeaderTimeout, s.member.Status().Stalled, float64(DefaultLeaderTimeout))
	})
}

func TestFollowerWithABlockedStateMachineBoundsItsVotesAndBlamesOnlyASilentLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const votes = 16
		s := newScript(t, func(o *Options) { withLowLimits(o); withSlowCalls(o) })
		s.decideCommand("slow")
		s.lead(1, 1)
		require.False(t, s.probe().Backlogged)

		for i := range paxos.Slot(votes) {
			s.send(1, s.accept(1+i, 2*lowLimits.BacklogBytes/votes))
		}
		s.lead(10, 1)
		require.Less(t, countOf[paxos.Accepted](s), votes)
		require.True(t, s.probe().Backlogged)
		require.Zero(t, countOf[paxos.Stalled](s))

		time.Sleep(10 * DefaultLeaderTimeout)
		require.Positive(t, countOf[paxos.Stalled](s))
	})
}

// Otherwise each write and read would also wait for the fsync of the next write.
func TestOnlyTheVoteWaitsForItsFsync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, withLowLimits)
		s.send(3, paxos.Ask{Number: 1})
		require.Equal(t, 1, countOf[paxos.Told](s))
		s.send(3, paxos.Ask{Number: 2}, paxos.Ask{Number: 3})
		require.Equal(t, 3, countOf[paxos.Told](s))

		command, result := s.forward("anne")
		s.send(1, s.accept(0, 1), peermsg.Response{ID: command.ID}, paxos.Ask{Number: 4})
		require.Len(t, result, 1)
		require.Zero(t, s.member.Status().Waiting)
		require.Equal(t, 4, countOf[paxos.Told](s))
		require.Zero(t, countOf[paxos.Accepted](s))
	})
}

func TestResponseThatWaitsForAFailedFsyncBecomesAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, nil)
		command, result := s.forward("anne")
		s.disks[2].crash()
		s.ballot.N++
		s.send(1, paxos.Prepare{BallotNum: s.ballot, Slot: s.slot}, peermsg.Response{ID: command.ID})
		require.ErrorIs(t, await.Receive(t, "a result", result), ErrUnknown)
	})
}

// A needless transfer fills the link, and one from a sender that has given up delays the next.
func TestFollowerFetchesOneSnapshotThatHelpsIt(t *testing.T) {
	for name, test := range map[string]struct {
		news    func(paxos.Slot) any // from the first sender
		movesOn bool
	}{
		"in flight": {func(slot paxos.Slot) any { return peermsg.ChunkInFlight{Slot: slot} }, false},
		"withdrawn": {func(slot paxos.Slot) any { return peermsg.SnapshotWithdrawn{Slot: slot} }, true},
		"restarted": {func(paxos.Slot) any { return peermsg.Greeting{Nonce: 1, Disk: 1} }, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newScript(t, nil)
			s.repeat(1, 1, s.offer(s.slot))
			require.Zero(t, countOf[peermsg.ChunkRequest](s), name)

			s.send(3, s.offer(s.slot+100))
			s.send(3, test.news(s.slot+100))
			s.repeat(1, 1, s.offer(s.slot+99))
			_, to := sentOf[peermsg.ChunkRequest](s)
			require.Contains(t, to, paxos.NodeID(3), name)
			require.Equal(t, test.movesOn, slices.Contains(to, 1), name)
		})
	}
}

// Each member that is asked would export its own store.
func TestFollowerAsksNobodyElseWhileASnapshotIsPrepared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, nil)
		later := s.slot + 100
		s.repeat(5, 1, peermsg.SnapshotPreparing{Slot: later}, paxos.Active{BallotNum: s.ballot, Slot: later})
		require.Zero(t, countOf[paxos.Propose](s))
		s.lead(20, 100)
		require.Positive(t, countOf[paxos.Propose](s))
	})
}

// Release 5 responds to each request with a whole batch of decisions.
func TestFollowerDoesNotFloodRelease5WithRequestsForOneSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const decisions = 40
		s := newScript(t, nil)
		s.send(1, peermsg.Greeting{Nonce: 1, Disk: 1}) // later releases add their timeout
		for i := range paxos.Slot(decisions) {
			s.send(1, paxos.Decision{Slot: s.slot + 1000 + i})
		}
		s.lead(1, 1000)
		require.Positive(t, countOf[paxos.Propose](s))
		require.Less(t, countOf[paxos.Propose](s), decisions/2)
	})
}

func TestWatchReportsEachChangeAndNothingElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, nil)
		for range s.member.Watch(t.Context()) {
			break // the runtime panics if Watch goes on
		}
		seen := make(chan Status, 1000)
		go func() {
			for status := range s.member.Watch(t.Context()) {
				seen <- status
			}
		}()
		next := func() Status { return await.Receive(t, "a status", seen) }
		s.lead(2, 0)
		require.Equal(t, s.slot, next().Slot)
		require.Empty(t, seen)

		s.decideNoop()
		require.Len(t, seen, 1)
		require.Equal(t, s.slot+1, next().Slot)
		require.Zero(t, next().Leader)
		s.ballot.N++
		s.send(1, paxos.Prepare{BallotNum: s.ballot, Slot: s.slot + 1})
		require.Equal(t, s.ballot, next().Ballot)
		require.NoError(t, s.member.Close())
		require.NotEmpty(t, next().Error)
	})
}
