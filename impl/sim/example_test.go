package sim_test

import (
	"fmt"
	"strconv"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// counter is a state machine that adds up its inputs.
type counter struct{ total int }

func (c *counter) Apply(input string) string {
	n, _ := strconv.Atoi(input)
	c.total += n
	return c.Snapshot()
}

func (c *counter) Snapshot() string { return strconv.Itoa(c.total) }

func (c *counter) Restore(snapshot string) (err error) {
	c.total, err = strconv.Atoi(snapshot)
	return err
}

// Five nodes replicate a counter while messages are lost, the network is partitioned and nodes
// crash. The seed determines the run.
func Example() {
	options := sim.Options{
		Nodes: 5, Clients: 3, Operations: 500,
		Faults:     sim.Faults{Loss: 0.05, Partition: true, Crash: true, Elsewhere: true},
		NewMachine: func() paxos.Machine { return new(counter) },
		Next:       func(c sim.Chooser, client int) string { return strconv.Itoa(c.Choose(10)) },
	}
	result, err := sim.Run(options, sim.Seeded(1))
	if err != nil {
		fmt.Println(err)
		return
	}
	if result.Violation != nil {
		fmt.Println(result.Violation)
		return
	}
	// After the faults have ended, one more client calls at each node.
	fmt.Println("responses:", result.Answered)
	fmt.Println("had crashes and partitions:", result.Crashes > 0 && result.Partitions > 0)

	again, _ := sim.Run(options, sim.Seeded(1))
	fmt.Println("reproducible:", again.Stats == result.Stats)
	// Output:
	// responses: 505
	// had crashes and partitions: true
	// reproducible: true
}
