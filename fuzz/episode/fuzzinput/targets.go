package fuzzinput

import (
	"fmt"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// This file decodes the inputs of the other targets that run schedules. Each such input is a list
// of acts, in the target's palette; see runs.Palettes.

// FuzzFive and FuzzThirty limit their acts to about the steps that their operations take. Later
// acts would only delay the end of an idle cluster.
const FiveActs, ThirtyActs = 60, 200

// Shifts is the number of runs for one input of FuzzFive or FuzzThirty. It spreads the fuzzer's
// overhead per execution.
const Shifts = 8

// DecodeFor returns the runs of an input of a target, in order. The target must be in
// runs.Palettes.
func DecodeFor(target string, input []byte) ([]runs.Run, error) {
	palette, ok := runs.Palettes[target]
	if !ok {
		return nil, fmt.Errorf("the target %s runs no schedule", target)
	}
	switch target {
	case "FuzzSchedule":
		return Decode(input)
	case "FuzzKV":
		return withReturns(decodeActs(palette, "kv", input)), nil
	case "FuzzRestart":
		return frequentCheckpoints(palette.Schedule(input), 4), nil
	case "FuzzJoin":
		return frequentCheckpoints(palette.Schedule(input), 3), nil
	case "FuzzFive":
		return shortRuns(palette.Schedule(input), 5, FiveActs), nil
	case "FuzzThirty":
		return shortRuns(palette.Schedule(input), 30, ThirtyActs), nil
	}
	return []runs.Run{palette.Schedule(input)}, nil
}

// frequentCheckpoints keeps fewer than n slots between checkpoints, and in the log.
func frequentCheckpoints(r runs.Run, n int) []runs.Run {
	r.Checkpoint = max(1, r.Checkpoint%n)
	r.Window = max(1, r.Window%n)
	return []runs.Run{r}
}

// shortRuns limits a run to three nodes and the given numbers of operations and acts. Copies
// follow, with the acts shifted by one, two and so on, and other operations. Each byte of the input
// still decides one act of each run.
func shortRuns(r runs.Run, operations, acts int) (list []runs.Run) {
	r.Nodes = 3
	r.Operations = operations
	r.Acts = r.Acts[:min(len(r.Acts), acts)]
	for range Shifts {
		list = append(list, r)
		r.Acts = append([]sim.Act{{}}, r.Acts...)
		r.Seed = runs.ShortSeed(r.Seed + 1)
	}
	return list
}
