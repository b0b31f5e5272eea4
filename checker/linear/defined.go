package linear

import (
	"fmt"
	"hash/fnv"
	"sync/atomic"

	"multipaxos/checker/linear/internal/semantics"
)

// This file turns an application's state machine, which [Define] has registered, into a state that
// the searches can copy and compare. It may assume only the rules of a state machine: Apply need
// not know the queries, Read need not know the commands, and either may panic. A query is an
// operation that a cluster answers with Read, without a slot in the log.

// A reader is a state machine that answers queries.
type reader interface{ Read(query string) string }

// panicked is the response to an operation on which a machine panics. It equals paxos.MachineFailed.
const panicked = "error the state machine panicked"

// definedState wraps a machine of Define, and copies it through snapshots.
type definedState struct {
	machine Machine
	create  func() Machine
	version uint64 // the version of the machine's rules, for its method Begin; 0 if unknown

	// snapshot caches the machine's snapshot, because a search hashes, compares and copies each
	// state many times. It is atomic, because the searches of several keys share a state.
	snapshot atomic.Pointer[string]
}

// unwrap returns the machine inside a wrapper, or m if it is no wrapper.
func unwrap(m Machine) Machine {
	if wrapper, ok := m.(interface{ UnwrapMachine() Machine }); ok {
		return wrapper.UnwrapMachine()
	}
	return m
}

// restoreDefined creates a machine, and restores the snapshot into it.
func restoreDefined(create func() Machine, version uint64, snapshot string) (*definedState, error) {
	s := &definedState{machine: unwrap(create()), create: create, version: version}
	if versioned, ok := s.machine.(interface{ Begin(uint64) }); ok && version != 0 {
		versioned.Begin(version)
	}
	return s, s.machine.Restore(snapshot)
}

func (s *definedState) Apply(input string) string {
	s.snapshot.Store(nil)
	return outputOf(s.machine.Apply, input)
}

// outputOf calls Apply or Read, and turns a panic into the response that a cluster gives.
func outputOf(method func(string) string, input string) (output string) {
	defer func() {
		if recover() != nil {
			output = panicked
		}
	}()
	return method(input)
}

func (s *definedState) Snapshot() string {
	if cached := s.snapshot.Load(); cached != nil {
		return *cached
	}
	snapshot := s.machine.Snapshot()
	s.snapshot.Store(&snapshot)
	return snapshot
}

func (s *definedState) Clone() semantics.State {
	c, err := restoreDefined(s.create, s.version, s.Snapshot())
	if err != nil {
		panic(fmt.Sprintf("linear: machine cannot restore its own snapshot: %v", err))
	}
	return c
}

func (s *definedState) Equal(other semantics.State) bool { return s.Snapshot() == other.Snapshot() }
func (s *definedState) Only(string) semantics.State      { return s.Clone() } // Each key's search needs its own copy.

func (s *definedState) Hash() uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(s.Snapshot()))
	return h.Sum64()
}

// Query answers a read-only operation with Read. A history without slots does not say which method
// the client has called, so the recorded response is also valid if Apply gives it.
func (s *definedState) Query(input, recorded string) string {
	r, hasRead := s.machine.(reader)
	if !hasRead {
		return s.Apply(input)
	}
	output := outputOf(r.Read, input)
	if output != recorded && s.Clone().Apply(input) == recorded {
		return recorded
	}
	return output
}

// respond executes an operation as a cluster does: with Read if it bypassed the log, and otherwise
// with Apply. readOnly is the result of o.readOnly.
func respond(s semantics.State, o *Operation, readOnly bool) string {
	r, _ := s.(reader)
	if wrapper, isDefined := s.(*definedState); isDefined {
		r, _ = wrapper.machine.(reader)
	}
	if r != nil && o.Before != 0 {
		return outputOf(r.Read, o.Input)
	}
	return semantics.Respond(s, o.Input, o.Output, readOnly)
}

// readOnly reports whether the operation leaves the state as it is.
func (o *Operation) readOnly(machine string) bool {
	switch known := machineNamed(machine); {
	case o.Before != 0: // It bypassed the log.
		return true
	case known.HasOwnQueries && (o.Slot != 0 || o.Pending()):
		return false // It is, or may be, in the log. There Apply executes it like any command.
	default:
		return known.ReadOnly != nil && known.ReadOnly(o.Input)
	}
}
