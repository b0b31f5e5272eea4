package leader

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

const (
	laggard     paxos.NodeID = 3
	missedSlots              = 16
	longQueue                = 10 * minLinkQueue
)

// A referralTest has the leader N1, whose uplink is full. N2 keeps up, and N3 has missed twice as
// many decisions as a short response has.
type referralTest struct {
	*bulkTest
	referrer *Referrer
	request  paxos.Propose

	helpers   paxos.Addresses
	queues    map[paxos.NodeID]time.Duration
	roundTrip time.Duration
	idle      paxos.Addresses // all data has left their links
}

func newReferralTest(t *testing.T) *referralTest {
	b := newBulkTest(t, 1)
	input := strings.Repeat("x", 2*paxos.CatchupBytes/missedSlots)
	for slot := paxos.Slot(1); slot <= missedSlots; slot++ {
		b.node.Replica.Decisions.Put(slot, paxos.Proposal{Caller: 1, Input: input})
	}
	b.node.Replica.Slot = missedSlots + 1
	return &referralTest{bulkTest: b, referrer: NewReferrer(b.env, b.outbox, b.peers), request: paxos.Propose{Slot: 1},
		helpers: paxos.AddressesOf(2), queues: map[paxos.NodeID]time.Duration{2: longQueue, laggard: longQueue}}
}

// ignoresAfter lets time pass, measures the links, and reports whether the request is dropped.
func (r *referralTest) ignoresAfter(d time.Duration) bool {
	end := r.env.Now.Add(d)
	for a, queue := range r.queues {
		r.env.Now = end.Add(-r.roundTrip)
		ping := peermsg.UrgentPing | r.peers.PingNumber()
		r.env.Now = end
		r.peers.HandleCondition(a, peermsg.PongCondition{Number: ping,
			Condition: peermsg.Condition{CanLead: r.helpers.Has(a)}})

		r.outbox.MarkDrained(a, end.Add(-queue-r.roundTrip))
		if !r.idle.Has(a) {
			r.send(a)
		}
	}
	r.referrer.Observe(r.node, laggard, r.request)
	return r.referrer.Withholds(r.node, laggard, r.request)
}

func TestFollowerIsReferredIfTheUplinkIsFull(t *testing.T) {
	require.True(t, newReferralTest(t).ignoresAfter(time.Second))
}

func TestFollowerIsServedIfAReferralGainsNothing(t *testing.T) {
	for name, change := range map[string]func(*referralTest){
		"it proposes a command":  func(r *referralTest) { r.request.Proposal.Caller = laggard },
		"it has missed little":   func(r *referralTest) { r.request.Slot = missedSlots * 3 / 4 },
		"it needs a snapshot":    func(r *referralTest) { r.node.Replica.First = 2 },
		"this node follows":      func(r *referralTest) { r.node.Leader = membertest.Node().Leader },
		"no member can help":     func(r *referralTest) { r.helpers = 0 },
		"only it has caught up":  func(r *referralTest) { r.helpers = paxos.AddressesOf(laggard) },
		"only its link is full":  func(r *referralTest) { r.queues[2] = minLinkQueue / 2 },
		"only another is full":   func(r *referralTest) { r.queues[laggard] = longQueue / 3 },
		"another has drained":    func(r *referralTest) { r.idle = r.helpers },
		"one of two has no wait": func(r *referralTest) { r.helpers, r.queues[4] = r.helpers.With(4), 0 },
		"the links are long": func(r *referralTest) {
			r.roundTrip, r.queues[2], r.queues[laggard] = longQueue, 0, 0
		},
	} {
		r := newReferralTest(t)
		change(r)
		if r.ignoresAfter(time.Second) {
			t.Errorf("the follower is referred although %s", name)
		}
	}
}

func TestReferralLastsWhileTheFollowerMakesProgress(t *testing.T) {
	r := newReferralTest(t)
	for ; r.request.Slot < missedSlots/2; r.request.Slot++ {
		require.True(t, r.ignoresAfter(referralTimeout), r.request.Slot)
	}
}

// The follower may be unable to reach the other members.
func TestFailedReferralIsNotRepeatedSoon(t *testing.T) {
	r := newReferralTest(t)
	require.True(t, r.ignoresAfter(time.Second))
	require.True(t, r.ignoresAfter(referralTimeout))
	require.False(t, r.ignoresAfter(time.Millisecond))

	r.request.Slot++
	require.False(t, r.ignoresAfter(r.env.Limits.FetchTimeout-time.Millisecond))
	require.True(t, r.ignoresAfter(time.Millisecond))
}

func TestFollowerIsServedIfMuchMoreIsOnItsLinkAlready(t *testing.T) {
	r := newReferralTest(t)
	require.True(t, r.ignoresAfter(time.Second))
	ignoresAfterSending := func(to paxos.NodeID) bool {
		r.outbox.SendMissedDecision(to, paxos.Decision{Slot: 1,
			Proposal: paxos.Proposal{Caller: 1, Input: strings.Repeat("x", maxExtraQueue)}})
		r.outbox.Flush()
		return r.referrer.Withholds(r.node, laggard, r.request)
	}
	require.False(t, ignoresAfterSending(laggard))
	require.True(t, ignoresAfterSending(2), "the load alone may put that much on each link")
}
