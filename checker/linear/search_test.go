package linear

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
)

// unansweredTransfers returns a history of n pending transfers of 1, 2, 4 and so on, which the log
// has in reverse order. Its second slot has a read, which returns the given balance.
func unansweredTransfers(n uint64, balance int) *History {
	initial := bank.New(make([]byte, 32), bank.WithAccount("a", 1<<n), bank.WithAccount("b", 0))
	r := NewRecorder(Header{Machine: "bank", Initial: initial.Snapshot(), Nodes: []string{"N1"}})
	transfer := func(client uint64) string { return bank.Transfer("a", "b", 1<<(client-1)) }
	for client := uint64(1); client <= n; client++ {
		r.Call(0, client, 1, "N1", transfer(client))
	}
	r.Call(0, n+1, 1, "N1", bank.GetBalance("b"))
	r.Decided(0, 1, n, 1, transfer(n))
	r.Decided(0, 2, n+1, 1, bank.GetBalance("b"))
	for client := n - 1; client > 0; client-- {
		r.Decided(0, n+2-client, client, 1, transfer(client))
	}
	r.Return(0, n+1, 1, "N1", fmt.Sprint("ok ", balance), 2)
	return r.History()
}

func TestLogIsOnlyAHintForPorcupine(t *testing.T) {
	const budget = 20 * time.Millisecond
	wide := unansweredTransfers(20, 1<<19)
	require.Equal(t, Unknown, Porcupine(wide, Options{Timeout: budget, KeepPending: true}))
	require.Equal(t, Linearizable, Porcupine(wide, Options{Timeout: budget}))

	require.Equal(t, Linearizable, Porcupine(unansweredTransfers(3, 1), Options{}), "in another order than the log's")
	require.Equal(t, Violation, Porcupine(unansweredTransfers(3, 8), Options{}))
}
