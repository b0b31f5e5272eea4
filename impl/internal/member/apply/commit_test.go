package apply

import (
	"slices"
	"strings"
	"testing"
	"time"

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
			a.Withholds(r, 2, decisionOf(1+i, paxos.ClientID(1+i), "anne "+strings.Repeat("x", size)))
		}

		j := a.PlanJob(r, noReaders)
		a.StartJob(j, false)
		j.Run(a.clock)
		require.Equal(t, want, ledger.Read("anne"))
		require.NoError(t, stores.Close())
	}
}

// A start from the log's checkpoint would apply the later commands twice.
func TestRestartContinuesFromTheLastCommit(t *testing.T) {
	f := startFollower(t, "store", "anne", "bob")
	require.Len(t, f.commits, 1, "the log now refers to the store instead of its snapshot")
	f.receiveAll()
	f.runJobs()
	f.backUp(func(b Backup) { b.View.Release() })
	f.runJobs()
	for _, isAheadOfLog := range []bool{true, false} {
		f.close()
		clear(f.calls)
		f.start(membertest.Steps(f.node).Durable())
		require.EqualValues(t, 3, membertest.Steps(f.node).Durable().Slot)
		require.Equal(t, f.history.states[3].Sessions, f.node.Replica.Sessions)
		require.Equal(t, isAheadOfLog, f.calls["Commit"] > 0, "the last process may not have synced its commit")
		committed, _ := f.applier.LastCommit()
		require.EqualValues(t, 3, committed)

		view := f.applier.CommittedView()
		require.Equal(t, f.history.states[3].Machine, f.read(view))
		view.Release()
	}
	f.backUp(func(b Backup) { b.View.Release() })
	f.runJobs()
	require.Zero(t, f.calls["Commit"], "nothing has changed")
}

func TestBootstrapCommitsTheStore(t *testing.T) {
	f := newFollower(t, "store", newHistory(t))
	require.NoError(t, f.open(paxos.Durable{Disk: 1}))
	machine := f.config.NewMachine()
	snapshot := machine.Snapshot()
	require.Equal(t, store.Reference(1), snapshot)
	require.Len(t, f.commits, 1)
	require.NoError(t, machine.Restore(snapshot))
	require.NoError(t, f.applier.Err())
}

func TestTransactionsAreBoundedButHoldSeveralSlots(t *testing.T) {
	const slots, size = 20, 10_000
	h := newHistory(t, slices.Repeat([]string{"anne " + strings.Repeat("x", size)}, slots)...)
	for name, replayed := range map[string]paxos.Slot{"in jobs": 1, "in a replay": h.end()} {
		f := newFollower(t, "store", h)
		f.checkpointBytes = 4 * size
		f.start(h.logBelow(replayed))
		f.receiveAll()
		f.runJobs()
		require.InDelta(t, slots/3, f.calls["Commit"], slots/6, name)
	}
}

// All calls wait during a commit, and each commit costs an fsync.
func TestSlowStoreGetsSmallerTransactions(t *testing.T) {
	h := newHistory(t, slices.Repeat([]string{"anne " + strings.Repeat("x", 100_000)}, 80)...)
	commits := func(perCommand time.Duration) int {
		f := newFollower(t, "store", h)
		f.hooks["Commit"] = func() {
			f.pass(time.Duration(f.calls["Apply"]) * perCommand)
			f.calls["Apply"] = 0
		}
		f.start(h.logBelow(1))
		f.receiveAll()
		f.runJobs()
		return f.calls["Commit"]
	}
	require.Greater(t, commits(time.Second), commits(0))
}

func TestReplacedStoreDoesNotStayOnTheDisk(t *testing.T) {
	f := startFollower(t, "store", "anne", "bob")
	f.receive(f.history.decisions[1])
	f.runJobs()
	f.receive(f.history.welcome(3))
	f.runJobs()
	require.NoError(t, f.stores.TakeObsolete(2)())
	require.Equal(t, 1, f.calls["Remove"], "a store that is retired after each job leaks memory")
}
