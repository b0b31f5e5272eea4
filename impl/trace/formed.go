package trace

import "multipaxos/impl/paxos"

// ScenarioKey marks the trace of a scenario, in Header.Run.
const ScenarioKey = "scenario"

// BeginsFormed reports whether e, the first Start of a run, begins it as Init does in the
// specification without a founder: each initial member has a disk of its own with the state before
// slot 1, in which they all vote. The caller must still check that each node starts from that disk.
//
// Only a scenario can begin so. A simulated or real node that first starts from such a checkpoint
// has a past that the trace lacks.
func (h Header) BeginsFormed(e *Event) bool {
	if h.Run[ScenarioKey] == "" || e.Action != Start || e.Durable == nil {
		return false
	}
	state, members := e.Durable.State, h.Founding()
	if e.Durable.Slot != 1 || len(state.Sessions) > 0 || len(state.Voters) != len(members) {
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
