package member

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
	"multipaxos/internal/member/checkpoint"
	"multipaxos/internal/member/timers"
)

func newTestCheckpointer(t *testing.T, o *Options) *checkpoint.Checkpointer {
	wal, err := disk.Create(&disk.Memory{}, disk.Identity{Address: 1})
	require.NoError(t, err)
	env := testContext()
	return checkpoint.New(env, o, &paxos.Config{}, wal, timers.New(env, 1, 1), nil)
}

func TestCheckpointIntervalGrowsWithTheState(t *testing.T) {
	for size, want := range map[int]int{1: 1000, 200: 1600, 9000: 5000} {
		c := newTestCheckpointer(t, &Options{minCheckpointBytes: 1000, CheckpointBytes: 5000})
		c.wal.Append([]paxos.Write{paxos.Checkpointed{Slot: 1, State: paxos.State{Machine: strings.Repeat("x", size)}}})
		require.Equal(t, want, c.intervalBytes())
	}
}
