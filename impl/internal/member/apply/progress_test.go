package apply

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func openApplier(t *testing.T, env *base.Env, machine paxos.StateMachine) (*Applier, *paxos.Config) {
	config := &paxos.Config{NewMachine: func() paxos.StateMachine { return machine }}
	a, err := Open(env, config, paxos.Durable{}, func() time.Time { return env.Now })
	require.NoError(t, err)
	return a, config
}

// A member that reports no progress fails its readiness probe, and so loses its clients.
func TestSlowCheckpointCountsAsProgressUntilItIsStuck(t *testing.T) {
	env := membertest.Env()
	a, config := openApplier(t, env, membertest.NewLedger())
	config.NewMachine().(paxos.Forker).Fork()
	j := a.PlanJob(&paxos.Replica{Slot: 1}, noReaders)
	require.True(t, j.Checkpoints())
	a.StartJob(j, false)

	env.Now = env.Now.Add(base.CheckpointTimeout / 2)
	require.Equal(t, env.Now, a.Stats().ProgressAt)
	env.Now = env.Now.Add(base.CheckpointTimeout)
	require.Equal(t, j.StartedAt(), a.Stats().ProgressAt)
}

// The job that closes a gap applies all decisions behind it. That is no hung state machine.
func TestEachBatchOfALongJobCountsAsProgress(t *testing.T) {
	env, r := membertest.Env(), &paxos.Replica{Slot: 1}
	var a *Applier
	var stalls []time.Duration
	a, _ = openApplier(t, env, slowMachine{membertest.NewLedger(), func() {
		env.Now = env.Now.Add(time.Second)
		stalls = append(stalls, env.Since(a.Stats().ProgressAt))
	}})
	r.Decisions.Put(2, decisionOf(2, 8, "bob").Proposal)
	r.Decisions.Put(3, decisionOf(3, 9, "carl").Proposal)
	a.Withholds(r, 2, decisionOf(1, 7, "anne"))

	j := a.PlanJob(r, noReaders)
	a.StartJob(j, false)
	j.Run(func() time.Time { return env.Now })
	require.Equal(t, []time.Duration{time.Second, time.Second, time.Second}, stalls)
}

// With equal turns, the lag would grow until queries became ready only at their deadlines.
func TestLaggingMemberPrefersDecisionsButStillServesQueries(t *testing.T) {
	const jobs, lag = 100, 5 * time.Second
	for _, waited := range []struct{ asDecision, asCommand time.Duration }{{lag, 0}, {0, lag}} {
		env, r := membertest.Env(), &paxos.Replica{Slot: 1}
		a, _ := openApplier(t, env, membertest.NewLedger())
		a.Withholds(r, 2, decisionOf(1, 7, "anne"))
		a.SetProposalDelay(waited.asCommand)
		env.Now = env.Now.Add(waited.asDecision)

		queries := 0
		for range jobs {
			a.PlanJob(r, func() Readers {
				queries++
				return Readers{Queries: []*call.Call{{}}}
			})
		}
		require.Positive(t, queries, "%+v", waited)
		require.LessOrEqual(t, queries, jobs/3, "%+v", waited)
	}
}
