package triage

import (
	"fmt"
	"time"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search"
	"multipaxos/impl/sim"
)

// This file measures what a command costs with the current protocol: messages, synced writes and
// latency. The command make try tests a changed protocol. If it finds no failure that clients can
// suffer, it prints this cost beside that of the unchanged one, so the user sees what the change
// has gained or lost.

// A cost is what an average command takes in a calm cluster. That cluster has no faults, a client
// at each node, and links with a delay of 10 ms. Its disks take no time.
type cost struct {
	messages float64 // between nodes
	syncs    float64 // steps that write to a disk, at all nodes together
	latency  time.Duration
}

// unchangedCost is the cost with the protocol as it is committed. A test keeps it current.
var unchangedCost = cost{messages: 21.9, syncs: 5.1, latency: 33500 * time.Microsecond}

// The calm cluster runs twice, and the cost is that of the further commands in the longer run. The
// bootstrap and the end of a run thus cancel out.
const (
	calmNodes        = 5
	warmUpCommands   = 50
	measuredCommands = 200
)

// measureCost returns the cost of a command, and the last run that it has made. The cost is valid
// only if that run has passed.
func measureCost(o search.Options) (c cost, last *runs.Outcome, err error) {
	short, err := runCalmCluster(o, warmUpCommands)
	if err != nil || short.Failure() != "" {
		return cost{}, short, err
	}
	long, err := runCalmCluster(o, warmUpCommands+measuredCommands)
	if err != nil || long.Failure() != "" {
		return cost{}, long, err
	}
	return cost{
		messages: float64(long.Sent-short.Sent) / measuredCommands,
		syncs:    float64(long.Syncs-short.Syncs) / measuredCommands,
		latency:  (totalLatency(long.History) - totalLatency(short.History)) / measuredCommands,
	}, long, nil
}

func runCalmCluster(o search.Options, commands int) (*runs.Outcome, error) {
	r := runs.Run{Machine: "kv", Nodes: calmNodes, Clients: calmNodes, Operations: commands,
		Roles: o.Roles, SkipValidation: true, HarmOnly: true, Dropped: o.Dropped}
	return r.By(warmUp{}).Do(nil)
}

// warmUp is a Scheduler that holds the clients back for three seconds of virtual time, by when all
// nodes have joined. It then leaves the run to the simulator.
type warmUp struct{}

func (warmUp) Next(v sim.View) (sim.Act, bool) {
	for rank := range min(v.Len(), 256) { // an act selects one of the first 256 pending events
		if p := v.Pending(rank); p.Kind != sim.ClientTurn && p.Due < 3*time.Second {
			return sim.Act{Kind: sim.Step, Which: uint8(rank)}, true
		}
	}
	return sim.Act{}, false
}

// totalLatency adds up the times from each call to its response.
func totalLatency(h *linear.History) (total time.Duration) {
	for call, response := range runs.CompletedCalls(h) {
		total += response.Time - call.Time
	}
	return total
}

func (c cost) String() string {
	return fmt.Sprintf("%.1f messages, %.1f synced writes, %.1f ms", c.messages, c.syncs, c.latency.Seconds()*1000)
}

// beside describes the cost and that of another protocol in one line.
func (c cost) beside(unchanged cost) string {
	return fmt.Sprintf("%v among %d calm nodes; unchanged: %v", c, calmNodes, unchanged)
}
