package member

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/apply"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/leader"
	"multipaxos/impl/internal/member/membership"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func TestPinLastsUntilTheWindowCoversTheLag(t *testing.T) {
	env := membertest.Env()
	a, err := apply.Open(env, &paxos.Config{NewMachine: newLedger}, paxos.Durable{}, time.Now)
	require.NoError(t, err)
	leaderless := leader.NewTracker(env, nil)
	leaderless.CheckQuorum(membertest.Node(), false)
	env.Now = env.Now.Add(time.Hour)

	for window, maxLag := range map[paxos.Slot]paxos.Slot{10: 10, DefaultWindow: base.MaxProposals} {
		m := &core{options: Options{Window: window}, node: membertest.Node(), applier: a, leader: leaderless,
			members: membership.NewTracker(env, nil)}
		r := m.node.Replica

		r.NextSlot = r.Slot + maxLag
		require.True(t, m.hasCaughtUp(), "window %d", window)
		r.NextSlot++
		require.False(t, m.hasCaughtUp(), "window %d", window)
	}
}

func TestRollingRestartTransfersNoSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const checkpointBytes, commandBytes = 200_000, 1000
		var restores atomic.Int32
		c := ledBy(t, 1, func(o *Options) {
			o.CheckpointBytes, o.minCheckpointBytes, o.Window = checkpointBytes, checkpointBytes/8, 1
			o.Machine = ballast{restores: &restores}.newMachine
		})
		for round := range paxos.NodeID(6) {
			a, other := 1+round%3, 1+(round+1)%3
			stopped := c.nodes[a].Status().Slot
			c.kill(a)
			for range checkpointBytes/2/commandBytes - 1 {
				c.invoke(other, strings.Repeat("x", commandBytes))
				time.Sleep(10 * time.Millisecond)
			}
			require.Greater(t, c.nodes[other].Status().Checkpoint, stopped+50)
			if round >= 3 { // the others must serve the log from their disks
				for _, b := range c.first {
					c.kill(b)
				}
			}

			want := restores.Load() + int32(3-len(c.nodes)) // each restores its own checkpoint
			c.startAll()
			c.longestWrite(other, commandBytes, func() { time.Sleep(time.Second) })
			require.Greater(t, c.nodes[a].Status().Slot, stopped+100)
			require.Equal(t, want, restores.Load())
		}
	})
}

// retainedBytes returns the cost of the decisions that an idle member keeps below its checkpoint.
func retainedBytes(t *testing.T, m *Member) int {
	return inspect(t, m, func(c *core) (size int) {
		r := c.node.Replica
		for slot := r.First; slot < c.wal.Durable().Slot; slot++ {
			p, _ := r.Decisions.Get(slot)
			size += base.CostOf(p)
		}
		return size
	})
}

func TestFollowersRetainLittleForHealthyPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, func(*Options) {})
		command := strings.Repeat("x", 100_000)
		most := 0
		for range 500 {
			c.invoke(1, command)
			synctest.Sleep(5 * time.Millisecond)
			most = max(most, retainedBytes(t, c.nodes[2]))
		}
		require.Positive(t, most)
		require.Less(t, most, 4<<20, "twice the limit of the window")
	})
}
