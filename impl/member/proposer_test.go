package member

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/internal/member/base"
	"multipaxos/internal/member/call"
	"multipaxos/internal/member/proposer"
)

// On a fast network, small commands wait for the batch in flight, but full batches do not.
func TestOnlyFullBatchesArePipelined(t *testing.T) {
	for _, test := range []struct{ size, clients, inFlight int }{
		{100, 64, 1},
		{base.LargeMessage / 4, 1 + 3*4, 1 + 3},
		{base.LargeMessage, 3, 3},
		{defaultLimits.MinWindow / 4, 8, 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3, nil)
			c.joined()
			leader := c.nodes[c.leader()]
			_, err := leader.Invoke(t.Context(), "open the session")
			require.NoError(t, err)
			time.Sleep(2 * time.Second) // until the members have stopped proposing commands of their own
			before := leader.Status()
			c.set(c.cut, before.Self, true)
			var clients sync.WaitGroup
			for range test.clients {
				time.Sleep(time.Microsecond)
				clients.Go(func() { _, _ = leader.Invoke(t.Context(), strings.Repeat("x", test.size)) })
			}
			time.Sleep(DefaultLeaderTimeout / 2) // commands alone do not wake the event loop now
			require.EqualValues(t, test.inFlight, leader.Status().Proposals-before.Proposals, "%+v", test)
			c.kill(before.Self)
			clients.Wait()
		})
	}
}

// A leader holds a Decision back until its client has had the chance to send the next command.
func TestHeldDecisionIsSent(t *testing.T) {
	for _, closed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3, nil)
			c.joined()
			time.Sleep(time.Second)
			leader := c.nodes[c.leader()]
			_, err := leader.Invoke(t.Context(), "x")
			require.NoError(t, err)
			if closed {
				require.NoError(t, leader.Close())
			}
			synctest.Wait() // no time passes
			var slots []paxos.Slot
			for _, m := range c.nodes {
				slots = append(slots, m.Status().Slot)
			}
			require.Equal(t, slices.Repeat([]paxos.Slot{leader.Status().Slot}, 3), slots, "closed: %v", closed)
		})
	}
}

func startBatchOf(p *proposer.Proposer, commands int) proposer.Batch {
	return p.StartBatch(func(calls []*call.Call, _ int) []*call.Call {
		for range commands {
			calls = append(calls, &call.Call{})
		}
		return calls
	})
}

// completeAfter applies a batch, and reports whether the proposer was waiting for it.
func completeAfter(p *proposer.Proposer, d time.Duration, b proposer.Batch) bool {
	p.env.Now = p.env.Now.Add(d)
	answer := paxos.Answer{ClientID: b.Client, Seq: b.Seq, Output: batch.New(newLedger()).Apply(b.Input)}
	_, _, ok := p.CompleteBatch(answer, func(*call.Call, batch.Answer) {})
	return ok
}

func TestBatchesArePacedByTheRoundTrip(t *testing.T) {
	idle := testContext().Now.Add(time.Hour)
	for roundTrip, gap := range map[time.Duration]time.Duration{
		slowRoundTrip - 1: 0, slowRoundTrip: minProposalGap, pipelineDepth * time.Second: time.Second,
	} {
		p := proposer.New(testContext(), 7, 0)
		require.True(t, completeAfter(p, roundTrip, startBatchOf(p, 1)))
		require.True(t, p.CanPropose())
		startBatchOf(p, 1)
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
		}
		require.False(t, p.CanProposeFull())
	}
}

func TestNextBatchWaitsForTheClientsOfTheLastAndForPauses(t *testing.T) {
	p := proposer.New(testContext(), 7, 0)
	completeAfter(p, time.Millisecond, startBatchOf(p, 2))
	start, idle := p.env.Now, p.env.Now.Add(time.Hour)
	require.Equal(t, start.Add(1), p.NextDeadline(idle))
	p.PauseDuring(proposer.Interval{start.Add(2), start.Add(4)}, proposer.Interval{start.Add(5), start.Add(6)})
	for _, want := range []bool{true, false, false, true, false, true} {
		p.env.Now = p.env.Now.Add(1)
		require.Equal(t, want, p.CanPropose())
		require.Equal(t, want, p.CanProposeFull())
	}
}

func TestAnswerToAnAbandonedBatchIsIgnored(t *testing.T) {
	p := proposer.New(testContext(), 7, 0)
	abandoned := startBatchOf(p, 2)
	var canceled []proposer.Batch
	p.AbandonAll(func(b proposer.Batch) { canceled = append(canceled, b) })
	require.Equal(t, []proposer.Batch{{Client: abandoned.Client, Seq: abandoned.Seq}}, canceled)
	next := startBatchOf(p, 1)
	require.False(t, completeAfter(p, 0, abandoned))
	require.True(t, completeAfter(p, 0, next))
	var s Status
	p.fillStatus(&s)
	require.Equal(t, Status{Proposals: 2, Commands: 3}, s)
}
