package linear

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
)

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
	kind := reflect.TypeOf(machine())
	if t, taken := machines[name]; taken && t.kind != kind {
		panic(fmt.Sprintf("linear: machine %q is already defined", name))
	}
	_, hasKeys := machine().(interface{ Key(string) string })
	_, hasRead := unwrap(machine()).(reader)
	t := traits{
		kind: kind, create: machine, hasRead: hasRead,
		restore: func(snapshot string) (state, error) {
			return restoreDefined(machine, 0, snapshot)
		},
		readOnly: func(input string) bool {
			m, ok := machine().(interface{ ReadOnly(string) bool })
			return ok && m.ReadOnly(input)
		},
	}
	if hasKeys {
		t.keys = func(input string) []string { return []string{machine().(interface{ Key(string) string }).Key(input)} }
	}
	machines[name] = t
}

var defined sync.RWMutex // guards machines

// traits describe a machine to the checkers.
type traits struct {
	kind     reflect.Type   // set for a machine of Define
	create   func() Machine // likewise
	hasRead  bool           // it is a reader
	restore  func(snapshot string) (state, error)
	readOnly func(input string) bool
	// keys returns the parts of the state that an operation uses. It is nil if the state is one
	// part.
	keys func(input string) []string
	// tied is set if some operations use several keys, so that no key can be checked on its own.
	tied bool
	// knows reports whether an operation is valid. It is nil if the machine responds to any input.
	knows func(input string) bool
	// hasResults is set if the machine knows the suffixes of results.go.
	hasResults bool
	// valueAccesses returns the values that an operation reads and writes. It may be nil.
	valueAccesses func(input, output string, answered bool) []valueAccess
	// infer proposes an order without a search, if the responses determine one. It may be nil.
	infer func(t *traits, initial state, operations []Operation, b *budget) inference
}

var machines = map[string]traits{
	"bank": {restore: restoreBank, readOnly: bankReadOnly, keys: bankKeys, tied: true, hasRead: true},
	"kv": {restore: restoreKV, readOnly: kvReadOnly, keys: kvKeys, valueAccesses: kvValueAccesses, infer: orderFamilies,
		hasRead: true},

	"register":        storeTraits(oneValue),
	"cas-register":    storeTraits(oneValue),
	"store":           storeTraits(byKey),
	"transactions":    storeTraits(inTransactions),
	"counter":         storeTraits(oneValue),
	"set":             storeTraits(oneValue),
	"queue":           storeTraits(oneValue),
	"unordered-queue": storeTraits(byElement),
	"bag":             storeTraits(inBag),
	"mutex": {restore: func(s string) (state, error) { return restoreStore(lock, s) },
		readOnly: func(string) bool { return false }, knows: lock.knows, hasResults: true},
	"accounts":       accountsTraits(false),
	"accounts-debts": accountsTraits(true),
}

func accountsTraits(debts bool) traits {
	return traits{restore: func(s string) (state, error) { return restoreAccounts(s, debts) },
		readOnly: func(input string) bool { return input == "read" }, knows: knowsTransfer, hasResults: true}
}

func storeTraits(l layout) traits {
	t := traits{restore: func(s string) (state, error) { return restoreStore(l, s) },
		readOnly: l.readOnly, knows: l.knows, valueAccesses: l.valueAccesses, infer: l.infer, tied: l == inTransactions,
		hasResults: true}
	if l.keyed() {
		t.keys = l.keys
	}
	return t
}

func traitsOf(machine string) traits {
	defined.RLock()
	defer defined.RUnlock()
	return machines[machine]
}

// ErrUnknownMachine means that the state machine of a history has no sequential model.
var ErrUnknownMachine = errors.New("unknown machine")

// newState restores a machine of the named kind.
func newState(machine, snapshot string) (state, error) {
	if t := traitsOf(machine); t.restore != nil {
		return t.restore(snapshot)
	}
	defined.RLock()
	defer defined.RUnlock()
	return nil, fmt.Errorf("%w %.60q: must be one of %s", ErrUnknownMachine, machine,
		strings.Join(slices.Sorted(maps.Keys(machines)), ", "))
}

func readOnly(machine, input string) bool {
	t := traitsOf(machine)
	return t.readOnly != nil && t.readOnly(input) // A history with a Search has no machine.
}

// partitionKey returns the independent part of the state that an operation uses. A bank has one
// part, since transfers connect accounts. Invalid operations of a store have a part of their own.
func partitionKey(machine, input string) string {
	if t := traitsOf(machine); t.keys != nil && !t.tied {
		return t.keys(input)[0]
	}
	return ""
}
