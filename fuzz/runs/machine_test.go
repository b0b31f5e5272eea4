package runs_test

import (
	"context"
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// tickets is a state machine that hands out numbers.
type tickets struct {
	taken int
	leaks *int // if set, a bug: a counter that all replicas share
}

func (t *tickets) Apply(input string) string {
	if input == "take" {
		t.taken++
		if t.leaks != nil {
			*t.leaks++
			return strconv.Itoa(*t.leaks)
		}
	}
	return strconv.Itoa(t.taken)
}

func (t *tickets) Snapshot() string { return strconv.Itoa(t.taken) }

func (t *tickets) Restore(snapshot string) (err error) {
	t.taken, err = strconv.Atoi(snapshot)
	return err
}

func ticketsOf(leaks *int) func() workload.Workload {
	return func() workload.Workload {
		return workload.Workload{
			NewMachine: func() paxos.Machine { return &tickets{leaks: leaks} },
			Next:       func(c sim.Chooser, _ int) string { return []string{"take", "taken"}[c.Choose(2)] },
			Read:       "taken",
		}
	}
}

// soakMachine runs ten clusters with the given state machine under faults.
func soakMachine(machine string) (runs.SoakResult, error) {
	return runs.Soak(context.Background(), runs.SoakOptions{First: 1, Last: 10, Workers: 1,
		Simulation: func(seed uint64) runs.Run {
			s := runs.SoakSimulation(seed)
			s.Machine = machine
			return s
		}})
}

func ExampleRegister() {
	runs.Register("tickets", ticketsOf(nil))
	result, err := soakMachine("tickets")
	if err != nil {
		panic(err)
	}
	fmt.Println(result.Runs, "runs:", result.Failures)
	// Output: 10 runs: map[]
}

// A state machine whose responses depend on more than its state and input fails the soak.
func TestRegisteredMachineIsChecked(t *testing.T) {
	runs.Register("leaking tickets", ticketsOf(new(int)))
	result, err := soakMachine("leaking tickets")
	require.NoError(t, err)
	require.NotNil(t, result.Failure)
	t.Log(result.Failure.Failure())
}

// readableTickets serves reads, but leaves it to the workload to say which operations those are.
type readableTickets struct{ tickets }

func (t *readableTickets) Read(query string) string { return t.Apply(query) }

func TestWorkloadReadOnlyReachesChecker(t *testing.T) {
	runs.Register("readable tickets", func() workload.Workload {
		w := ticketsOf(nil)()
		w.NewMachine = func() paxos.Machine { return new(readableTickets) }
		w.ReadOnly = func(input string) bool { return input == "taken" }
		return w
	})
	tickets := runs.Run{Source: runs.FromSeed, Machine: "readable tickets", Nodes: 3, Clients: 2, Operations: 20,
		Reads: true}
	o, err := tickets.Do(nil)
	require.NoError(t, err)
	require.Empty(t, o.Failure())
	require.Positive(t, o.Stats.Reads)
}
