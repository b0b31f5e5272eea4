package divergence

import "multipaxos/impl/paxos"

// A provenance says how this member's state came about. Members compare checksums of their states,
// and send this evidence along. If no checksum has a majority, the comparison blames a state on
// whose way Apply panicked, if another member has applied the same slot without a panic.
type provenance struct {
	restoredAt paxos.Slot // the current instance of the state machine began with the state below this slot
	since      paxos.Slot // the member has applied all slots from this one on itself
	lastPanic  paxos.Slot // the last of those in which Apply panicked, or 0
	convicted  bool       // a comparison has found the current instance wrong
}

// observeVerdict records a comparison's finding that this member's state below slot is wrong or
// right.
func (p *provenance) observeVerdict(slot paxos.Slot, wrong bool) {
	// A verdict on a state from before the last restart or snapshot says nothing about this
	// instance, which may have got it right.
	p.convicted = wrong && slot > p.restoredAt

	// The state was right after the last panic, so that panic must not be blamed for a later
	// difference. A member without a panic remains a witness against a peer that had one.
	if !wrong && p.lastPanic != 0 && p.lastPanic < slot {
		p.since = max(p.since, slot)
		p.lastPanic = 0
	}
}
