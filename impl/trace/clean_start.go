package trace

import "multipaxos/impl/paxos"

// This file recognizes a trace that begins with a cluster that is already formed.
//
// Normally each node first starts on an empty disk, and the trace shows how the cluster is
// bootstrapped. A scenario, a handwritten script of a run, may skip that with the move "bootstrap
// clean". A validator must then accept first disks that are not empty, but must not do so for any
// other run.

// ScenarioKey marks the trace of a scenario, among the metadata in its header.
const ScenarioKey = "scenario"

// StartsClean reports whether a run begins with "bootstrap clean": each initial member has a disk
// of its own, with the state before slot 1, in which they all vote. The specification's Init begins
// in the same way if no node is the Seed, the role that bootstraps a cluster. first is the disk of
// the trace's first Start, or nil. The caller must still check that each node starts from such a
// disk.
//
// Only a scenario can begin so. A simulated or real node that first starts from such a checkpoint
// has a past that the trace lacks.
func (h Header) StartsClean(first *paxos.Durable) bool {
	if h.Run[ScenarioKey] == "" || first == nil {
		return false
	}
	state, members := first.State, h.Founding()
	if first.Slot != 1 || len(state.Sessions) > 0 || len(state.Voters) != len(members) {
		return false
	}
	seen := map[paxos.DiskID]bool{}
	for i, v := range state.Voters {
		if v.Address != members[i] || v.From != 0 || v.Disk == 0 || seen[v.Disk] {
			return false
		}
		seen[v.Disk] = true
	}
	return true
}
