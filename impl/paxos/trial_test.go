package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// ticksUntilElection returns after how many FollowTimeouts N1 heeds the reports of N2 and N3.
func ticksUntilElection(t *testing.T, n *Node) (ticks int) {
	for ; ; ticks++ {
		require.Less(t, ticks, 100)
		receive(t, n, 2, Stalled{})
		receive(t, n, 3, Stalled{})
		if n.Replica.election.plan == planned {
			return ticks
		}
		tick(t, n)
	}
}

func TestTrialsGrowUntilThereIsProgress(t *testing.T) {
	for name, progress := range map[string]Message{"decision": Decision{1, red}, "heartbeat": Active{Ballot{6, 3}, 1}} {
		n := voter(config(3), 1, Durable{})
		for i, factor := range []int{1, 2, 4, 8, 8} {
			// Two candidates that start together count once.
			receive(t, n, 2, Prepare{Ballot{uint64(i + 1), 2}, 1})
			receive(t, n, 3, Prepare{Ballot{uint64(i + 1), 3}, 1})
			require.Equal(t, factor, n.Replica.TimeoutFactor())
			require.Equal(t, factor*stallTicks-1, ticksUntilElection(t, n))
			require.Equal(t, Address(3), n.Replica.Leader, "the route gets as much time")
		}

		receive(t, n, 3, Prepare{Ballot{6, 3}, 1})
		receive(t, n, 3, progress)
		require.Zero(t, ticksUntilElection(t, n), name)
		receive(t, n, 2, Prepare{Ballot{7, 2}, 2})
		require.Equal(t, trialTicks, ticksUntilElection(t, n), name)
	}
}

func TestSlowLeaderKeepsItsTime(t *testing.T) {
	n := voter(config(3), 1, Durable{})
	receive(t, n, 2, Prepare{Ballot{1, 2}, 1})
	ticksUntilElection(t, n)
	receive(t, n, 3, Prepare{Ballot{1, 3}, 1})
	decideEvery := func(ticks int) {
		for range keepTicks {
			for range ticks {
				require.Empty(t, tick(t, n))
			}
			receive(t, n, 3, Decision{Slot: n.Replica.Slot})
		}
	}

	decideEvery(stallTicks + 1)
	require.Equal(t, 2, n.Replica.TimeoutFactor())
	decideEvery(1)
	require.Equal(t, 1, n.Replica.TimeoutFactor())
}

func TestCandidateDoesNotCampaignAgain(t *testing.T) {
	n := voter(config(3), 1, Durable{})
	n.Campaign(&Out{})
	receive(t, n, 2, Stalled{})
	require.Empty(t, receive(t, n, 3, Stalled{}).Alarms)
}

func TestUnansweredCandidateYields(t *testing.T) {
	n := voter(config(3), 1, Durable{})
	n.Campaign(&Out{})
	receive(t, n, 1, Prepare{Ballot{1, 1}, 1})
	for range trialTicks {
		tick(t, n)
	}
	receive(t, n, 3, Preempted{PreemptedBy: Ballot{1, 2}})

	for i, timeouts := range []int{2 * 2, 2 * 4, 8} {
		receive(t, n, 2, Prepare{Ballot{uint64(i + 1), 2}, 1})
		require.Equal(t, timeouts*stallTicks-1, ticksUntilElection(t, n))
	}
}
