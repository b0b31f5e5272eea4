package runs

import (
	"fmt"
	"time"

	"multipaxos/checker/predicate"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/internal/system/stall"
)

// A Simulation has the options of a run: a cluster, its clients, its faults, and the checks to
// apply. The same options always give the same run. Machine, Nodes, Clients and Operations are
// required.
type Simulation struct {
	Machine    string     // the state machine: "bank", "kv", or a name given to Register
	Nodes      int        // the size of the cluster
	Clients    int        // the number of concurrent clients
	Operations int        // the number of calls that the clients make in all
	Faults     sim.Faults // the classes of faults to inject; the zero value means none
	Swarm      bool       // derive the faults from the seed, ignoring Faults
	Checkpoint int        // paxos.Config.CheckpointEvery; 0: the default
	Window     int        // paxos.Config.Window; 0: the default
	Sessions   int        // paxos.Config.Sessions; 0: the default
	Reads      bool       // serve read-only operations by quorum reads, bypassing the log
	Seed       uint64     // determines the operations, the delays and the faults

	// Roles replaces roles of the protocol, for example by one with a bug. The zero value means the
	// real roles.
	Roles paxos.Constructors

	// RepeatCommand, if set, is what Command returns. Set it if 'check run' cannot repeat the run.
	RepeatCommand string

	// SkipLinearizability leaves the clients' history unchecked, both for linearizability and for
	// the workload's invariant. Outcome.Report is then nil.
	SkipLinearizability bool

	// SkipExplanation is for runs that nobody reads. The history gets its verdict, but may lack a
	// counterexample, for which the search can take a thousand times as long as the run.
	SkipExplanation bool

	// SkipValidation turns off trace validation, which compares each step with the specification.
	// The simulator's own invariants are always checked.
	SkipValidation bool

	// WorstCase lets calls take as long as the protocol's timers allow. By default the limits are
	// tighter: twice what random runs have shown. Those find more bugs of progress, but a rare run of
	// the correct protocol exceeds them. So set WorstCase in a search for anything else.
	WorstCase bool

	// Watchdog limits the CPU time of one step, so that an endless loop ends the run with a
	// *Stalled. The zero value has the default limit.
	Watchdog stall.Watch

	// ExtraCheck, unless it is nil, adds a check to trace validation, such as a user's property.
	ExtraCheck predicate.NewWatcher

	// StopAfterEvent, unless it is 0, ends the run after this event of its trace. A run that is
	// neither traced nor validated does not number its events, and ignores it.
	StopAfterEvent uint64

	// SearchTimeout limits Porcupine's search: see linear.Options.Timeout.
	SearchTimeout time.Duration

	// A Schedule passes on its options of the same names in these fields.
	keepGoing, learners bool
	alpha, joiners      int
	checkpointBytes     int
	catchupWindow       int
	harmOnly            bool
	dropped             []string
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

// scheduleCommand repeats the run of a schedule.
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
// configuration.
func (s Simulation) Cluster() Schedule {
	options := sim.Options{
		Nodes: s.Nodes, Joiners: s.joiners, Faults: s.Faults,
		Window: paxos.Slot(s.Window), Alpha: paxos.Slot(s.alpha),
	}
	alpha, joiners := options.Membership()
	return Schedule{
		Machine: s.Machine, Clients: s.Clients, Operations: s.Operations, Reads: s.Reads,
		Nodes: s.Nodes, Joiners: joiners, Learners: s.learners || s.Faults.Learners, Roles: s.Roles,
		Checkpoint: s.Checkpoint, Window: s.Window, Alpha: int(alpha), Sessions: s.Sessions,
		CheckpointBytes: s.checkpointBytes, CatchupWindow: s.catchupWindow,
		SkipValidation: s.SkipValidation, ExtraCheck: s.ExtraCheck,
	}
}
