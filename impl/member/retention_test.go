package member

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/checkpoint"
	"multipaxos/internal/member/leader"
	"multipaxos/internal/member/membership"
)

func TestRetention(t *testing.T) {
	const checkpoint, all = 101, 1000 * MaxCommand
	r, large := &paxos.Replica{First: 1}, paxos.Proposal{Input: strings.Repeat("x", MaxCommand)}
	for slot := range paxos.Slot(checkpoint) {
		r.Decisions.Put(slot+1, large)
	}
	for want, rule := range map[paxos.Slot]retention{
		3:   {window: 3, pinned: base.NoSlot, maxBytes: all},
		16:  {window: 1000, pinned: base.NoSlot, maxBytes: all},
		20:  {missing: 81, missingBytes: all, pinned: base.NoSlot, maxBytes: all},
		30:  {missingBytes: 30 * MaxCommand, pinned: base.NoSlot, maxBytes: all},
		40:  {pinned: 61, maxBytes: all},
		50:  {pinned: 1, maxBytes: 50 * MaxCommand},
		100: {pinned: 1, maxBytes: all},
	} {
		slots, size := rule.apply(r, checkpoint)
		require.Equal(t, want, slots)
		require.Equal(t, int(want)*(MaxCommand+recordOverhead), size)
	}
}

func TestPinLastsUntilTheWindowCoversTheLag(t *testing.T) {
	a := newTestApplier()
	leaderless := &leader.Tracker{env: a.env, joinedAt: a.env.Now.Add(-time.Hour)}
	for window, maxLag := range map[paxos.Slot]paxos.Slot{10: 10, DefaultWindow: base.MaxProposals} {
		m := &core{options: Options{Window: window}, node: testNode(), applier: a, leader: leaderless,
			members: &membership.Tracker{}}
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

func TestFollowersRetainLittleForHealthyPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, func(*Options) {})
		command := strings.Repeat("x", 100_000)
		most := 0
		for range 500 {
			c.invoke(1, command)
			time.Sleep(5 * time.Millisecond)
			synctest.Wait()
			most = max(most, c.nodes[2].core.checkpoints.retainedBytes)
		}
		require.Positive(t, most)
		require.Less(t, most, 2*checkpoint.MaxWindowBytes)
	})
}
