package refine

import (
	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// assumeFormed lets a run begin with a cluster that already exists, so that no node bootstraps it.
// Each voter has promised nothing, and has a checkpoint with the state initial, which precedes slot
// 1. The specification begins in the same way if no node is to create the cluster.
//
// The validator keeps two views of each node, and both are set here: n.disk is what the recorded
// writes have stored, and n.model is the node in the Go specification.
//
// Call assumeFormed before the first event is validated. Validator.Step does so for a scenario that
// begins with "bootstrap clean".
func (v *Validator) assumeFormed(initial paxos.State) {
	v.formed = true
	for _, voter := range initial.Voters {
		n := v.nodes[voter.Address]
		n.Started, n.firstDisk = true, voter.Disk
		v.disks[voter.Disk] = voter.Address

		n.disk = disk{Disk: voter.Disk, snapshot: initial.Machine}
		n.disk.Apply(paxos.Checkpointed{Slot: 1, First: 1, State: initial, Retained: true})

		d := model.Disk{Disk: int(voter.Disk), Slot: 1}
		d.State.Voters = projection.Voters(initial.Voters)
		// The last argument says that the node does not create the cluster.
		n.model = v.config.StartedNode(n.model.Self, d, model.FormattedAcceptor, false)
	}
	// Record the voters for the invariants. That cannot fail, as they are the first.
	_ = v.past.admit(1, projection.Voters(initial.Voters))
}
