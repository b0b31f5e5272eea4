package fullsim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
	"multipaxos/internal/testutil/testenv"
)

// TestLargeCommandsOnSlowLinks checks that a command of any size takes at most three times as long
// as one link needs for it, that small commands continue, and that the leader stays.
func TestLargeCommandsOnSlowLinks(t *testing.T) {
	for _, size := range []int{100_000, 400_000, member.MaxCommand - 100} {
		for _, rate := range []float64{500e3, 1e6} {
			t.Run(fmt.Sprintf("%d bytes at %.0f kB per second", size, rate/1e3), func(t *testing.T) {
				result, err := Run(Options{Clients: 1, Commands: 45, Largest: size, Seldom: 20,
					Rate: rate, Patience: time.Minute})
				require.NoError(t, err)
				wire := time.Duration(float64(size) / rate * 1e9)
				t.Logf("slowest %v, %.1f times as long as a link needs", result.Slowest,
					float64(result.Slowest)/float64(wire))
				// The first commands also wait for the first election.
				require.Less(t, result.Slowest, max(3*wire, 500*time.Millisecond))
				require.Equal(t, 1, result.Leaders)
			})
		}
	}
}

// A command of 30 kB occupies this link for longer than a leader timeout.
func TestMediumCommandsOnTheSlowestLinkCauseNoElection(t *testing.T) {
	result := requirePasses(t, Options{Clients: 3, Commands: 30, Largest: 30_000, Seldom: 2, Rate: 100e3,
		Patience: time.Minute})
	require.Equal(t, 1, result.Leaders)
}

// TestBusyClientsOnSlowLinks runs clients that need more than the rate of the links.
func TestBusyClientsOnSlowLinks(t *testing.T) {
	result, err := Run(Options{Clients: 100, Commands: 1000, Largest: 4000, Seldom: 1, Rate: 500e3,
		Patience: time.Minute})
	require.NoError(t, err)
	t.Logf("%.0f responses per second; the longest time without one was %v",
		float64(result.Answers)/result.Time.Seconds(), result.Silence)
	require.Less(t, result.Silence, 2*time.Second)
	require.Equal(t, 1, result.Leaders)
}

// A node that waits for minutes to join does not spin, although its timers add up to many turns.
func TestLongNodeJoinsAfterLongCut(t *testing.T) {
	testenv.Long(t)
	result := requirePasses(t, Options{Seed: 20069, Nodes: 3, Clients: 1, Commands: 1, MixedTimeouts: true,
		Faults: []Fault{{Kind: Cut, Node: 2, For: 6 * time.Minute}}})
	require.Greater(t, result.Time, 6*time.Minute)
}
