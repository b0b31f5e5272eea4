package member

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
	"multipaxos/internal/system/usage"
)

// sink is a disk that keeps no bytes.
type sink struct{ disk.Memory }

type nothing struct{}

func (nothing) Write(b []byte) (int, error) { return len(b), nil }
func (nothing) Sync() error                 { return nil }
func (nothing) Close() error                { return nil }

func (s *sink) Create(name string) (disk.File, error) {
	_, err := s.Memory.Create(name)
	return nothing{}, err
}

// BenchmarkMemory reports a member's peak live heap for each command size.
func BenchmarkMemory(b *testing.B) {
	for _, size := range []int{100, 10_000, 300_000, 1_000_000} {
		b.Run(fmt.Sprintf("bytes=%d", size), func(b *testing.B) {
			for b.Loop() {
				b.ReportMetric(holds(b, size, 1200), "MB/held")
			}
		})
	}
}

// holds executes commands, and returns the peak live heap in MB.
func holds(t testing.TB, size, commands int) (most float64) {
	m, err := Start(Options{Cluster: "memory", Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:0"},
		Dir: "none", Bootstrap: true, Machine: newStateless, Log: logger(), files: &sink{}})
	require.NoError(t, err)
	for i := range commands {
		_, err := m.Invoke(t.Context(), strings.Repeat("x", size))
		require.NoError(t, err)
		if i%100 == 99 {
			most = max(most, float64(usage.LiveBytes())/1e6)
		}
	}
	require.NoError(t, m.Close())
	return most
}
