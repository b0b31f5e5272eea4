package fullsim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/machinecheck"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// Check runs a state machine in simulated clusters, once for each seed from 0 to seeds-1, and
// returns the first violation, shrunk. The workload needs NewMachine and Next; if the machine is a
// paxos.Reader, Read is its query. New tests should use [multipaxos/fuzz/servicetest], which finds more.
//
// The rules of a state machine are checked first, without a cluster. That waits for up to a second,
// to see whether the machine reads the clock.
//
// The machine runs on the production path, with whichever of Fork, Stream, View and Versions it
// has. Each run restarts nodes, replaces a data directory, upgrades to the machine's highest
// version, takes backups and restores one, besides the faults that the seed draws. Replicas must
// return the same outputs and have the same Snapshot after the same commands, however they got
// their state. A call that blocks is reported after 30 seconds.
//
// The simulator also holds the server to bounds on its time, memory and files. If only one of
// those is broken, the error says that the machine is not at fault.
//
// If a run has failed, the error wraps a [Violation]. To repeat the run, pass its Options to [Run].
func Check(w workload.Workload, seeds int) error {
	if w.NewMachine == nil || w.Next == nil || seeds < 1 {
		return errors.New("fullsim: Check needs a workload with NewMachine and Next, and at least one seed")
	}

	rules := machinecheck.Checker{New: w.NewMachine, Invariant: w.Invariant, Reused: w.SharedState}
	broken := checkRules(&w, rules, seeds)
	if errors.Is(broken, machinecheck.ErrBlocked) {
		return broken
	}

	var serverFailure error
	for seed := range uint64(seeds) {
		var executed executions
		err := machinecheck.Watch(func(p *machinecheck.Progress) error {
			_, err := run(plan.DrawFor(&w, sim.Seeded(seed), seed), func(w *env.World) { executed.follow(w, p) })
			return err
		})
		v, isViolation := errors.AsType[*Violation](err)
		switch {
		case isViolation && slices.Contains(serverBounds, v.Property):
			serverFailure = cmp.Or(serverFailure, fmt.Errorf("seed %d: no fault was found in the state machine, "+
				"but the server has exceeded one of its own bounds: %w", seed, v))
		case isViolation:
			if broken == nil {
				broken = executed.check(rules.Check)
			}
			if broken != nil {
				return brokenRule{broken, v}
			}
			return fmt.Errorf("seed %d: %w", seed, Shrink(context.Background(), v, shrinkRuns))
		case err != nil:
			return cmp.Or(broken, fmt.Errorf("seed %d: %w", seed, err))
		}
	}
	return cmp.Or(broken, serverFailure)
}

const shrinkRuns = 12

// A brokenRule reads as the cause alone, and wraps the run that has failed because of it.
type brokenRule struct {
	error
	effect *Violation
}

func (b brokenRule) Unwrap() error { return b.effect }

// serverBounds are the properties that limit the server's resources and delays.
var serverBounds = []string{"Bounded", "CatchUp", "Files", "Frames", "Memory", "Progress", "Quiescence", "Quiet"}

// checkRules checks the rules on one sequence of operations for each seed.
func checkRules(w *workload.Workload, rules machinecheck.Checker, seeds int) error {
	const length, clients = 250, 10
	for seed := range uint64(seeds) {
		c := sim.Seeded(seed)
		steps, err := rules.Draw(length, func(paxos.Machine) machinecheck.Step {
			if c.Choose(4) == 0 {
				if query := plan.DrawQuery(w, c); query != "" {
					return machinecheck.Step{Kind: machinecheck.Read, Input: query}
				}
			}
			step := machinecheck.Step{Kind: machinecheck.Apply, Input: w.Next(c, c.Choose(clients))}
			if w.ReadOnly != nil && w.ReadOnly(step.Input) {
				step.Kind = machinecheck.Read
			}
			return step
		})
		if rules.WaitForClock = seed == 0; err == nil {
			err = rules.Check(steps)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
