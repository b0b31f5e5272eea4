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
func (s Run) Validate() error {
	for _, f := range append(s.fields(), s.optionalFields()...) {
		if *f.value < f.least || *f.value > f.most {
			return fmt.Errorf("%s must be between %d and %d, not %d", f.name, f.least, f.most, *f.value)
		}
	}
	if s.Seed > maxSeed {
		return fmt.Errorf("seed %d exceeds %d", s.Seed, maxSeed)
	}
	if s.Faults != (sim.Faults{}) || s.Swarm || s.Choices != nil {
		return errors.New("a run from acts has no random faults or choices; set its Source")
	}
	if err := workload.Known(s.Machine); err != nil {
		return err
	}
	if err := s.validateCalls(); err != nil {
		return err
	}
	if err := ValidateDropped(s.Dropped); err != nil {
		return err
	}
	if len(s.Acts) > MaxActs {
		return fmt.Errorf("%d acts exceed the limit of %d", len(s.Acts), MaxActs)
	}
	for k, a := range s.Acts {
		if a.Kind >= sim.Kinds {
			return fmt.Errorf("act %d has the unknown kind %v", k+1, a.Kind)
		}
	}
	if s.Probe != nil {
		return s.Probe.Validate(s.Nodes)
	}
	return nil
}

func (s Run) validateCalls() error {
	if s.Calls != nil && s.Machine != "bank" {
		return fmt.Errorf("calls are bank operations, but the machine is %s", s.Machine)
	}
	if len(s.Calls) > MaxClients {
		return fmt.Errorf("calls are listed for %d clients; the limit is %d", len(s.Calls), MaxClients)
	}
	for _, call := range slices.Concat(s.Calls...) {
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
func (s *Run) fields() []field {
	return []field{
		{"nodes", &s.Nodes, 1, MaxNodes}, {"clients", &s.Clients, 1, MaxClients},
		{"operations", &s.Operations, 1, MaxOperations},
		{"checkpoint", &s.Checkpoint, 0, maxSlots}, {"window", &s.Window, 0, maxSlots},
	}
}

// optionalFields lists the numbers that the text omits if they are zero.
func (s *Run) optionalFields() []field {
	return []field{
		{"alpha", &s.Alpha, 0, maxSlots}, {"joiners", &s.Joiners, 0, s.Nodes - 1},
		{"sessions", &s.Sessions, 0, maxSessions},
		{"checkpoint-bytes", &s.CheckpointBytes, 0, maxBytes}, {"catchup", &s.CatchupWindow, 0, maxBytes},
	}
}
