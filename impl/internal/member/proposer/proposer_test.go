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

func answerTo(b Batch) paxos.Answer {
	return paxos.Answer{ClientID: b.Client, Seq: b.Seq, Output: batch.New(membertest.NewLedger()).Apply(b.Input)}
}

// completeAfter applies a batch, and reports whether the proposer was waiting for it.
func completeAfter(p *Proposer, d time.Duration, b Batch) bool {
	p.env.Now = p.env.Now.Add(d)
	_, ok := p.CompleteBatch(answerTo(b), func(*call.Call, batch.Answer) {})
	return ok
}

func TestBatchesArePacedByTheRoundTrip(t *testing.T) {
	idle := membertest.Env().Now.Add(time.Hour)
	for roundTrip, gap := range map[time.Duration]time.Duration{
		2*minProposalGap - 1: 0, 2 * minProposalGap: minProposalGap, pipelineDepth * time.Second: time.Second,
	} {
		p := New(membertest.Env(), 7, 0, 0)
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
	p := New(membertest.Env(), 7, 0, 0)
	completeAfter(p, roundTrip, startBatchOf(p, 1))
	startBatchOf(p, 2)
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

func TestSecondBatchFollowsALoneCommandIfTheDisksWouldIdle(t *testing.T) {
	const fsync = 8 * time.Millisecond
	for name, test := range map[string]struct {
		roundTrip time.Duration
		inFlight  []int
		follows   bool
	}{
		"a second caller": {2 * fsync, []int{1}, true},
		"a short link":    {fsync + fsync/8, []int{1}, false},
		"a load":          {2 * fsync, []int{2}, false},
		"a third batch":   {2 * fsync, []int{1, 1}, false},
	} {
		p := New(membertest.Env(), 7, 0, 0)
		completeAfter(p, test.roundTrip, startBatchOf(p, 1))
		for _, commands := range test.inFlight {
			startBatchOf(p, commands)
		}
		for range 50 {
			p.EndTurn(fsync)
		}
		p.env.Now = p.env.Now.Add(fsync)
		require.Equal(t, test.follows, p.CanPropose(), name)
	}
}

func TestCommandBesideAnUrgentBatchIsNotAlone(t *testing.T) {
	p := New(membertest.Env(), 7, 0, 0)
	completeAfter(p, 10*time.Millisecond, startBatchOf(p, 1))
	startBatchOf(p, 1)
	require.True(t, p.fitsSecondBatch())
	p.StartBatch(func(calls []*call.Call, _ int) []*call.Call { return append(calls, &call.Call{Track: call.Urgent}) })
	require.False(t, p.fitsSecondBatch())
}

func TestFullBatchWaitsOnlyWhileFsyncsTakeMostOfTheTime(t *testing.T) {
	const fsync = 5 * time.Millisecond
	for roundTrip, waits := range map[time.Duration]bool{0: false, 2 * fsync: true, 3 * fsync: false} {
		p := New(membertest.Env(), 7, 0, 0)
		p.SetPath(0, fsync)
		if roundTrip > 0 {
			completeAfter(p, roundTrip, startBatchOf(p, 100))
			p.EndTurn(fsync)
		}
		startBatchOf(p, 1)
		require.Equal(t, waits, p.WantsOneFrame(), roundTrip)
		startBatchOf(p, 100)
		require.False(t, p.WantsOneFrame(), "the link may be too slow for such a frame")
		for range 50 {
			p.EndTurn(fsync)
		}
		require.Equal(t, waits, !p.CanProposeFull(), roundTrip)
	}
}

func TestLanesAreKeptUnlessTheDiskIsSaturated(t *testing.T) {
	const ms = time.Millisecond
	p := New(membertest.Env(), 7, 0, 0)
	for _, step := range []struct {
		name                       string
		distance, fsync, roundTrip time.Duration
		kept                       bool
	}{
		{"an idle disk", 0, ms, ms, true},
		{"a busy disk at some distance", 5 * ms, 10 * ms, 15 * ms, true},
		{"a saturated disk", 0, 10 * ms, 15 * ms, false},
		{"its queue looks like a distance", 10 * ms, 4 * ms, 15 * ms, true},
		{"probes wait for it", 10 * ms, 10 * ms, 15 * ms, false},
		{"the near follower fails", 40 * ms, 10 * ms, 50 * ms, true},
	} {
		for range 128 {
			p.SetPath(step.distance, ms)
			completeAfter(p, step.roundTrip, startBatchOf(p, 1))
			p.EndTurn(step.fsync)
		}
		require.Equal(t, step.kept, p.SpareLanes() == base.MaxProposals/2, step.name)
	}
}

func TestSaturationIsNoticedAtOnceAndAHiccupIsForgotten(t *testing.T) {
	const ms = time.Millisecond
	var b bottleneck
	b.setPath(0, ms)
	b.recordFsync(100 * ms)
	require.True(t, b.isDiskBandwidth())
	b.recordFsync(ms)
	b.recordFsync(ms)
	require.False(t, b.isDiskBandwidth())
}

func TestNextBatchWaitsForTheClientsOfTheLastAndForPauses(t *testing.T) {
	p := New(membertest.Env(), 7, 0, 0)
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
	p := New(membertest.Env(), 7, 0, 0)
	abandoned := startBatchOf(p, 2)
	var canceled []Batch
	p.AbandonAll(func(b Batch) { canceled = append(canceled, b) })
	require.Equal(t, []Batch{{Client: abandoned.Client, Seq: abandoned.Seq}}, canceled)
	next := startBatchOf(p, 1)
	require.False(t, completeAfter(p, 0, abandoned))
	require.True(t, completeAfter(p, 0, next))
	require.Equal(t, Stats{Batches: 2, Commands: 3}, p.Stats())
}

// A deposed leader may learn the decision of an old batch after it has proposed another. Its state
// is then only as fresh as the old batch.
func TestCompletedBatchReportsWhenItWasProposed(t *testing.T) {
	p := New(membertest.Env(), 7, 0, 0)
	first, want := startBatchOf(p, 1), p.env.Now
	p.env.Now = p.env.Now.Add(time.Second)
	startBatchOf(p, 1)
	proposedAt, ok := p.CompleteBatch(answerTo(first), func(*call.Call, batch.Answer) {})
	require.True(t, ok)
	require.Equal(t, want, proposedAt)
}

func TestAnswerReachesOnlyTheCallsOfItsBatchAndOnlyOnce(t *testing.T) {
	p := New(membertest.Env(), 7, 0, 0)
	startBatchOf(p, 1)
	calls := []*call.Call{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}, {ID: 5}, {ID: 6}, {ID: 7}, {ID: 8}, {ID: 9}}
	b := p.StartBatch(func(empty []*call.Call, _ int) []*call.Call { return append(empty, calls...) })
	var finished []*call.Call
	for _, isAwaited := range []bool{true, false} {
		_, ok := p.CompleteBatch(answerTo(b), func(c *call.Call, _ batch.Answer) {
			require.True(t, c.SharesOutput, "a caller who keeps its output would retain all the others")
			finished = append(finished, c)
		})
		require.Equal(t, isAwaited, ok)
	}
	require.ElementsMatch(t, calls, finished)

	replaced := paxos.Sessions{{ClientID: b.Client, Seq: b.Seq + 1, Slot: 2}}
	p.TakeStranded(replaced, func(Batch, []*call.Call) { t.Error("a completed batch is retried") })
	require.Equal(t, 1, p.Stats().InFlight)
}
