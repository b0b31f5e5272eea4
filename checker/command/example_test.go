package command_test

import (
	"context"
	"fmt"
	"strconv"

	"multipaxos/checker/command"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// tickets is a state machine that hands out consecutive numbers.
type tickets struct{ taken int }

func (t *tickets) Apply(operation string) string {
	if operation == "take" {
		t.taken++
	}
	return strconv.Itoa(t.taken)
}

func (t *tickets) Snapshot() string { return strconv.Itoa(t.taken) }

func (t *tickets) Restore(snapshot string) (err error) {
	t.taken, err = strconv.Atoi(snapshot)
	return err
}

// This program is the check command with one more state machine.
func Example() {
	runs.Register("tickets", func() workload.Workload {
		return workload.Workload{
			NewMachine: func() paxos.Machine { return new(tickets) },
			Next:       func(c sim.Chooser, _ int) string { return []string{"take", "count"}[c.Choose(2)] },
			Read:       "count",
		}
	})

	// A main function would call command.Main instead, which takes the arguments from os.Args.
	args := []string{"check", "soak", "--machine", "tickets", "--seeds", "3", "--count"}
	fmt.Println("exit code", command.Run(context.Background(), args))
	// Output:
	// {"runs":3,"failures":{},"first":0,"detail":""}
	// exit code 0
}
