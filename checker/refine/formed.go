package refine

import (
	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// assumeFormed lets a run begin with a cluster that already exists, so that no node bootstraps it.
// Each voter has a disk with the state first, which precedes slot 1, and has promised nothing. The
// specification begins in the same way if it has no founder.
//
// Call assumeFormed before the first event is validated. Step does so for a scenario that begins
// with "bootstrap clean".
func (v *Validator) assumeFormed(first paxos.State) {
	v.formed = true
	for _, voter := range first.Voters {
		n := v.nodes[voter.Address]
		n.Started, n.firstDisk = true, voter.Disk
		v.disks[voter.Disk] = voter.Address

		n.disk = disk{Disk: voter.Disk, snapshot: first.Machine}
		n.disk.Apply(paxos.Checkpointed{Slot: 1, First: 1, State: first, Retained: true})

		d := model.Disk{Disk: int(voter.Disk), Slot: 1}
		d.State.Votes = projection.Votes(first.Voters)
		n.model = v.config.StartedNode(n.model.Self, d, model.FormattedAcceptor, false)
	}
	_ = v.past.admit(1, projection.Votes(first.Voters)) // there are no earlier voters to contradict
}
