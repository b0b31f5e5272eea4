package journalmerge

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/freeport"
)

// Members run over TCP and on real disks. Each is restarted once, one of them on an empty data
// directory. The journals must replay to a valid trace and a linearizable history.
func TestMergeJournalsOfRealMembers(t *testing.T) {
	free, err := freeport.Addresses(3)
	require.NoError(t, err)
	dir, addresses := t.TempDir(), map[paxos.Address]string{1: free[0], 2: free[1], 3: free[2]}
	start := func(a paxos.Address) *member.Member {
		m, err := member.Start(member.Options{
			Cluster: "test", Self: a, Members: addresses, Dir: filepath.Join(dir, "disk", a.String()),
			Bootstrap: a == 1, Join: a != 1,
			Machine: func() paxos.Machine {
				return kv.New()
			}, MachineName: "kv", Journal: filepath.Join(dir, "journals"),
			LeaderTimeout: time.Second, CompareEvery: 50 * time.Millisecond,
			Log: slog.New(slog.NewTextHandler(io.Discard, nil))})
		require.NoError(t, err)
		return m
	}
	members := map[paxos.Address]*member.Member{}
	for a := range addresses {
		members[a] = start(a)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	for round := range paxos.Address(4) {
		var clients sync.WaitGroup
		for a, m := range members {
			for i := range 5 {
				clients.Go(func() {
					_, err := m.Invoke(ctx, kv.Put(fmt.Sprint("k", i), fmt.Sprint(a)))
					assert.NoError(t, err)
					_, err = m.Read(ctx, kv.Get(fmt.Sprint("k", i)))
					assert.NoError(t, err)
				})
			}
		}
		clients.Wait()
		if round > 0 {
			require.NoError(t, members[round].Close())
			if round == 2 {
				require.NoError(t, os.RemoveAll(filepath.Join(dir, "disk", round.String())))
			}
			members[round] = start(round)
		}
	}
	compared := false
	for _, m := range members {
		compared = compared || m.Status().Compared > 0
		assert.Empty(t, m.Status().Differ)
		require.NoError(t, m.Close())
	}
	assert.True(t, compared)
	result, validated := mergeAndValidate(t, dir)
	requireNoViolation(t, result, validated)
	assert.NoError(t, result.Diverged)
	assert.Equal(t, "batch kv", result.Header.Machine)
	assert.Equal(t, 3, result.Crashes)
	assert.Empty(t, result.Partial)
	assert.Greater(t, result.Steps, 100)
	checkRecordedHistory(t, result, 4*3*5*2)
}
