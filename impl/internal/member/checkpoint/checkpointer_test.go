package checkpoint

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func TestCheckpointIntervalGrowsWithTheState(t *testing.T) {
	for size, want := range map[int]int{1: 1000, 200: 1600, 9000: 5000} {
		wal, err := disk.Create(&disk.Memory{}, disk.Identity{Address: 1})
		require.NoError(t, err)
		c := New(membertest.Env(), Config{WAL: wal, MinBytes: 1000, MaxBytes: 5000})
		wal.Append([]paxos.Write{paxos.Checkpointed{Slot: 1, State: paxos.State{Machine: strings.Repeat("x", size)}}})
		require.Equal(t, want, c.intervalBytes())
	}
}
