package member

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// withSlowMembers makes some members take the given time for each command of the client "slow".
func withSlowMembers(delay time.Duration, slow ...paxos.NodeID) func(*Options) {
	return func(o *Options) {
		if paxos.AddressesOf(slow...).Has(o.Self) {
			o.Machine = func() paxos.StateMachine { return &delayedLedger{newLedger(), delay} }
		}
	}
}

// laggingCluster returns a cluster that N1 leads, and whose slow members have 60 commands to apply.
func laggingCluster(t *testing.T, delay time.Duration, slow ...paxos.NodeID) *cluster {
	c := ledBy(t, 1, withSlowMembers(delay, slow...))
	for range 60 {
		c.invoke(1, "slow")
	}
	return c
}

// Both followers are tried as the laggard, because their IDs decide who would campaign first. With
// the longer delay, the laggard stalls within one command.
func TestLaggardHelpsToElectButDoesNotCampaign(t *testing.T) {
	for _, delay := range []time.Duration{DefaultLeaderTimeout / 4, 4 * DefaultLeaderTimeout} {
		for slow, fast := range map[paxos.NodeID]paxos.NodeID{2: 3, 3: 2} {
			synctest.Test(t, func(t *testing.T) {
				c := laggingCluster(t, delay, slow)
				scouted := func(m *core) paxos.Ballot { return m.wal.Durable().Scouted }
				before := inspect(t, c.nodes[slow], scouted)
				c.kill(1)
				_, err := c.nodes[fast].Invoke(withinTimeouts(t, 3), "anne")
				require.NoError(t, err, "%v takes %v", slow, delay)
				require.Equal(t, before, inspect(t, c.nodes[slow], scouted), "%v takes %v", slow, delay)
			})
		}
	}
}

// The laggard's ticks come early, and it drops reports. Neither may look like a wrong step.
func TestJournalsOfAnElectionWithALaggardReplay(t *testing.T) {
	dir := journalsBelow(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, func(o *Options) { withSlowMembers(DefaultLeaderTimeout/4, 3)(o); dir.attach(o) })
		for range 30 {
			c.invoke(1, "slow")
		}
		c.set(c.cut, 1, true)
		_, err := c.nodes[2].Invoke(withinTimeouts(t, 3), "anne")
		require.NoError(t, err)
		for _, m := range c.nodes {
			require.NoError(t, m.Close())
		}
	})
	dir.requireValid(t)
}

func TestRestartedLeaderDoesNotWaitForItsLaggingFollowers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := laggingCluster(t, DefaultLeaderTimeout/4, 2, 3)
		c.kill(1)
		_, err := c.start(1).Invoke(withinTimeouts(t, 3), "anne")
		require.NoError(t, err)
	})
}

func TestLaggardsElectALeaderOnceOneHasCaughtUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := laggingCluster(t, DefaultLeaderTimeout/4, 2, 3)
		c.kill(1)
		_, err := c.nodes[2].Invoke(withinTimeouts(t, 60/4+3), "anne")
		require.NoError(t, err)
	})
}

// If busy members elected nobody, the first write would wait for their next query too.
func TestSlowQueryOnlyLetsOthersCampaignFirst(t *testing.T) {
	for _, busy := range [][]paxos.NodeID{{2}, {3}, {2, 3}} {
		synctest.Test(t, func(t *testing.T) {
			c := ledBy(t, 1, withHook(func(_ paxos.NodeID, method, _ string) error {
				if method == "Read" {
					time.Sleep(10 * DefaultLeaderTimeout)
				}
				return nil
			}))
			for _, a := range busy {
				go c.nodes[a].Read(t.Context(), "anne")
			}
			time.Sleep(DefaultLeaderTimeout)
			c.invoke(1, "anne")
			time.Sleep(DefaultLeaderTimeout)
			scouted := func(m *core) paxos.Ballot { return m.wal.Durable().Scouted }
			before := inspect(t, c.nodes[busy[0]], scouted)
			c.kill(1)
			time.Sleep(4 * DefaultLeaderTimeout)

			leads := func(a paxos.NodeID) bool {
				return inspect(t, c.nodes[a], func(m *core) bool { return m.node.Leader.Active })
			}
			require.True(t, leads(2) || leads(3), "%v are busy", busy)
			if len(busy) == 1 {
				require.Equal(t, before, inspect(t, c.nodes[busy[0]], scouted), "%v is busy", busy)
			}
		})
	}
}

// Among real members, the others often win the race anyway. Here nobody else campaigns.
func TestMemberInASlowQueryCampaignsOnlyAfterTwoTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t, withSlowCalls)
		go s.member.Read(t.Context(), "slow")
		asks, _ := sentOf[paxos.Ask](s)
		require.NotEmpty(t, asks)
		s.send(1, paxos.Told{Number: asks[len(asks)-1].Number, Slot: s.slot, Disk: s.member.Status().Voters.DiskOf(1)})
		s.lead(1, 0)
		s.decideNoop()
		require.True(t, inspect(t, s.member, func(m *core) bool { return m.applier.WaitsOnlyForQuery(s.slot) }))
		s.send(1, paxos.Active{BallotNum: s.ballot, Slot: s.slot + 1})

		campaignsWithin := func(d time.Duration) bool {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(DefaultLeaderTimeout / 10) {
				s.send(1, paxos.Stalled{})
				s.send(3, paxos.Stalled{})
			}
			return countOf[paxos.Prepare](s) > 0
		}
		require.False(t, campaignsWithin(19*DefaultLeaderTimeout/10))
		require.True(t, campaignsWithin(DefaultLeaderTimeout/2))
	})
}

func TestLaggardsDoNotReplaceALeaderAfterAHiccup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := laggingCluster(t, DefaultLeaderTimeout/4, 2, 3)
		ballot := c.nodes[1].Status().Ballot
		c.set(c.cut, 1, true)
		time.Sleep(3 * DefaultLeaderTimeout)
		c.set(c.cut, 1, false)
		_, err := c.nodes[1].Invoke(withinTimeouts(t, 5), "anne")
		require.NoError(t, err)
		require.Equal(t, ballot, c.nodes[2].Status().Ballot)
	})
}

// N3 applies half as fast as the commands arrive, so it never catches up.
func TestSlowReplacementGetsItsVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const interval = DefaultLeaderTimeout / 4
		c := ledBy(t, 1, withSlowMembers(2*interval, 3))
		c.wipe(3)

		leader, ctx := c.nodes[1], withinTimeouts(t, 500)
		write := func() {
			_, err := leader.Invoke(ctx, "slow")
			require.NoError(t, err, "N3 has no vote yet")
			time.Sleep(interval)
		}
		for range 5 {
			write()
		}
		for c.start(3); !c.nodes[3].Status().Joined; {
			write()
		}
		require.Contains(t, fmt.Sprint(c.nodes[3].Status().Tolerance), "if its lag keeps growing, reduce the load")
		for !c.nodes[3].Status().Votes {
			write()
		}

		c.kill(2)
		_, err := leader.Invoke(withinTimeouts(t, 3), "anne")
		require.NoError(t, err)
		require.Less(t, c.nodes[3].Status().Slot+10, leader.Status().Slot, "N3 does not lag")
	})
}

// N4 is as fast as the commands arrive, so it keeps the lag with which it has started.
func TestLaggingNodeIsAddedOnlyAfterTheDeadMemberIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const interval = DefaultLeaderTimeout / 2
		c := ledBy(t, 1, withSlowMembers(interval, 4))
		c.addLearners(1)
		c.kill(3)
		leader, learner := c.nodes[1], c.nodes[4]
		for range 20 {
			c.invoke(1, "slow")
		}

		// promote writes until the promotion ends. No write may wait for N4.
		promote := func() error {
			result, ctx := make(chan error, 1), withinTimeouts(t, 100)
			go func() { result <- learner.Promote(ctx) }()
			for ticks := time.Tick(interval); len(result) == 0; <-ticks {
				_, err := leader.Invoke(withinTimeouts(t, 2), "slow")
				require.NoError(t, err)
			}
			return <-result
		}
		err := promote()
		require.ErrorIs(t, err, ErrUnknown)
		require.ErrorContains(t, err, "does not hear from [N3]")
		require.ErrorContains(t, err, learner.Status().VoteObstacle)

		require.NoError(t, leader.Remove(withinTimeouts(t, 5), 3))
		require.NoError(t, promote())
		require.Empty(t, learner.Status().VoteObstacle)
	})
}

// N4 lags as in the test above, but N3 still votes, so no write depends on N4.
func TestLaggingNodeIsAddedAlthoughItCannotReachAHealthyMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const interval = DefaultLeaderTimeout / 2
		c := ledBy(t, 1, withSlowMembers(interval, 4))
		c.setFilter(func(from, to paxos.NodeID, _ []byte) bool {
			return paxos.AddressesOf(from, to) == paxos.AddressesOf(3, 4)
		})
		c.addLearners(1)
		for range 20 {
			c.invoke(1, "slow")
		}

		result, ctx := make(chan error, 1), withinTimeouts(t, 200)
		go func() { result <- c.nodes[4].Promote(ctx) }()
		for ticks := time.Tick(interval); len(result) == 0; <-ticks {
			_, err := c.nodes[1].Invoke(withinTimeouts(t, 2), "slow")
			require.NoError(t, err)
			require.Empty(t, c.nodes[4].Status().VoteObstacle)
		}
		require.NoError(t, <-result)
	})
}

// N3 is admitted while it lags, but votes only once it has applied that decision.
func TestRemovalWaitsUntilAReplacementCanVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, withSlowMembers(10*DefaultLeaderTimeout, 3))
		c.wipe(3)
		leader, replacement := c.nodes[1], c.start(3)

		// A slow command gets ahead of N3's request for its vote.
		var hasAsked atomic.Bool
		c.setFilter(func(from, _ paxos.NodeID, frame []byte) bool {
			parts, _ := peermsg.Decode(from, frame)
			asks := slices.ContainsFunc(parts, func(part peermsg.Part) bool {
				p, ok := part.Paxos.(paxos.Propose)
				return ok && p.Proposal.Disk != 0
			})
			hasAsked.CompareAndSwap(false, asks)
			return asks
		})
		c.await(3, "asks for its vote", func(Status) bool { return hasAsked.Load() })
		c.invoke(1, "slow")
		c.setFilter(nil)
		c.await(1, "admits N3", func(s Status) bool { return s.Voters.DiskOf(3) == replacement.Status().Disk })

		require.ErrorIs(t, leader.Remove(withinTimeouts(t, 5), 2), ErrFewVotes)
		require.False(t, replacement.Status().Votes)
		c.await(3, "votes", func(s Status) bool { return s.Votes })
		require.NoError(t, leader.Remove(withinTimeouts(t, 5), 2), "the cluster is idle")
	})
}
