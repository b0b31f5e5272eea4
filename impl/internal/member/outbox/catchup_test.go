package outbox

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// respond sends N2 the decisions from slot first up to end, with the window wide open.
func respond(o *Outbox, first, end paxos.Slot, size int) {
	o.peers[2].window = catchUpWindow{first: first, end: end, size: maxCatchUpWindow}
	respondWithinWindow(o, first, end, size)
}

func respondWithinWindow(o *Outbox, first, end paxos.Slot, size int) {
	proposal := membertest.AcceptOfSize(1, size).Proposal
	for slot := first; slot < end; slot++ {
		o.SendMissedDecision(2, paxos.Decision{Slot: slot, Proposal: proposal})
	}
}

func slotsOf(parts []peermsg.Part) (slots []paxos.Slot) {
	for _, part := range parts {
		slots = append(slots, part.Paxos.(paxos.Decision).Slot)
	}
	return slots
}

func TestLargeResponseIsPackedIntoBulkFrames(t *testing.T) {
	o, network := newTestOutbox()
	respond(o, 11, 10_011, 100)
	o.Flush()
	require.Empty(t, network.Urgent)
	for _, frame := range network.Bulk[:len(network.Bulk)-1] {
		require.InDelta(t, catchUpFrame-200, len(frame), 200)
	}
	require.Len(t, network.Drain(t, o), 10_000)
}

func TestEachMissedDecisionIsSentOnceUntilTheLinkHasDrained(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	o, network := newTestOutbox()
	inFlight := map[paxos.Slot]bool{}
	for range 300 {
		var want []paxos.Slot
		for range 1 + random.IntN(3) {
			first := paxos.Slot(1 + random.IntN(500))
			end := first + paxos.Slot(random.IntN(60))
			respond(o, first, end, 1<<random.IntN(12))
			for slot := first; slot < end; slot++ {
				if !inFlight[slot] {
					inFlight[slot], want = true, append(want, slot)
				}
			}
		}
		require.ElementsMatch(t, want, slotsOf(network.Drain(t, o)))

		o.env.Now = o.env.Now.Add(time.Hour)
		if random.IntN(10) == 0 {
			o.MarkDrained(2, o.env.Now)
			clear(inFlight)
		}
	}
}

func TestResponsesGrowWhileThePeerFollowsThem(t *testing.T) {
	o, network := newTestOutbox()
	newSlots := func(asked paxos.Slot) int {
		respondWithinWindow(o, asked, asked+5000, 1<<10-base.CostOf(paxos.NoopProposal))
		return len(network.Drain(t, o))
	}
	require.Equal(t, 64, newSlots(1))
	require.Zero(t, newSlots(1))
	require.Equal(t, 512-32, newSlots(33))
	require.Equal(t, 4096, newSlots(33+512))
	require.Equal(t, 64, newSlots(100_000))
}

func TestResponseContinuesWhereTheQueueWasFull(t *testing.T) {
	o, network := newLimitedOutbox(2)
	respond(o, 1, 6, catchUpFrame)
	require.Equal(t, []paxos.Slot{1, 2}, slotsOf(network.Drain(t, o)))
	network.room = math.MaxInt
	respond(o, 1, 6, catchUpFrame)
	require.Equal(t, []paxos.Slot{3, 4, 5}, slotsOf(network.Drain(t, o)))
}

func TestRequestIsInterceptedUntilHalfOfTheResponseHasArrived(t *testing.T) {
	o, _ := newTestOutbox()
	intercepts := func(slot paxos.Slot) bool { return o.WithholdsCatchUp(2, paxos.Propose{Slot: slot}) }
	require.False(t, intercepts(1000))
	respond(o, 1000, 2000, 100)
	o.Flush()

	require.True(t, intercepts(1000))
	require.True(t, intercepts(1499))
	command := membertest.AcceptOfSize(1, 1).Proposal
	require.False(t, o.WithholdsCatchUp(2, paxos.Propose{Slot: 1000, Proposal: command}))
	require.False(t, intercepts(1500))
	respond(o, 1500, 2500, 100)
	o.Flush()
	require.True(t, intercepts(1501))

	o.MarkDrained(2, o.env.Now.Add(time.Second))
	require.False(t, intercepts(1501), "it was lost")
}

func TestResponseGrowsOnlyIfItContinuesTheLastOne(t *testing.T) {
	l := newLink(t)
	ask := func(first, n int) int {
		respondWithinWindow(l.Outbox, paxos.Slot(first), paxos.Slot(first+n), 4000)
		return len(l.turn().data())
	}
	initial := ask(10_000, 1000)
	require.Equal(t, initial, ask(20_000, initial))
	require.Greater(t, ask(20_000+initial, 1000), initial)
	require.Equal(t, initial, ask(1, 1000), "the peer has restarted, and asks several members")
	require.True(t, l.WithholdsCatchUp(2, paxos.Propose{Slot: 10_000}), "that response is still in flight")
}
