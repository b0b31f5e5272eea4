package apply

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func newTestApplier() *Applier {
	env := membertest.Env()
	a := &Applier{env: env, live: newInstance(membertest.NewLedger(), env.Log, time.Now), sessionLimit: 1}
	a.clock = func() time.Time { return a.env.Now }
	return a
}

func noReaders() Readers { return Readers{} }

func decisionOf(slot paxos.Slot, client paxos.ClientID, input string) paxos.Decision {
	return paxos.Decision{Slot: slot, Proposal: paxos.Proposal{Caller: 2, ClientID: client, Seq: 1, Input: input}}
}

func TestHeldDecisionsAreBoundedExceptForEssentialOnes(t *testing.T) {
	for size, limit := range map[int]int{0: 262_144, membertest.MaxCommand: 64} {
		a, r, input := newTestApplier(), &paxos.Replica{Slot: 1}, strings.Repeat("x", size)
		for slot := range paxos.Slot(limit + 1) {
			a.holdDecision(r, 2, decisionOf(3+slot, 1, input))
		}
		require.Equal(t, limit, a.held.Len())
		a.holdDecision(r, 2, decisionOf(1, 1, input))
		a.holdDecision(r, a.env.Self, decisionOf(2, 1, input))
		require.Equal(t, limit+2, a.held.Len())
		require.Len(t, a.PlanJob(r, noReaders).steps, min(limit+2, maxJobDecisions))

		r.Slot = paxos.Slot(limit + 2)
		a.dropKnown(r)
		require.Equal(t, []int{1, size + base.CostOf(paxos.Proposal{})}, []int{a.held.Len(), a.heldBytes})
		require.Panics(t, func() { a.holdDecision(r, 2, decisionOf(r.Slot, 2, input)) }, "another decision")

		r.Decisions.Put(r.Slot, paxos.NoopProposal) // as a Welcome does
		a.dropKnown(r)
		require.Zero(t, a.heldBytes)
	}
}

func TestJobSkipsWhatTheReplicaWould(t *testing.T) {
	a, r := newTestApplier(), &paxos.Replica{Slot: 2}
	r.Sessions.Put(paxos.Session{ClientID: 7, Seq: 1, Slot: 1})
	// The session of client 9 evicts those of 7 and 8. A client below them counts as forgotten too.
	for i, client := range []paxos.ClientID{7, 8, 8, 9, 6, 0, 10} {
		require.True(t, a.Intercept(r, 2, decisionOf(paxos.Slot(2+i), client, "anne")))
	}
	var applies []bool
	for _, step := range a.PlanJob(r, noReaders).steps {
		applies = append(applies, step.applies)
	}
	require.Equal(t, []bool{false, true, false, true, false, false, true}, applies)
	require.Len(t, r.Sessions, 1)
}

func TestReadsAndDecisionsTakeTurns(t *testing.T) {
	a, r := newTestApplier(), &paxos.Replica{Slot: 1}
	a.Intercept(r, 2, decisionOf(1, 7, ""))
	for _, want := range []string{"Apply", "Read", "Apply"} {
		j := a.PlanJob(r, func() Readers { return Readers{Queries: []*call.Call{{}}} })
		require.Equal(t, want, j.method())
	}
}

func TestOnlyTheLatestUsefulSnapshotIsRestored(t *testing.T) {
	a, r := newTestApplier(), &paxos.Replica{Slot: 5}
	require.True(t, a.Intercept(r, 2, paxos.Welcome{Slot: 5}))
	require.False(t, a.CoveredByRestore(paxos.Join{}))
	a.Intercept(r, 2, paxos.Welcome{Slot: 9})
	a.StartJob(a.PlanJob(r, noReaders), false)
	a.Intercept(r, 3, paxos.Welcome{Slot: 9})
	require.Nil(t, a.welcome)
	require.True(t, a.CoveredByRestore(paxos.Join{}) && a.CoveredByRestore(paxos.Propose{Slot: 8}))
	require.False(t, a.CoveredByRestore(paxos.Propose{Slot: 9}))

	a.Intercept(r, 2, paxos.Welcome{Slot: 12})
	a.job, r.Slot = nil, 12
	require.Nil(t, a.PlanJob(r, noReaders), "the replica has caught up meanwhile")
}

func TestSlowJobsAreCountedAndLogged(t *testing.T) {
	var log strings.Builder
	a := newTestApplier()
	a.env.Log = slog.New(slog.NewTextHandler(&log, nil))
	for _, took := range []time.Duration{paxos.LeaderTimeout - 1, paxos.LeaderTimeout, time.Second, 2 * time.Second} {
		a.recordDuration(&Job{result: Result{Duration: took}})
	}
	require.EqualValues(t, 3, a.slowJobs)
	require.Equal(t, 3, strings.Count(log.String(), "the state machine is slow"))

	require.Equal(t, 2*time.Second, a.RecentDelay())
	a.StartJob(&Job{}, false)
	a.env.Now = a.env.Now.Add(3 * time.Second)
	require.Equal(t, 3*time.Second, a.RecentDelay())
	a.job = nil
	require.Zero(t, a.RecentDelay())
}
