package fullsim

import (
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/paxos"
)

// This file has the names of package plan that are needed outside impl, which cannot import it.

// These types describe a run. `go doc -all ./impl/internal/fullsim/plan` explains their fields and
// values.
type (
	Options      = plan.Options      // the cluster, its clients and its faults
	Load         = plan.Load         // calls that arrive at a given rate
	Fault        = plan.Fault        // a failure, an operator's action or a mistake
	Kind         = plan.Kind         // the kind of a Fault
	Interruption = plan.Interruption // a fault that waits for a combination of stages and queues
	Result       = plan.Result       // the statistics of a run
	Violation    = plan.Violation    // a property that a run has broken
	Enumeration  = plan.Enumeration  // the interruptions that runs offer, in order
)

// Random returns the options that a seed names. Those of every tenth seed are small and traceable.
func Random(seed uint64) Options { return plan.Random(seed) }

// Parse reads options in JSON.
func Parse(text string) (Options, error) { return plan.Parse(text) }

// Machine is the name of the state machine of simulated members, for checks of their journals.
const Machine = env.MachineName

// NewMachine returns the state machine of simulated members.
func NewMachine() paxos.Machine { return env.DetachedMachine() }

// OldCopy is the kind of fault that check soak counts.
const OldCopy = plan.OldCopy

// The tests of package journalmerge inject these kinds of fault, and wait for the stage Learning.
const (
	Kill     = plan.Kill
	Power    = plan.Power
	Cut      = plan.Cut
	Upgrade  = plan.Upgrade
	Restore  = plan.Restore
	Unmount  = plan.Unmount
	Learn    = plan.Learn
	Promote  = plan.Promote
	Flood    = plan.Flood
	Learning = plan.Learning
)
