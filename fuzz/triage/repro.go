package triage

import (
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// This file makes a failing run repeatable as it was found, without shrinking it. The fuzzer saves
// such a run first, because shrinking takes a while and may be interrupted.

// Unshrunk returns a text from which Replay repeats a run.
func Unshrunk(o *runs.Outcome) (string, error) {
	if o.Schedule != nil {
		return o.Schedule.String(), nil
	}
	r, err := ReproOf(o)
	if err != nil {
		return "", err
	}
	return r.Text()
}

// ReproOf returns the schedule of a run, or else the random choices of its seed. The schedule of a
// run that has passed also makes the calls that the run has skipped before its recovery.
func ReproOf(o *runs.Outcome) (runs.Repro, error) {
	if o.Schedule != nil {
		return runs.Repro{Schedule: o.Schedule}, nil
	}
	s, seeded := o.Simulation, sim.Seeded(o.Seed)
	// Swarm draws the faults from the seed. Fix them, so that the recorded choices are only the
	// run's.
	if s.Swarm {
		s.Faults, s.Swarm = sim.Swarm(seeded), false
	}
	choices := &sim.Recording{Chooser: seeded}
	_, err := s.RunWith(choices, nil, nil)
	return runs.Repro{Simulation: s, Choices: choices.Choices}, err
}
