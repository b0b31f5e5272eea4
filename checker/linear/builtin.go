package linear

import (
	"strings"

	"github.com/anishathalye/porcupine"

	"multipaxos/checker/internal/sequential"
)

// This file gives the checkers the models of the bank and of the key-value store. No checker may
// call the machines themselves, even to parse a command: it would share their mistakes.

// A modelState is the current state of such a model.
type modelState struct {
	model   *porcupine.Model
	current sequential.State
}

func restoreBank(snapshot string) (state, error) { return startAt(sequential.RestoreBank(snapshot)) }
func restoreKV(snapshot string) (state, error)   { return startAt(sequential.RestoreKV(snapshot)) }

func startAt(initial sequential.State, err error) (state, error) {
	if err != nil {
		return nil, err
	}
	return &modelState{new(initial.Model()), initial}, nil
}

// step is Porcupine's step. It leaves s as it is.
func (s *modelState) step(o *Operation) (bool, any) {
	var output any
	if !o.Pending() {
		output = o.Output
	}
	ok, next := s.model.Step(s.current, sequential.Call{Command: o.Input, IsQuery: o.Before != 0}, output)
	if !ok || next == s.current {
		return ok, s
	}
	return true, &modelState{s.model, next.(sequential.State)}
}

func (s *modelState) Apply(input string) string {
	output, next := s.current.Apply(sequential.Call{Command: input})
	if next != s.current { // Concurrent searches may read the same state.
		s.current = next
	}
	return output
}

func (s *modelState) Read(query string) string {
	output, _ := s.current.Apply(sequential.Call{Command: query, IsQuery: true})
	return output
}

func (s *modelState) Snapshot() string { return s.current.Snapshot() }
func (s *modelState) clone() state     { return new(*s) }
func (s *modelState) hash() uint64     { return s.model.Hash(s.current) }

func (s *modelState) equal(other state) bool {
	return s.model.Equal(s.current, other.(*modelState).current)
}

func (s *modelState) only(key string) state {
	if store, ok := s.current.(*sequential.KV); ok {
		return &modelState{s.model, store.Only(key)}
	}
	return s
}

// entriesOf returns a snapshot without its header, which has the format, and a bank's teller and
// serials.
func entriesOf(s state) string {
	m, ok := s.(*modelState)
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

// serialsKey stands for a bank's serials, through which a deposit affects those to other accounts.
// No account has that name.
const serialsKey = "#"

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

func kvValueAccesses(input, output string, answered bool) []valueAccess {
	op, malformed := sequential.ParseKV(input)
	if malformed != "" {
		return nil
	}
	var all []valueAccess
	switch op.Verb {
	case "put":
		return []valueAccess{{writeAccess, op.Key, op.Value}}
	case "cas":
		all = []valueAccess{{readAccess, op.Key, op.Old}, {writeAccess, op.Key, op.Value}}
	case "delete":
		all = []valueAccess{{writeAccess, op.Key, absent}}
	}
	if answered && (op.Verb != "cas" || !strings.HasPrefix(output, "ok ")) {
		value, ok := strings.CutPrefix(output, "ok ")
		if !ok {
			value, ok = strings.CutPrefix(output, "refused mismatch ")
		}
		if !ok {
			value = absent
		}
		all = append(all, valueAccess{readAccess, op.Key, value})
	}
	return all
}
