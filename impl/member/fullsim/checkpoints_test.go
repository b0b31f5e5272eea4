package fullsim

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
)

// Some events need a checkpoint at once. Afterwards, checkpoints must wait for their interval again.
func TestCheckpointsWaitForTheirInterval(t *testing.T) {
	const size, interval, settled = 1000, 50_000, 10 * time.Second
	for _, kind := range []Kind{plan.Kill, plan.Lose, plan.Leave, plan.Upgrade, plan.Stall, plan.SnapshotError,
		plan.MoveToStore} {
		o := Options{Commands: 400, Largest: size, Seldom: 1, Pause: 100 * ms, CheckpointBytes: interval, Window: 1,
			Versions: 2,
			Faults:   []Fault{{At: time.Second, Kind: kind, Node: 3, For: 2 * time.Second}}}
		var commands int
		checkpoints := map[paxos.Address]int{}
		_, err := run(o, func(w *env.World) {
			w.On.CallEnded.Do(func(c *env.Call) {
				if w.Now > settled && c.IsCommand() {
					commands++
				}
			})
			w.On.TurnEnded.Do(func(s *env.Server) {
				if w.Now > settled && s.Status.Checkpoint != s.PreviousStatus.Checkpoint {
					checkpoints[s.Node.ID]++
				}
			})
		})
		require.NoError(t, err, kind)
		require.Len(t, checkpoints, 3, kind)
		for id, count := range checkpoints {
			want, extra := float64(commands*size)/interval, 0.0
			if kind == plan.MoveToStore && id == 3 {
				// A store commits twice in each interval. The other commit gets a checkpoint too if it is
				// ahead of the log, which depends on when the next vote arrives.
				extra = want
			}
			assert.InDelta(t, want+extra/2, count, 1.5+extra/2, "%v after %s", id, kind)
		}
	}
}

func TestFewMegabytesCauseNoCheckpointByDefault(t *testing.T) {
	const settled = 2 * time.Second // the first members need checkpoints
	_, err := run(Options{Commands: 200, Largest: 20_000, Seldom: 1, Pause: 100 * ms}, func(w *env.World) {
		w.On.TurnEnded.Do(func(s *env.Server) {
			if w.Now > settled {
				assert.Equal(t, s.PreviousStatus.Checkpoint, s.Status.Checkpoint, "%v after %v", s.Node, w.Now)
			}
		})
	})
	require.NoError(t, err)
}

// A race delays a snapshot, so the log may reach a lowered limit, and the member rightly warns.
func TestRaceMayFillALoweredLog(t *testing.T) {
	o := Options{Clients: 6, Commands: 1000, Largest: 5000, Seldom: 1, Pause: 50 * ms, LowLimits: true,
		CheckpointBytes: 100_000, Window: 10, Faults: []Fault{{At: 5 * time.Second, Kind: plan.Race, Node: 1}}}
	hasWarned := false
	_, err := run(o, func(w *env.World) {
		w.On.Warned.Do(func(e env.Warning) { hasWarned = hasWarned || strings.HasPrefix(e.Message, "not applying") })
	})
	require.NoError(t, err)
	require.True(t, hasWarned)
}

// The cluster is idle, and with a checkpoint after each command, the last one has the last slot.
func TestMemberReplacesItsDamagedSnapshot(t *testing.T) {
	for seed := range uint64(6) {
		o := Options{Seed: seed, Nodes: 1, State: 1_100_000, Snapshots: plan.Forked, Clients: 1, Commands: 3,
			CheckpointBytes: 1, CompareEvery: -1, Faults: []Fault{{At: 3 * time.Second, Kind: plan.Rot, Node: 1}}}
		if seed%3 == 2 {
			o.Stores = append(o.Stores, 1)
		}
		assert.Equal(t, 1, requirePasses(t, o).Did[plan.Rot], "seed %d", seed)
	}
}
