package apply

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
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
		require.True(t, a.Withholds(r, 2, decisionOf(paxos.Slot(2+i), client, "anne")))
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
	a.Withholds(r, 2, decisionOf(1, 7, ""))
	for _, want := range []string{"Apply", "Read", "Apply"} {
		j := a.PlanJob(r, func() Readers { return Readers{Queries: []*call.Call{{}}} })
		require.Equal(t, want, j.method())
	}
}

func TestOnlyTheLatestUsefulSnapshotIsRestored(t *testing.T) {
	a, r := newTestApplier(), &paxos.Replica{Slot: 5}
	require.True(t, a.Withholds(r, 2, paxos.Welcome{Slot: 5}))
	require.False(t, a.WithholdsRequest(paxos.Join{}))
	a.Withholds(r, 2, paxos.Welcome{Slot: 9})
	a.StartJob(a.PlanJob(r, noReaders), false)
	a.Withholds(r, 3, paxos.Welcome{Slot: 9})
	require.Nil(t, a.welcome)
	require.True(t, a.WithholdsRequest(paxos.Join{}) && a.WithholdsRequest(paxos.Propose{Slot: 8}))
	require.False(t, a.WithholdsRequest(paxos.Propose{Slot: 9}))

	a.Withholds(r, 2, paxos.Welcome{Slot: 12})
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

// An Applier that went on with commands would let the log outgrow a slow checkpoint.
func TestHeldUpApplierServesOnlyQueries(t *testing.T) {
	for warnings, hold := range []func(*Applier, bool){(*Applier).Pause, (*Applier).Suspend} {
		f := startFollower(t, "plain", "anne")
		f.receiveAll()
		hold(f.applier, false)
		for range 3 {
			hold(f.applier, true)
			f.query("anne")
			require.Equal(t, "0", f.runJobs()[0].Responses[0].Answer.Output)
		}
		hold(f.applier, false)
		f.runJobs()
		require.EqualValues(t, 2, f.node.Replica.Slot)
		require.Equal(t, warnings, strings.Count(f.log.String(), "WARN"))
	}
}

// A lost timer would end all checkpoints.
func TestDeferredTimerFiresOnceAfterTheJob(t *testing.T) {
	f, timer := startFollower(t, "plain", "anne"), paxos.Timer{Kind: paxos.CheckpointTimeout}
	f.receiveAll()
	j := f.startJob(false)
	f.applier.DeferTimer(timer)
	require.Empty(t, f.applier.TakeTimers())
	_, err := f.finishJob(j)
	require.NoError(t, err)
	require.Equal(t, []paxos.Timer{timer}, f.applier.TakeTimers())
	require.Empty(t, f.applier.TakeTimers())
}

// The Replica asks for a missing decision only once it has a later one.
func TestReplicaGetsTheDecisionsBehindAGap(t *testing.T) {
	f := startFollower(t, "plain", "anne", "bob", "carl", "dora")
	f.receive(f.history.decisions[1])
	f.receive(f.history.decisions[3])
	f.runJobs()
	f.receive(f.history.decisions[4])
	require.True(t, f.node.Replica.Decided(3) && f.node.Replica.Decided(4))
	require.False(t, f.applier.HasBacklog())
}

// A member that did not know the source would take a restored state for one that it has computed
// itself.
func TestRestoreReportsItsSource(t *testing.T) {
	f := startFollower(t, "plain", "anne", "bob")
	f.receive(f.history.welcome(3))
	result := f.runJobs()[0]
	require.EqualValues(t, 2, result.RestoredFrom)
	require.EqualValues(t, 3, result.RestoredSlot)
}

func TestStatsShowAnUpgrade(t *testing.T) {
	f := startFollower(t, "plain")
	require.EqualValues(t, 1, f.applier.Stats().Version)
	f.history.decide(t, f.history.batchOf(7, "anne", batch.UpgradeSessions(9)))
	f.receiveAll()
	f.runJobs()
	require.Equal(t, 2, f.applier.Stats().SessionProtocol)
}

// If the Replica had a decision that follows the snapshot too early, it would call Apply in the
// event loop.
func TestDecisionsAroundASnapshotAreAppliedInJobs(t *testing.T) {
	f := startFollower(t, "plain", "anne", "bob", "carl", "dora", "emil")
	f.hooks["Apply"] = func() { f.pass(time.Second) }
	w := f.history.welcome(3)
	w.Decisions.Put(4, f.history.decisions[4].Proposal)
	f.receive(w)
	j := f.startJob(false)
	f.receive(f.history.decisions[3])
	f.receive(f.history.decisions[4])
	require.Nil(t, f.startJob(false))
	_, err := f.finishJob(j)
	require.NoError(t, err)
	f.runJobs()
	require.EqualValues(t, 5, f.node.Replica.Slot)
}
