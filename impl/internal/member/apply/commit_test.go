package apply

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/paxos"
)

// A job for each slot would cost a turn of the event loop each, and a transaction without a bound
// would not fit in memory.
func TestJobOfAStoreRunsUntilItsTransactionIsFull(t *testing.T) {
	const slots, budget = 8, 100_000
	for size, want := range map[int]string{1: "8", budget / 2: "2"} {
		ledger := &membertest.Ledger{}
		stores := store.NewSet(storedirs.In(t.TempDir()), func(dir string) (store.Store, error) {
			return membertest.OpenFileStore(dir, ledger)
		})
		require.NoError(t, stores.Open(&paxos.Durable{}))
		a, r := newTestApplier(), &paxos.Replica{Slot: 1}
		a.live, a.pacer = newInstance(stores.NewMachine(), a.env.Log, a.clock), store.NewPacer(budget)
		for i := range paxos.Slot(slots) {
			a.Intercept(r, 2, decisionOf(1+i, paxos.ClientID(1+i), "anne "+strings.Repeat("x", size)))
		}

		j := a.PlanJob(r, noReaders)
		a.StartJob(j, false)
		j.Run(a.clock)
		require.Equal(t, want, ledger.Read("anne"))
		require.NoError(t, stores.Close())
	}
}
