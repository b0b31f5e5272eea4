package linear

import (
	"strings"

	"github.com/anishathalye/porcupine"

	"multipaxos/checker/internal/sequential"
	"multipaxos/checker/linear/internal/semantics"
)

// This file adapts the models of the bank and of the key-value store, which package sequential has,
// to the checkers. It also tells the checkers which keys and values each command uses, so that they
// can shorten their searches. No checker may call the machines themselves, even to parse a command:
// it would share their mistakes.

// A builtinState is the current state of the model of the bank or of the key-value store.
type builtinState struct {
	model   *porcupine.Model
	current sequential.State
}

func restoreBank(snapshot string) (semantics.State, error) {
	return startAt(sequential.RestoreBank(snapshot))
}
func restoreKV(snapshot string) (semantics.State, error) {
	return startAt(sequential.RestoreKV(snapshot))
}

func startAt(initial sequential.State, err error) (semantics.State, error) {
	if err != nil {
		return nil, err
	}
	return &builtinState{new(initial.Model()), initial}, nil
}

// step reports whether o's response is right in state s, and returns the next state, as Porcupine
// wants it. It leaves s as it is. Before is set for a query: a read that bypassed the log.
func (s *builtinState) step(o *Operation) (bool, any) {
	var output any
	if !o.Pending() {
		output = o.Output
	}
	ok, next := s.model.Step(s.current, sequential.Call{Command: o.Input, IsQuery: o.Before != 0}, output)
	if !ok || next == s.current {
		return ok, s
	}
	return true, &builtinState{s.model, next.(sequential.State)}
}

func (s *builtinState) Apply(input string) string {
	output, next := s.current.Apply(sequential.Call{Command: input})
	if next != s.current { // Concurrent searches may read the same state.
		s.current = next
	}
	return output
}

func (s *builtinState) Read(query string) string {
	output, _ := s.current.Apply(sequential.Call{Command: query, IsQuery: true})
	return output
}

func (s *builtinState) Snapshot() string       { return s.current.Snapshot() }
func (s *builtinState) Clone() semantics.State { return new(*s) }
func (s *builtinState) Hash() uint64           { return s.model.Hash(s.current) }

func (s *builtinState) Equal(other semantics.State) bool {
	return s.model.Equal(s.current, other.(*builtinState).current)
}

func (s *builtinState) Only(key string) semantics.State {
	if store, ok := s.current.(*sequential.KV); ok {
		return &builtinState{s.model, store.Only(key)}
	}
	return s
}

// entriesOf returns a snapshot without its header, which has the format, and a bank's teller and
// serials.
func entriesOf(s semantics.State) string {
	m, ok := s.(*builtinState)
	if !ok {
		return s.Snapshot()
	}
	if b, ok := m.current.(*sequential.Bank); ok {
		return strings.TrimSpace(b.Accounts())
	}
	return strings.TrimSpace(strings.TrimPrefix(s.Snapshot(), "kv 1"))
}

func bankReadOnly(input string) bool {
	op, malformed := sequential.ParseBank(input)
	return malformed != "" || op.IsRead()
}

// serialsKey stands for the serial numbers of the deposits that a bank has paid. Through them, a
// deposit affects deposits to other accounts. No account has that name.
const serialsKey = "#"

// bankKeys returns the accounts that a command uses.
func bankKeys(input string) []string {
	op, _ := sequential.ParseBank(input)
	if op.Serial != "" {
		return []string{op.Account, serialsKey}
	}
	if op.Destination != "" {
		return []string{op.Account, op.Destination}
	}
	return []string{op.Account}
}

func kvReadOnly(input string) bool {
	op, malformed := sequential.ParseKV(input)
	return malformed != "" || op.Verb == "get"
}

func kvKeys(input string) []string {
	op, _ := sequential.ParseKV(input)
	return []string{op.Key}
}

// absent is the value of a missing key. No real value has a space.
const absent = " "

// kvValueAccesses returns the values that an operation wrote and, if it is answered, those that it
// read.
func kvValueAccesses(input, output string, answered bool) []semantics.ValueAccess {
	op, malformed := sequential.ParseKV(input)
	if malformed != "" {
		return nil
	}
	var all []semantics.ValueAccess
	switch op.Verb {
	case "put":
		return []semantics.ValueAccess{semantics.Write(op.Key, op.Value)}
	case "cas":
		all = []semantics.ValueAccess{semantics.Read(op.Key, op.Old), semantics.Write(op.Key, op.Value)}
	case "delete":
		all = []semantics.ValueAccess{semantics.Write(op.Key, absent)}
	}
	// Any response but that of a successful cas shows the value before the operation.
	if answered && (op.Verb != "cas" || !strings.HasPrefix(output, "ok ")) {
		value, ok := strings.CutPrefix(output, "ok ")
		if !ok {
			value, ok = strings.CutPrefix(output, "refused mismatch ")
		}
		if !ok {
			value = absent
		}
		all = append(all, semantics.Read(op.Key, value))
	}
	return all
}
