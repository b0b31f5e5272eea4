package trace

import "multipaxos/impl/paxos"

// ScenarioKey marks the trace of a scenario, among the metadata in its header.
const ScenarioKey = "scenario"

// StartsClean reports whether a run begins with "bootstrap clean", as Init does in the
// specification without a founder: each initial member has a disk of its own with the state before
// slot 1, in which they all vote. first is the disk of the trace's first Start, or nil. The caller
// must still check that each node starts from such a disk.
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
