package fullsim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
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

// On a slow link, timers fire before the data has arrived, and each copy would cause the next.
func TestSlowLinksCarryNoCopies(t *testing.T) {
	absent := []Fault{{Past: 1, Kind: plan.Kill, Node: 3, For: 30 * time.Second}}
	for _, test := range []struct {
		kind    string
		options Options
	}{
		{"chunk", Options{State: 2_000_000, Commands: 1}},
		{"Accept", Options{Largest: 100_000, Commands: 20}},
		{"Accept", Options{Largest: 6000, Commands: 200, Clients: 20}},
		{"Decision", Options{Largest: 100_000, Commands: 20, Faults: absent}},
	} {
		kind, o := test.kind, test.options
		for _, o.Rate = range []float64{100e3, 500e3, 2e6} {
			o.Seldom, o.Patience, o.Silence = 1, time.Minute, time.Minute
			arrivals := map[string]time.Duration{}
			_, err := run(o, func(w *env.World) {
				w.On.Sent.Do(func(f env.Frame) {
					for _, part := range f.Parts {
						if cargo := describeCargo(part); strings.HasPrefix(cargo, kind) && w.Node(f.To).Up() {
							cargo = fmt.Sprintf("%s from %v to %v", cargo, f.From.Node, f.To)
							assert.Less(t, arrivals[cargo], w.Now, "%s is still on the link: %v", cargo, o)
							arrivals[cargo] = f.Arrival()
						}
					}
				})
			})
			require.NoError(t, err)
			assert.Greater(t, len(arrivals), 5, "too few of the kind %s: %v", kind, o)
		}
	}
}

// describeCargo identifies the data in a large message, or returns "".
func describeCargo(part peermsg.Part) string {
	const large = 1000
	if m, ok := part.Message.(peermsg.Chunk); ok {
		return fmt.Sprint("chunk ", m.Piece.Slot, m.Piece.Offset)
	}
	if m, ok := part.Paxos.(paxos.Accept); ok && len(m.Proposal.Input) > large {
		return fmt.Sprint("Accept ", m.Slot, m.BallotNum)
	}
	if m, ok := part.Paxos.(paxos.Decision); ok && len(m.Proposal.Input) > large {
		return fmt.Sprint("Decision ", m.Slot)
	}
	return ""
}

// A node that waits for minutes to join does not spin, although its timers add up to many turns.
func TestLongNodeJoinsAfterLongCut(t *testing.T) {
	testenv.Need(t, testenv.CI)
	result := requirePasses(t, Options{Seed: 20069, Nodes: 3, Clients: 1, Commands: 1, MixedTimeouts: true,
		Faults: []Fault{{Kind: plan.Cut, Node: 2, For: 6 * time.Minute}}})
	require.Greater(t, result.Time, 6*time.Minute)
}
