package linear

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/semantics"
)

// The header of a history names its state machine, and the checkers need a sequential model of that
// machine. This file has the models by name: those of this project's bank and key-value store,
// those of other systems, and those that users add with [Define].

// A Machine is a sequential model: it executes operations one at a time, as a correct system would.
// A replicated state machine may be its own model, but then its own mistakes count as right. If it
// has a method Read(query string) string, that answers the operations that bypassed the log. In a
// history without slots, either Read or Apply may answer an operation that is ReadOnly.
//
// These optional methods make searches faster:
//
//	ReadOnly(input string) bool   the operation never changes the state
//	Key(input string) string      operations with different keys are independent
type Machine interface {
	// Apply executes an operation deterministically, and returns its response.
	Apply(input string) (output string)
	// Snapshot returns the state: equal states have equal snapshots.
	Snapshot() string
	// Restore replaces the state by a snapshot's.
	Restore(snapshot string) error
}

// Define registers a machine under the name that histories use. Registering the same type again is
// allowed; it panics if the name belongs to another type.
func Define(name string, machine func() Machine) {
	defined.Lock()
	defer defined.Unlock()
	goType := reflect.TypeOf(machine())
	if known, taken := machines[name]; taken && known.goType != goType {
		panic(fmt.Sprintf("linear: machine %q is already defined", name))
	}
	_, hasKeys := machine().(interface{ Key(string) string })
	_, hasRead := unwrap(machine()).(reader)
	known := knownMachine{
		goType: goType, create: machine, hasRead: hasRead, HasOwnQueries: hasRead,
		Restore: func(snapshot string) (semantics.State, error) {
			return restoreDefined(machine, 0, snapshot)
		},
		ReadOnly: func(input string) bool {
			m, ok := machine().(interface{ ReadOnly(string) bool })
			return ok && m.ReadOnly(input)
		},
	}
	if hasKeys {
		known.Keys = func(input string) []string {
			return []string{machine().(interface{ Key(string) string }).Key(input)}
		}
	}
	machines[name] = known
}

var defined sync.RWMutex // guards machines

// A knownMachine is the model that the header of a history names.
type knownMachine struct {
	semantics.Model
	hasRead bool           // it answers the operations that bypassed the log with a method Read
	goType  reflect.Type   // the type of a machine that Define has registered, or else nil
	create  func() Machine // likewise, its constructor
}

// machines has the models by name.
var machines = predefinedMachines()

func predefinedMachines() map[string]knownMachine {
	all := map[string]knownMachine{
		// A bank is indivisible, because a later transfer may depend on any balance.
		"bank": {Restore: restoreBank, ReadOnly: bankReadOnly, Keys: bankKeys, SpansKeys: true, IsIndivisible: true,
			hasRead: true},
		"kv": {Restore: restoreKV, ReadOnly: kvReadOnly, Keys: kvKeys, ValueAccesses: kvValueAccesses, hasRead: true},
	}
	for name, model := range datatypes.Models() {
		all[name] = knownMachine{Model: model}
	}
	return all
}

// machineNamed returns the zero value for an unknown name.
func machineNamed(machine string) knownMachine {
	defined.RLock()
	defer defined.RUnlock()
	return machines[machine]
}

// ErrUnknownMachine means that the state machine of a history has no sequential model.
var ErrUnknownMachine = errors.New("unknown machine")

// newState returns the state that a snapshot of the named machine describes.
func newState(machine, snapshot string) (semantics.State, error) {
	if known := machineNamed(machine); known.Restore != nil {
		return known.Restore(snapshot)
	}
	defined.RLock()
	defer defined.RUnlock()
	return nil, fmt.Errorf("%w %.60q: must be one of %s", ErrUnknownMachine, machine,
		strings.Join(slices.Sorted(maps.Keys(machines)), ", "))
}

func readOnly(machine, input string) bool {
	known := machineNamed(machine)
	return known.ReadOnly != nil && known.ReadOnly(input) // A history with its own Search has no model.
}

// partitionKey returns the independent part of the state that an operation uses. A bank has one
// part, since transfers connect accounts. Invalid operations of a store have a part of their own.
func partitionKey(machine, input string) string {
	if known := machineNamed(machine); known.Keys != nil && !known.SpansKeys {
		return known.Keys(input)[0]
	}
	return ""
}

// restore returns the state before the first operation. The header may name the version of the
// machine's rules, which only a machine of Define takes.
func (h *History) restore() (semantics.State, error) {
	text, create := h.Run["machine_version"], machineNamed(h.Machine).create
	if text == "" || create == nil {
		return newState(h.Machine, h.Initial)
	}
	version, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return nil, fmt.Errorf("machine_version %.40q is not a number", text)
	}
	return restoreDefined(create, version, h.Initial)
}

// initial is restore for a history that Validate accepted.
func (h *History) initial() semantics.State {
	s, err := h.restore()
	if err != nil {
		panic(fmt.Sprintf("%s: Validate was not called: %v", h.Where(-1), err))
	}
	return s
}
