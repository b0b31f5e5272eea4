package sim

import "multipaxos/impl/paxos"

// A bootstrapPhase is the state of the fault Founding, which strikes before the cluster exists. The
// Seed, a role of N1, creates the cluster once a majority has sent it a Join with the ID of a disk.
// The fault first starts only a few early members, too few for a majority. They lose disks that the
// Seed has counted, and join again with new ones. The other members start once the Seed knows the
// new disks, because no protocol could save a cluster whose first voters have lost their disks.
type bootstrapPhase struct {
	losses int                                // number of disks that will still be lost
	early  []*node                            // the first members to start, other than the Seed's node
	joined [paxos.MaxAddress + 1]paxos.DiskID // the disk in each member's last Join to the Seed
}

// beginBootstrap starts the Seed's node and the early members. Up to three disks will be lost.
func (w *world) beginBootstrap() {
	w.bootstrap = &bootstrapPhase{losses: w.choose(4), early: w.nodes[2:max(2, w.config.Quorum())]}
	w.startNode(w.nodes[1])
	for _, n := range w.bootstrap.early {
		w.startNode(n)
	}
}

// advanceBootstrap wipes an early member's disk, or starts the other members once no more disks
// will be lost. It first waits until the Seed knows the current disks.
func (w *world) advanceBootstrap() {
	b := w.bootstrap
	if !b.seedKnowsAllDisks(w.nodes, w.queue.events) {
		return
	}
	if b.losses > 0 && len(b.early) > 0 {
		b.losses--
		w.wipe(b.early[w.choose(len(b.early))])
		return
	}
	w.bootstrap = nil
	for _, n := range w.nodes[1:] {
		if !n.up && n.boots == 0 { // it has never started
			w.startNode(n)
		}
	}
}

// seedKnowsAllDisks reports whether the Seed knows the disks of all early members, and no Join with
// an older disk is in flight.
func (b *bootstrapPhase) seedKnowsAllDisks(nodes nodeList, pending []event) bool {
	for _, n := range b.early {
		if !n.up || b.joined[n.address] != n.disk.Disk {
			return false
		}
	}
	for i := range pending {
		e := &pending[i]
		if m, ok := e.envelope.Message.(paxos.Join); ok && e.kind == messageEvent &&
			m.Disk != nodes[e.envelope.From].disk.Disk {
			return false
		}
	}
	return true
}

// observeJoin records the disk in a Join to the Seed. b is nil outside this phase.
func (b *bootstrapPhase) observeJoin(e *paxos.Envelope) {
	if b == nil || e.To != 1 {
		return
	}
	if m, ok := e.Message.(paxos.Join); ok {
		b.joined[e.From] = m.Disk
	}
}
