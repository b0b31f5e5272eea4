package outbox

import (
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// A peer that catches up gets thousands of decisions in response to one request, and repeats that
// request while they arrive. No slot is sent again while it is in flight. Of the response to a later
// request, only the new end therefore leaves, and the link stays busy.

// catchUpFrame is the size of a frame with several missed decisions. Small frames let the peer apply
// decisions, and so see progress, while the rest is still on the link.
const catchUpFrame = 16 << 10

// A catchUpWindow cuts a response short, unless the peer has shown that it takes its decisions from
// this member. A peer that has been cut off asks several members before the first has responded,
// and a full response from each would waste its link. It still gets minCatchUpWindow from each.
type catchUpWindow struct {
	first, end paxos.Slot // of what the window has admitted of the last response
	next       paxos.Slot // the slot that would continue that response; 0 after a flush
	size, used int
}

const (
	minCatchUpWindow = 64 << 10
	maxCatchUpWindow = 32 << 20 // above what a Replica sends
	catchUpGrowth    = 8
)

// admit reports whether a decision is within the window.
func (w *catchUpWindow) admit(d paxos.Decision) bool {
	if d.Slot != w.next {
		w.beginResponse(d.Slot)
	}
	w.next = d.Slot + 1
	if w.used >= w.size {
		return false
	}
	w.used += base.CostOf(d.Proposal)
	w.end = d.Slot + 1
	return true
}

func (w *catchUpWindow) beginResponse(slot paxos.Slot) {
	switch {
	case w.size == 0 || slot < w.first || slot > w.end:
		w.size = minCatchUpWindow
	case slot > w.first: // the peer has applied some of the last response
		w.size = min(w.size*catchUpGrowth, maxCatchUpWindow)
	}
	w.first, w.used = slot, 0
}

// SendMissedDecision queues a decision for a peer that is catching up, unless it is in flight. A full
// record does not stop it, because the peer needs it before it can apply any of the rest.
func (o *Outbox) SendMissedDecision(to paxos.NodeID, d paxos.Decision) {
	p, id := &o.peers[to], idOfDecision(d.Slot)
	if !p.window.admit(d) {
		o.env.ReportOverride("long-response")
		return
	}
	if o.withholdsCopy(to, id) {
		return
	}
	if len(p.bulk)+base.CostOf(d.Proposal) > catchUpFrame {
		p.closeBulk()
	}
	o.commitData(to, id, wire.AppendMessage(o.openBulk(to), d))
	p.wantsPing = true
}

// WithholdsCatchUp reports whether to drop a peer's request for missing decisions, because most of
// the response is in flight already. The Replica would produce all of it again.
func (o *Outbox) WithholdsCatchUp(from paxos.NodeID, message paxos.Message) bool {
	request, ok := message.(paxos.Propose)
	if !ok || request.Proposal != paxos.NoopProposal {
		return false
	}

	w := &o.peers[from].window
	needsNextResponse := (w.first+w.end)/2 <= request.Slot && request.Slot < w.end
	return !needsNextResponse && o.inFlight(from, idOfDecision(request.Slot)) != nil
}
