package member

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
)

func newTestCheckpointer(t *testing.T, o *Options) *checkpointer {
	wal, err := disk.Create(&disk.Memory{}, disk.Identity{Address: 1})
	require.NoError(t, err)
	ctx := testContext()
	return newCheckpointer(ctx, o, &paxos.Config{Window: retainedSlots}, wal, newTimerQueue(ctx, 1, 1), nil)
}

func TestStoredSnapshotWaitsForLaggingFollowers(t *testing.T) {
	// Each function brings one reason to stop waiting within reach, or meets it if met is 1.
	for name, advance := range map[string]func(c *checkpointer, r *paxos.Replica, met int){
		"time": func(c *checkpointer, _ *paxos.Replica, met int) {
			c.now = c.nextDeadline(c.now.Add(time.Hour)).Add(time.Duration(met - 1))
		},
		"slots": func(_ *checkpointer, r *paxos.Replica, met int) {
			r.Slot = 5 + DefaultWindow - retainedSlots + paxos.Slot(met) - 1
		},
		"replay": func(c *checkpointer, _ *paxos.Replica, met int) {
			c.addReplayTime([]time.Duration{minReplayBudget/trailingFraction - 1, 1}[met])
		},
		"bytes": func(c *checkpointer, _ *paxos.Replica, met int) {
			c.pending.logSize = -minCheckpointBytes/trailingFraction + 1 - met
		},
		"upgrade": func(c *checkpointer, _ *paxos.Replica, met int) { c.observeUpgrades(uint64(met), 9) },
		"voters": func(_ *checkpointer, r *paxos.Replica, met int) {
			r.Voters = paxos.Voters{{Address: 2, Disk: 2, From: r.Slot + 1 - paxos.Slot(met)}}
		},
	} {
		c, r := newTestCheckpointer(t, &Options{}), &paxos.Replica{Slot: 5}
		s := &storedSnapshot{slot: 5, deadline: c.now.Add(time.Second), replayTime: time.Minute}
		c.addReplayTime(time.Minute)
		c.handleStored(s)
		advance(c, r, 0)
		require.Nil(t, c.takeReady(r), name)
		advance(c, r, 1)
		require.Same(t, s, c.takeReady(r), name)
		require.Nil(t, c.takeReady(r), name)
		require.Less(t, c.replayTime, time.Minute, name)
	}
}

func TestFailedSnapshotIsTriedAgainLater(t *testing.T) {
	c, timer := newTestCheckpointer(t, &Options{}), paxos.Timer{Kind: paxos.CheckpointTimeout}
	c.handleStored(&storedSnapshot{timer: timer, err: io.ErrShortWrite})
	c.now = c.now.Add(2 * paxos.CatchupInterval)
	require.Nil(t, c.takeReady(&paxos.Replica{}))
	got, _ := c.timers.popExpired()
	require.Equal(t, timer, got)
}

func TestCheckpointIntervalGrowsWithTheState(t *testing.T) {
	for size, want := range map[int]int{1: 1000, 200: 1600, 9000: 5000} {
		c := newTestCheckpointer(t, &Options{minCheckpointBytes: 1000, CheckpointBytes: 5000})
		c.wal.Append([]paxos.Write{paxos.Checkpointed{Slot: 1, State: paxos.State{Machine: strings.Repeat("x", size)}}})
		require.Equal(t, want, c.intervalBytes())
	}
}
