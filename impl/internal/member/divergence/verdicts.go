package divergence

import "multipaxos/impl/paxos"

// A verdictTable holds the latest verdict on each node. In a comparison, the nodes checksum their
// states at one slot, and each state is found right, wrong or undecided. Comparisons do not end in
// the order of their slots, because a checksum may take any time.
//
// Invariant: a verdict on an earlier state never overrides one on a later state.
type verdictTable struct {
	divergent paxos.Addresses // the nodes that were found wrong
	disputed  paxos.Addresses // the nodes that disagree, when nobody can tell who is right

	judgedAt  [paxos.MaxAddress + 1]paxos.Slot // the slot of the latest verdict on each node
	decidedAt [paxos.MaxAddress + 1]paxos.Slot // likewise, but only for the verdicts right and wrong
}

func (t *verdictTable) differing() paxos.Addresses { return t.divergent | t.disputed }

// ignoreBefore outdates the verdicts on a node's states before slot.
func (t *verdictTable) ignoreBefore(node paxos.NodeID, slot paxos.Slot) {
	t.judgedAt[node], t.decidedAt[node] = slot, slot
}

// isOutdated reports whether a later state of the node has been found right or wrong.
func (t *verdictTable) isOutdated(node paxos.NodeID, slot paxos.Slot) bool {
	return slot < t.decidedAt[node]
}

// record enters what a verdict that is not outdated says about a node's state below slot.
func (t *verdictTable) record(node paxos.NodeID, slot paxos.Slot, v verdict) {
	one := paxos.AddressesOf(node)
	if slot >= t.judgedAt[node] {
		t.judgedAt[node] = slot
		t.disputed = t.disputed&^one | v.undecided&one
	}
	// A slow member's report may decide a comparison after later ones have ended undecided.
	if !v.undecided.Has(node) {
		t.decidedAt[node] = slot
		t.divergent = t.divergent&^one | v.wrong&one
	}
}

// forgetRemoved drops the removed members, which report no more and would be listed for ever.
func (t *verdictTable) forgetRemoved(members paxos.Addresses, self paxos.NodeID) {
	t.divergent &= members.With(self)
	t.disputed &= members
}
