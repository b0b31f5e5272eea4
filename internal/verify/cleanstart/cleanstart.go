// Package cleanstart recognizes the trace of a scenario that begins with "bootstrap clean".
package cleanstart

import "multipaxos/impl/paxos"

// ScenarioKey marks the trace of a scenario, among the metadata in its header.
const ScenarioKey = "scenario"

// Is reports whether a run begins as Init does in the specification without a founder: each initial
// member has a disk of its own with the state before slot 1, in which they all vote. metadata and
// members come from the trace's header, and first is the disk of its first Start, or nil. The caller
// must still check that each node starts from such a disk.
//
// Only a scenario can begin so. A simulated or real node that first starts from such a checkpoint
// has a past that the trace lacks.
func Is(metadata map[string]string, members []paxos.Address, first *paxos.Durable) bool {
	if metadata[ScenarioKey] == "" || first == nil {
		return false
	}
	state := first.State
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
