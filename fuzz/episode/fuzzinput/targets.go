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

// Cases returns what a target runs for an input, in order. The target must be in runs.Palettes.
func Cases(target string, input []byte) ([]Case, error) {
	if target == "FuzzSchedule" {
		c := Decode(input)
		return []Case{c}, c.Err
	}
	palette, ok := runs.Palettes[target]
	if !ok {
		return nil, fmt.Errorf("the target %s runs no schedule", target)
	}

	s := palette.Schedule(input)
	switch target {
	case "FuzzKV":
		s.Machine = "kv"
		return []Case{{Kind: listOfActs, Acts: &s, triesReturns: true}}, nil
	case "FuzzRestart":
		return frequentCheckpoints(s, 4), nil
	case "FuzzJoin":
		return frequentCheckpoints(s, 3), nil
	case "FuzzFive":
		return shortRuns(s, 5, FiveActs), nil
	case "FuzzThirty":
		return shortRuns(s, 30, ThirtyActs), nil
	}
	return []Case{{Kind: listOfActs, Acts: &s}}, nil
}

// frequentCheckpoints keeps fewer than n slots between checkpoints, and in the log.
func frequentCheckpoints(s runs.Schedule, n int) []Case {
	s.Checkpoint, s.Window = max(1, s.Checkpoint%n), max(1, s.Window%n)
	return []Case{{Kind: listOfActs, Acts: &s}}
}

// shortRuns limits a schedule to three nodes and the given numbers of operations and acts. Copies
// follow, with the acts shifted by one, two and so on, and other operations. Each byte of the input
// still decides one act of each run.
func shortRuns(s runs.Schedule, operations, acts int) (cases []Case) {
	s.Nodes, s.Operations, s.Acts = 3, operations, s.Acts[:min(len(s.Acts), acts)]
	for shift := range Shifts {
		cases = append(cases, Case{Kind: fmt.Sprintf("%s, in run %d of %d", listOfActs, 1+shift, Shifts), Acts: new(s)})
		s.Acts, s.Seed = append([]sim.Act{{}}, s.Acts...), s.Seed+1
	}
	return cases
}
