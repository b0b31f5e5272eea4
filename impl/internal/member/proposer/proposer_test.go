package proposer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

func startBatchOf(p *Proposer, commands int) Batch {
	return p.StartBatch(func(calls []*call.Call, _ int) []*call.Call {
		for range commands {
			calls = append(calls, &call.Call{})
		}
		return calls
	})
}

// completeAfter applies a batch, and reports whether the proposer was waiting for it.
func completeAfter(p *Proposer, d time.Duration, b Batch) bool {
	p.env.Now = p.env.Now.Add(d)
	answer := paxos.Answer{ClientID: b.Client, Seq: b.Seq, Output: batch.New(membertest.NewLedger()).Apply(b.Input)}
	_, _, ok := p.CompleteBatch(answer, func(*call.Call, batch.Answer) {})
	return ok
}

func TestBatchesArePacedByTheRoundTrip(t *testing.T) {
	idle := membertest.Env().Now.Add(time.Hour)
	for roundTrip, gap := range map[time.Duration]time.Duration{
		2*minProposalGap - 1: 0, 2 * minProposalGap: minProposalGap, pipelineDepth * time.Second: time.Second,
	} {
		p := New(membertest.Env(), 7, 0)
		require.True(t, completeAfter(p, roundTrip, startBatchOf(p, 1)))
		require.True(t, p.CanPropose())
		startBatchOf(p, 1)
		require.True(t, p.CanPropose(), "the batches of one turn share its fsync")
		p.EndTurn(0)
		require.False(t, p.CanPropose())
		if gap == 0 {
			require.Equal(t, idle, p.NextDeadline(idle), "only a completion ends the wait")
			continue
		}
		for p.inFlight < base.MaxProposals {
			require.Equal(t, p.env.Now.Add(gap), p.NextDeadline(idle))
			p.env.Now = p.env.Now.Add(gap)
			require.True(t, p.CanPropose())
			startBatchOf(p, 1)
			p.EndTurn(0)
		}
		require.False(t, p.CanProposeFull())
	}
}

func TestSlowDiskEndsThePipelineButAHiccupDoesNot(t *testing.T) {
	const roundTrip = 20 * time.Millisecond
	p := New(membertest.Env(), 7, 0)
	completeAfter(p, roundTrip, startBatchOf(p, 1))
	startBatchOf(p, 1)
	isPipelinedAfter := func(turns int, fsync time.Duration) bool {
		for range turns {
			p.EndTurn(fsync)
		}
		_, ok := p.nextOpening()
		return ok
	}

	require.True(t, isPipelinedAfter(50, roundTrip/4))
	require.True(t, isPipelinedAfter(1, time.Second))
	require.False(t, isPipelinedAfter(20, roundTrip/2))
	require.True(t, isPipelinedAfter(20, roundTrip/4))
}

func TestNextBatchWaitsForTheClientsOfTheLastAndForPauses(t *testing.T) {
	p := New(membertest.Env(), 7, 0)
	completeAfter(p, time.Millisecond, startBatchOf(p, 2))
	start, idle := p.env.Now, p.env.Now.Add(time.Hour)
	require.Equal(t, start.Add(1), p.NextDeadline(idle))
	p.PauseUntil(start.Add(3))
	for _, want := range []bool{false, false, true} {
		p.env.Now = p.env.Now.Add(1)
		require.Equal(t, want, p.CanPropose())
		require.Equal(t, want, p.CanProposeFull())
	}
}

func TestAnswerToAnAbandonedBatchIsIgnored(t *testing.T) {
	p := New(membertest.Env(), 7, 0)
	abandoned := startBatchOf(p, 2)
	var canceled []Batch
	p.AbandonAll(func(b Batch) { canceled = append(canceled, b) })
	require.Equal(t, []Batch{{Client: abandoned.Client, Seq: abandoned.Seq}}, canceled)
	next := startBatchOf(p, 1)
	require.False(t, completeAfter(p, 0, abandoned))
	require.True(t, completeAfter(p, 0, next))
	require.Equal(t, Stats{Batches: 2, Commands: 3}, p.Stats())
}
