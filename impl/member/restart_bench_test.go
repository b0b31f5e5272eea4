package member

import (
	"crypto/ed25519"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
	"multipaxos/impl/paxos"
	process "multipaxos/internal/system/usage"
)

// BenchmarkRestartAfterDeposits measures the CPU time from Start to the first response. Deposits
// are small, but each replay verifies their signatures again. An iteration adds 38,400 of them.
func BenchmarkRestartAfterDeposits(b *testing.B) {
	teller := bank.TellerKey(1)
	o := Options{Cluster: "restart", Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:0"}, Dir: b.TempDir(),
		Bootstrap: true, Log: logger(),
		Machine: func() paxos.StateMachine { return bank.New(teller.Public().(ed25519.PublicKey)) }}
	m, err := Start(o)
	require.NoError(b, err)
	var slowest time.Duration
	for b.Loop() {
		var clients sync.WaitGroup
		for range 64 {
			clients.Go(func() {
				for range 600 {
					_, err := m.Invoke(b.Context(), bank.Deposit(teller, "bob", 1))
					assert.NoError(b, err)
				}
			})
		}
		clients.Wait()
		require.NoError(b, m.Close())
		deposit := bank.Deposit(teller, "bob", 1)
		before := process.Self().CPU
		m, err = Start(o)
		require.NoError(b, err)
		output, err := m.Invoke(b.Context(), deposit)
		require.NoError(b, err)
		require.Regexp(b, "^ok ", output)
		slowest = max(slowest, process.Self().CPU-before)
	}
	require.NoError(b, m.Close())
	b.ReportMetric(slowest.Seconds(), "cpu-s-slowest-restart")
}
