package fullsim

import (
	"errors"
	"fmt"

	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
	"multipaxos/internal/fullsim/plan"
)

// Check runs a state machine in simulated clusters, once for each seed from 0 to seeds-1, and
// returns the first violation, shrunk. The workload needs NewMachine and Next; if the machine is a
// paxos.Reader, Read is its query.
//
// The machine runs on the production path, with whichever of Fork, Stream, View and
// Versions it has. Each
// run restarts nodes, replaces a data directory, upgrades to the machine's highest version, takes
// backups and restores one, besides the faults that the seed draws. Replicas must return the same
// outputs and have the same Snapshot after the same commands, however they got their state.
//
// To repeat a failure, pass the Options of the [Violation] to [Run].
func Check(w workload.Workload, seeds int) error {
	if w.NewMachine == nil || w.Next == nil || seeds < 1 {
		return errors.New("whole: Check needs a workload with NewMachine and Next, and at least one seed")
	}
	for seed := range uint64(seeds) {
		_, err := Run(plan.DrawFor(&w, sim.Seeded(seed), seed))
		if v := new(Violation); errors.As(err, &v) {
			err = Shrink(v, 12)
		}
		if err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
	}
	return nil
}
