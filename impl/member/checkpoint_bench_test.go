package member

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/kv"
	"multipaxos/impl/paxos"
)

// BenchmarkCheckpoint reports the latency of sequential commands while a member writes a checkpoint
// of a large state to a real disk.
func BenchmarkCheckpoint(b *testing.B) {
	for _, megabytes := range []int{100, 1000} {
		b.Run(fmt.Sprintf("MB=%d", megabytes), func(b *testing.B) { benchmarkCheckpoint(b, megabytes<<20) })
	}
}

func benchmarkCheckpoint(b *testing.B, size int) {
	initial := largeStore(size)
	m, err := Start(Options{Cluster: "large", Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:0"},
		Dir: b.TempDir(), Bootstrap: true, Machine: func() paxos.StateMachine { return initial.Clone() },
		CheckpointBytes: 1, Log: logger()})
	require.NoError(b, err)
	var times []time.Duration
	untilCheckpoint := func() {
		for last := m.Status().Checkpoint; m.Status().Checkpoint == last; {
			began := time.Now()
			_, err := m.Invoke(b.Context(), kv.Put(largeKey(len(times)%1000), "new"))
			require.NoError(b, err)
			times = append(times, time.Since(began))
		}
	}
	untilCheckpoint() // the checkpoint after bootstrap
	untilCheckpoint()
	times = nil
	for b.Loop() {
		untilCheckpoint()
	}
	slices.Sort(times)
	b.ReportMetric(times[len(times)/2].Seconds()*1000, "ms/command")
	b.ReportMetric(times[len(times)-1].Seconds()*1000, "ms/slowest")
	require.NoError(b, m.Close())
}

func largeKey(i int) string { return fmt.Sprintf("key%08d", i) }

// largeStore returns a store whose snapshot has about that many bytes.
func largeStore(bytes int) *kv.Store {
	var text strings.Builder
	text.WriteString("kv 1")
	value := strings.Repeat("v", kv.MaxValue)
	for i := 0; text.Len() < bytes; i++ {
		fmt.Fprintf(&text, " %s=%s", largeKey(i), value)
	}
	s := kv.New()
	if err := s.Restore(text.String()); err != nil {
		panic(err)
	}
	return s
}
