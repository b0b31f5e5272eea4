package checkpoint

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func TestIdleNodeFillsASlotToReplaceAnUnreadableCheckpoint(t *testing.T) {
	wal, err := disk.Create(&disk.Memory{}, disk.Identity{Address: 1})
	require.NoError(t, err)
	wal.Append([]paxos.Write{paxos.Checkpointed{Slot: 5}})
	c, r, requests := New(membertest.Env(), Config{WAL: wal}), &paxos.Replica{Slot: 5}, 0
	tick := func(wantRequests int, wantUrgent bool) {
		t.Helper()
		for range 2 {
			c.TickRepair(r, func() { requests++ })
		}
		require.Equal(t, wantRequests, requests)
		require.Equal(t, wantUrgent, c.isUrgent(r))
		c.env.Now = c.env.Now.Add(c.env.Scaled(slotRequestInterval))
	}

	tick(0, false)
	c.ObserveUnreadable()
	tick(1, true)
	tick(2, true) // the first request was dropped
	r.Slot++
	tick(2, true)
	wal.Append([]paxos.Write{paxos.Checkpointed{Slot: 6}})
	tick(2, false)
}
