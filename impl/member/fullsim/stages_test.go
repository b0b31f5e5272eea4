package fullsim

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// Random seeds stream only in short bursts, which a waiting fault seldom meets.
func TestCrashWhileStreaming(t *testing.T) {
	for _, atLeader := range []bool{true, false} {
		o := Options{Seed: 1, Clients: 60, Commands: 600, Largest: 5000, Seldom: 1, LowLimits: true,
			Faults: []Fault{{Past: 100, Kind: plan.Kill, Node: 2, For: 100 * ms, When: plan.Streaming,
				Follow: atLeader}}}
		isStreaming, streamsWithoutN2 := map[*env.Server]bool{}, false // as of each process's last turn
		_, err := run(o, func(w *env.World) {
			w.On.TurnEnded.Do(func(s *env.Server) {
				isStreaming[s] = s.Stages.Has(plan.Streaming)
				streamsWithoutN2 = streamsWithoutN2 || isStreaming[s] && !w.Node(2).Up()
			})
		})
		require.NoError(t, err)
		if atLeader {
			require.Contains(t, slices.Collect(maps.Values(isStreaming)), true, "no process has ended while streaming")
		} else {
			require.True(t, streamsWithoutN2)
		}
	}
}
