package env

import (
	"strings"

	"multipaxos/impl/internal/server/backup"
)

// A State is a sequence of executed commands. Every state that any instance of the state machine
// reaches is a node of one tree, whose root is the initial state.
type State struct {
	Parent  *State
	Name    string // the name of the last command
	Count   uint64
	Version uint64 // under which the last command was executed
	Coupons uint64

	Diverged bool // it descends from a Diverge fault
	Forged   bool // it descends from a snapshot that no state machine wrote
}

type stateKey struct {
	count uint64
	sum   uint32
}

// skipped replaces the name of the command that a Diverge fault kept from executing.
const skipped = "skipped"

// successor returns the state of a machine that has just counted a command.
func (m *Machine) successor(name string) *State {
	parent := m.State
	key := stateKey{m.Count, m.sum}
	if s := m.w.states[key]; s != nil && s.Parent == parent {
		return s
	}

	s := &State{
		Parent: parent, Name: strings.Clone(name), Count: m.Count, Version: m.Version, Coupons: parent.Coupons,
		Diverged: parent.Diverged || name == skipped, Forged: parent.Forged,
	}
	if m.Version > 1 {
		s.Coupons++
	}
	if !s.Forged {
		m.w.states[key] = s
	}
	return s
}

// restored returns the state of a machine that has just read a snapshot.
func (m *Machine) restored(intact bool) *State {
	if s := m.w.states[stateKey{m.Count, m.sum}]; s != nil && intact && m.size == m.w.State {
		return s
	}
	return &State{Count: m.Count, Forged: true}
}

// ParseBackup restores a backup into a new state machine.
func (w *World) ParseBackup(text string) (*Backup, error) {
	r, err := backup.NewReader(strings.NewReader(text))
	if err != nil {
		return nil, err
	}
	m := &Machine{Version: 1, w: w, State: w.Root, anyTail: w.Workload != nil}
	err = streamer{m}.RestoreFrom(r)
	return &Backup{Text: text, Sealed: !r.Bare, Machine: m, Version: r.Version}, err
}
