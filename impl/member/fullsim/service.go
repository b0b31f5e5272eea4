package fullsim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/machinecheck"
	"multipaxos/impl/member/fullsim/tally"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// This file runs the servers for package servicetest.

// A ServerRun is the result of OnServers for a machine that keeps the rules.
type ServerRun struct {
	Finished  bool       // the run has reached its end
	Failure   error      // a wrong result of the servers, shrunk; their speed is not judged
	Responses *tally.Run // what the clients saw
}

// OnServers runs the commands and queries of some steps on simulated servers, under the faults of a
// seed. The error is that of c.Check, for the order in which they were executed.
func OnServers(c machinecheck.Checker, steps []machinecheck.Step, seed uint64) (ServerRun, error) {
	w := replaying(steps)
	w.NewMachine = c.New

	var s simulation
	var executed executions
	err := machinecheck.Watch(func(p *machinecheck.Progress) error {
		s = runForResults(plan.DrawFor(w, sim.Seeded(seed), seed), func(w *env.World) { executed.follow(w, p) })
		return nil
	})
	if err == nil {
		if s.Violation == nil {
			// The run itself has compared the replicas, but only the user knows what is right.
			err = executed.check(c.CheckResults)
		} else {
			err = executed.check(c.Check)
		}
	}
	if err != nil {
		return ServerRun{}, err
	}
	if s.Violation == nil {
		return ServerRun{Finished: s.Finished, Responses: s.Stats.Responses}, nil
	}
	if s.Violation.Property == "Machine" { // as by rare randomness
		return ServerRun{}, fmt.Errorf("two replicas differ, although that did not recur without a "+
			"cluster: %s", s.Violation.Detail)
	}

	shrunk := Shrink(context.Background(), s.Violation, shrinkRuns)
	if small := runForResults(shrunk.Options, func(*env.World) {}); small.Violation != nil {
		s = small
	}
	return ServerRun{Failure: s.Violation, Responses: s.Stats.Responses}, nil
}

// replaying returns a workload whose clients take the commands among some steps in turn, over and
// over, and ask the queries that lie near.
func replaying(steps []machinecheck.Step) *workload.Workload {
	var run sim.Chooser // each run has its own, and begins at the first step
	var next int
	find := func(c sim.Chooser, kind machinecheck.Kind, skip int) (input string, after int) {
		if c != run {
			run, next = c, 0
		}
		for i := next + skip; i < next+skip+len(steps); i++ {
			if s := steps[i%len(steps)]; s.Kind == kind {
				return s.Input, i + 1
			}
		}
		return "", next
	}

	const near = 10 // steps
	return &workload.Workload{
		Next: func(c sim.Chooser, _ int) (command string) {
			command, next = find(c, machinecheck.Apply, 0)
			return command
		},
		Query: func(c sim.Chooser) string {
			query, _ := find(c, machinecheck.Read, c.Choose(near))
			return query
		},
	}
}

// resultProperties are those whose violation is a wrong result, lost data or a crash. The others
// depend on the sizes of commands and states, or mean nothing to a state machine's author.
var resultProperties = []string{"Backups", "Chosen", "Contract", "DiskFirst", "Durability", "Ended", "ExactlyOnce",
	"Linearizable", "Machine", "NoEffect", "Panic", "SameState", "Salvage", "Sessions", "UniqueIDs", "Versions"}

// runForResults runs until one of the resultProperties is broken, or the run ends or stalls.
func runForResults(o Options, subscribe func(*env.World)) simulation {
	const limit = 10 * time.Minute // of virtual time; a run takes seconds
	world := env.New(plan.WithDefaults(o))
	subscribe(world)
	stalled := false
	world.On.Livelock.Do(func(string) { stalled = true })

	s := start(world)
	s.Go(s.Finish)
	excuse := func() {
		if v := s.Violation; v != nil && !slices.Contains(resultProperties, v.Property) {
			s.Violation = nil
		}
	}
	for excuse(); s.Now < limit && !stalled && !s.Finished && !s.Final(s.Now); excuse() {
		s.Step()
	}
	s.End()
	excuse()
	return s
}
