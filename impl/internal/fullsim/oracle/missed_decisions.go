package oracle

import (
	"cmp"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// missedDecisions checks that a response to a member that lags is bounded in bytes, not in slots.
// Otherwise that member would need a round trip for every few commands. The simulated links are too
// short for the deadlines of Progress to notice that.
//
// It checks only the first response after a pause. Later ones omit what is still in flight.
type missedDecisions struct {
	checker
	ledger    *ledger
	responses map[link]*catchUpResponse
	inFlight  map[link]paxos.Slot    // the first Accept since the peer last answered a bulk ping
	drainedAt map[link]time.Duration // when the sender knows of such an answer
}

type link struct{ from, to paxos.Address }

type catchUpResponse struct {
	sentAt, lastAt time.Duration // when it was sent, and when the last of its successors was
	first, end     paxos.Slot
	available      paxos.Slot // the end of what the sender may send, or 0 once the response is checked
}

// minResponse is how many bytes a response has at least, unless the log ends first. Each decision
// counts slotOverhead besides its batch.
const minResponse = 30 << 10

func newMissedDecisions(c checker, ledger *ledger) {
	o := &missedDecisions{c, ledger, map[link]*catchUpResponse{}, map[link]paxos.Slot{}, map[link]time.Duration{}}
	c.world.On.Sent.Do(o.sent)
	c.world.On.Tick.Do(func() {
		for _, from := range c.world.Nodes {
			for _, to := range c.world.Nodes {
				if r := o.responses[link{from.ID, to.ID}]; r != nil && r.available != 0 {
					o.check(from, to, r)
				}
			}
		}
	})
	c.world.On.NewCluster.Do(func() {
		clear(o.responses)
		clear(o.inFlight)
	})
}

func (o *missedDecisions) sent(f env.Frame) {
	available := f.From.PreviousStatus.Slot // the frame may date from the last turn
	if r := f.From.Node.Replica(); r != nil && !f.From.PreviousStatus.Joined {
		available = r.Slot // a process that has just started or joined has no earlier status
	}

	l := link{f.From.Node.ID, f.To}
	if at, ok := o.drainedAt[l]; ok && at < o.world.Now {
		delete(o.inFlight, l)
		delete(o.drainedAt, l)
	}
	for i := range f.Parts {
		if _, ok := f.Parts[i].Message.(peermsg.PongHeld); ok {
			// Jitter may delay the answer, and the turn that responds may have begun before it.
			o.drainedAt[link{l.to, l.from}] = f.Arrival() + o.world.Delay/4 + 2*o.world.SyncTime
		}
		if a, ok := f.Parts[i].Paxos.(paxos.Accept); ok && o.inFlight[l] == 0 {
			o.inFlight[l] = a.Slot
		}

		d, ok := f.Parts[i].Paxos.(paxos.Decision)
		if !ok || d.Slot >= available || f.From.Node.Foreign {
			continue
		}

		r := o.responses[l]
		if r == nil || o.world.Now-r.lastAt > settleTimeouts*o.world.Timeout() {
			r = &catchUpResponse{sentAt: o.world.Now, first: d.Slot, end: d.Slot,
				available: min(available, cmp.Or(o.inFlight[l], available))}
			o.responses[l] = r
		}
		r.lastAt = o.world.Now
		if r.sentAt == o.world.Now && d.Slot >= r.end { // it may skip slots that count as in flight
			r.end = d.Slot + 1
		}
	}
}

func (o *missedDecisions) check(from, to *env.Node, r *catchUpResponse) {
	const recent = 32 + 64 // slots that may be in flight: batches, and the no-ops after a change of voters
	count, isComplete := int(r.end-r.first), r.end+recent >= r.available
	r.available = 0
	// A few old decisions are no response: a new leader may have decided those slots again.
	if count < paxos.CatchupBatch || r.end >= o.ledger.firstOpen() {
		return
	}
	if !o.enforced(clauseResponse, unless{o.world.ChangedAt >= r.sentAt, "the network has refused a frame"}) {
		return
	}

	// The next decision counts too: if it is large, it may have left in chunks.
	size := o.ledger.bytesBelow(r.end+1) - o.ledger.bytesBelow(r.first) + count*slotOverhead
	if !isComplete && size < minResponse {
		o.violate(clauseResponse, "%v has sent %v only %d missed decisions from slot %d on, which are %d bytes", from, to,
			count, r.first, size)
	}
}
