package oracle

import (
	"strconv"
	"strings"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
)

// confirmations checks that a state from a peer's snapshot is no evidence for itself: only the
// checksums of other members confirm it. A wrong confirmation does harm only if the source has also
// diverged, which is too rare to wait for.
type confirmations struct {
	checker
	checksummed [paxos.MaxAddress + 1]paxos.Slot // the highest slot at which each node has begun one
	copies      perServer[copiedState]
}

// A copiedState is a peer's snapshot that a server has installed, and not yet confirmed.
type copiedState struct {
	slot     paxos.Slot // the snapshot's, or 0 if there is none
	restores int        // Server.Restores at the last confirmation
}

func newConfirmations(c checker) {
	o := &confirmations{checker: c}
	c.world.On.NewCluster.Do(func() { clear(o.checksummed[:]) })
	c.onReplica(o.turnEnded)
}

func (o *confirmations) turnEnded(s *env.Server, r *paxos.Replica) {
	n, copied := s.Node, o.copies.of(s)
	if s.Stages.Has(plan.Comparing) {
		o.checksummed[n.ID] = max(o.checksummed[n.ID], r.Slot)
	}
	if copied.restores == s.Restores || n.Disk.Damaged {
		return
	}

	if slot := copiedSlot(n); slot != 0 || copied.slot == 0 {
		copied.slot = slot
		return
	}

	// The membership may have changed before or after the verdict of this turn.
	if !o.canConfirm(n, copied.slot, s.Status.Members) && !o.canConfirm(n, copied.slot, s.PreviousStatus.Members) {
		o.violate(propertyDivergence, "%v takes its copy of a peer's state for confirmed, but too few other members "+
			"have computed a checksum since slot %d", n, copied.slot)
	}
	*copied = copiedState{restores: s.Restores}
}

// copiedSlot returns the slot that a node's data directory records for a copy, or 0.
func copiedSlot(n *env.Node) paxos.Slot {
	if !holdsCopy(n) {
		return 0
	}
	_, rest, _ := strings.Cut(n.Disk.Text("standing"), " slot ")
	digits, _, _ := strings.Cut(rest, " ")
	slot, _ := strconv.ParseUint(digits, 10, 64)
	return paxos.Slot(slot)
}

// canConfirm reports whether all other members, or a majority without n, have computed a checksum
// from a slot on.
func (o *confirmations) canConfirm(n *env.Node, slot paxos.Slot, members []paxos.Address) bool {
	var others, witnesses int
	for _, id := range members {
		if id == n.ID {
			continue
		}
		others++
		if o.checksummed[id] >= slot {
			witnesses++
		}
	}

	// A copy counts if its source has another state by now.
	sourceMayDiffer := o.world.DivergedDisk != nil && 2*(witnesses+1) > len(members)
	return witnesses == others || 2*witnesses > len(members) || sourceMayDiffer
}
