package runs

import (
	"errors"
	"fmt"
	"slices"

	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// A run from acts is stored as text, and mutated as bytes. This file has the limits that make both
// possible. A random run and a [Run.Trial] need not keep them.

// The limits of a run from acts.
const (
	MaxNodes      = 7
	MaxClients    = 8
	MaxOperations = 256

	maxSlots    = 15 // of Checkpoint, Window and Alpha
	maxSessions = 15
	maxSeed     = 1<<16 - 1
	maxBytes    = 1<<16 - 1 // of CheckpointBytes and CatchupWindow

	// MaxActs ends the faults of a longer input, so another value would change the runs of stored
	// inputs. The slowest known list, with this many duplications on seven nodes, takes a second or
	// two of the 60 s that Go's fuzzer allows.
	MaxActs = 1 << 13
)

// ShortSeed reduces a number to the 16 bits that the Seed of a run from acts may have.
func ShortSeed[N uint32 | uint64](n N) uint64 { return uint64(n) & maxSeed }

// Validate returns an error if a run from acts exceeds a limit or names something unknown.
func (r Run) Validate() error {
	for _, f := range append(r.fields(), r.optionalFields()...) {
		if *f.value < f.least || *f.value > f.most {
			return fmt.Errorf("%s must be between %d and %d, not %d", f.name, f.least, f.most, *f.value)
		}
	}
	if r.Seed > maxSeed {
		return fmt.Errorf("seed %d exceeds %d", r.Seed, maxSeed)
	}
	if r.Faults != (sim.Faults{}) || r.Swarm || r.Choices != nil {
		return errors.New("a run from acts has no random faults or choices; set its Source")
	}
	if err := workload.Known(r.Machine); err != nil {
		return err
	}
	if err := r.validateCalls(); err != nil {
		return err
	}
	if err := ValidateDropped(r.Dropped); err != nil {
		return err
	}
	if len(r.Acts) > MaxActs {
		return fmt.Errorf("%d acts exceed the limit of %d", len(r.Acts), MaxActs)
	}
	for k, a := range r.Acts {
		if a.Kind >= sim.Kinds {
			return fmt.Errorf("act %d has the unknown kind %v", k+1, a.Kind)
		}
	}
	if r.Probe != nil {
		return r.Probe.Validate(r.Nodes)
	}
	return nil
}

func (r Run) validateCalls() error {
	if r.Calls != nil && r.Machine != "bank" {
		return fmt.Errorf("calls are bank operations, but the machine is %s", r.Machine)
	}
	if len(r.Calls) > MaxClients {
		return fmt.Errorf("calls are listed for %d clients; the limit is %d", len(r.Calls), MaxClients)
	}
	for _, call := range slices.Concat(r.Calls...) {
		if !slices.Contains(allCalls, call) {
			return fmt.Errorf("unknown call %.40q; use one of %v", call, allCalls)
		}
	}
	return nil
}

// A field is a number of a schedule, with its name in the text form and its range.
type field struct {
	name        string
	value       *int
	least, most int
}

// fields lists the numbers that the text form always has, in its order.
func (r *Run) fields() []field {
	return []field{
		{"nodes", &r.Nodes, 1, MaxNodes}, {"clients", &r.Clients, 1, MaxClients},
		{"operations", &r.Operations, 1, MaxOperations},
		{"checkpoint", &r.Checkpoint, 0, maxSlots}, {"window", &r.Window, 0, maxSlots},
	}
}

// optionalFields lists the numbers that the text omits if they are zero.
func (r *Run) optionalFields() []field {
	return []field{
		{"alpha", &r.Alpha, 0, maxSlots}, {"joiners", &r.Joiners, 0, r.Nodes - 1},
		{"sessions", &r.Sessions, 0, maxSessions},
		{"checkpoint-bytes", &r.CheckpointBytes, 0, maxBytes}, {"catchup", &r.CatchupWindow, 0, maxBytes},
	}
}
