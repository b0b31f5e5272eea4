package fullsim

import (
	"testing"
	"time"

	"multipaxos/impl/internal/fullsim/plan"
)

// A killed node leaves votes that it has not synced. A salvage of a copy may call their commands
// certain, although the node loses them when it moves. No client has been told of those commands.
func TestClusterNeedNotExecuteWhatASalvageFoundUnsynced(t *testing.T) {
	for seed := range uint64(20) {
		requirePasses(t, Options{Seed: seed, Nodes: 1, Commands: 50, Pause: 5 * ms, SyncTime: 50 * ms, Faults: []Fault{
			{At: 100 * ms, Kind: plan.Salvage, Node: 1, For: 2 * time.Second},
			{At: 700 * ms, Kind: plan.Kill, Node: 1, For: 1600 * ms},
			{At: 2100 * ms, Kind: plan.Move, Node: 1, For: 400 * ms},
		}})
	}
}
