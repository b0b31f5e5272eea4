package runs

import (
	"fmt"
	"time"

	"multipaxos/impl/sim"
)

// A Simulation describes a run whose operations, delays and faults are drawn from a seed. The same
// simulation always gives the same run. Machine, Nodes, Clients and Operations are required.
type Simulation struct {
	sim.Shape
	Checks

	Machine string     // the state machine: "bank", "kv", or a name given to Register
	Reads   bool       // serve read-only operations by quorum reads, bypassing the log
	Faults  sim.Faults // the classes of faults to inject; the zero value means none
	Swarm   bool       // derive the faults from the seed, ignoring Faults
	Seed    uint64     // determines the operations, the delays and the faults

	// RepeatCommand, if set, is what Command returns. Set it if 'check run' cannot repeat the run.
	// That command has no flags for Checks, nor for Joiners, Learners, Alpha, CheckpointBytes,
	// CatchupWindow and Roles.
	RepeatCommand string

	// WorstCase lets calls take as long as the protocol's timers allow. By default the limits are
	// tighter: twice what random runs have shown. Tight limits find more bugs that slow the cluster
	// down, but a rare run of the correct protocol exceeds them. So set WorstCase in a search for
	// anything else.
	WorstCase bool

	// SearchTimeout limits Porcupine's search: see linear.Options.Timeout.
	SearchTimeout time.Duration
}

// Command returns the command line that runs the simulation again.
func (s Simulation) Command() string {
	if s.RepeatCommand != "" {
		return s.RepeatCommand
	}

	faults := s.Faults.String()
	if s.Swarm {
		faults = "swarm"
	}
	command := fmt.Sprintf("go run ./checker/cmd/check run --machine %s --nodes %d --clients %d --ops %d --faults %s",
		s.Machine, s.Nodes, s.Clients, s.Operations, faults)
	if s.Checkpoint+s.Window > 0 {
		command += fmt.Sprintf(" --checkpoint %d --window %d", s.Checkpoint, s.Window)
	}
	if s.Sessions > 0 {
		command += fmt.Sprintf(" --sessions %d", s.Sessions)
	}
	if s.Reads {
		command += " --reads"
	}
	return command + fmt.Sprintf(" --seed %d", s.Seed)
}

// scheduleCommand repeats the run of a Schedule, which lists its scheduling choices, or acts,
// instead of drawing them from a seed.
const scheduleCommand = "go run ./checker/cmd/check dev schedule FILE"

// recordedCommand returns the command for the headers of the trace and the history. A replay
// compares those headers with a saved run's byte for byte, so the text for schedules cannot change.
func (s Simulation) recordedCommand() string {
	if s.RepeatCommand == scheduleCommand {
		return "go run ./checker/cmd/check schedule FILE"
	}
	return s.Command()
}

// Cluster returns a schedule without acts that has the simulation's nodes, clients and
// configuration. A schedule has no Faults, so it gets the settings that two classes of faults
// imply: Members, in which nodes leave and join, and Learners.
func (s Simulation) Cluster() Schedule {
	alpha, joiners := (&sim.Options{Shape: s.Shape, Faults: s.Faults}).Membership()
	shape := s.Shape
	shape.Alpha, shape.Joiners, shape.Learners = int(alpha), joiners, s.Learners || s.Faults.Learners
	return Schedule{
		Shape: shape, Machine: s.Machine, Reads: s.Reads,
		SkipValidation: s.SkipValidation, ExtraCheck: s.ExtraCheck,
	}
}
