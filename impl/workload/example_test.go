package workload_test

import (
	"fmt"

	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// A workload provides the state machine and the operations of a simulated run.
func Example() {
	w, err := workload.New("bank")
	if err != nil {
		fmt.Println(err)
		return
	}
	result, err := sim.Run(sim.Options{
		Nodes: 3, Clients: 5, Operations: 100, Faults: sim.AllFaults(),
		NewMachine: w.NewMachine,
		Next:       w.Next,
		Reads:      w.ReadOnly, // serve balances by quorum reads
	}, sim.Seeded(1))
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("passed:", result.Violation == nil)
	fmt.Println("served quorum reads:", result.Reads > 0)
	// Output:
	// passed: true
	// served quorum reads: true
}
