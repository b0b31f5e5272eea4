// Package raftfsm tests a file for users to copy. It runs an FSM of hashicorp/raft on a member: see
// docs/library/from-hashicorp-raft.md. It is in the module of the benchmarks, which already depends
// on hashicorp/raft.
package raftfsm

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"multipaxos/impl/batch"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// fsmMachine is the state machine that runs an FSM. This is what becomes of the FSM's signals:
//
//   - A value that Apply returns reaches the caller only if JSON reproduces it exactly. Otherwise
//     the caller gets an error, although the command was executed.
//   - An error that Apply returns reaches the caller as an error with that text. errors.Is works
//     for those in sentinels. errors.As does not, so return such details as a value.
//   - A panic in Apply stops the member, which applies the command again at its next start.
//   - ApplyBatch is called in place of Apply, with one command at a time, and never with a
//     configuration entry.
//   - If Snapshot or Persist fails, or Persist calls Cancel or ignores an error of Write, the
//     snapshot is discarded, and the log is kept. A member at which that keeps happening leaves
//     service, unless the others fail too.
//   - The sink's ID is empty. Files that Persist writes elsewhere reach no peer and no backup.
//   - Release is called once for each snapshot, also if Persist never was.
//   - If Restore fails, the member stops, or does not start.
//
// Log.Index counts the commands, from baseIndex on. Term and AppendedAt stay zero.
type fsmMachine struct {
	fsm     raft.FSM
	applied uint64 // the number of commands; it is part of the state, so that all members agree on it
}

// baseIndex is above the indexes of hashicorp/raft. An FSM that was imported from there may
// remember its last index, and would skip each command with a lower one.
const baseIndex = 1 << 48

// A snapshot begins with a line that has fsmMachine.applied, and continues with the FSM's bytes. A
// snapshot of hashicorp/raft lacks that line.
const (
	headerPrefix = "\x00raftfsm:applied "
	headerFormat = headerPrefix + "%d\n"
)

// Versions excludes version 1, in which this file did not count the commands. A member therefore
// refuses such a data directory or cluster, where each node would count from its own checkpoint.
func (*fsmMachine) Versions() (lowest, highest uint64) { return 2, 2 }
func (*fsmMachine) Begin(uint64)                       {}

// sentinels are the FSM's errors for which callers use errors.Is. All nodes need the same list.
var sentinels = []error{}

// A result is what the FSM's Apply has returned. It travels between nodes, so it is encoded.
type result struct {
	Value any     `json:",omitempty"`
	Error *string `json:",omitempty"`
	Is    []int   `json:",omitempty"` // indexes in sentinels
}

func (m *fsmMachine) Apply(input string) string {
	var r result
	response := m.applyLog(m.nextLog(input))
	switch err, failed := response.(error); {
	case failed:
		r.Error = new(err.Error())
		for i, sentinel := range sentinels {
			if errors.Is(err, sentinel) {
				r.Is = append(r.Is, i)
			}
		}
	case response == nil || survivesJSON(response):
		r.Value = response
	default:
		r.Error = new(fmt.Sprintf("the command was executed, but JSON cannot carry its response of type %T", response))
	}
	output, _ := json.Marshal(r) // The value has been encoded before.
	return string(output)
}

func (m *fsmMachine) nextLog(command string) *raft.Log {
	m.applied++
	return &raft.Log{Type: raft.LogCommand, Index: baseIndex + m.applied, Data: []byte(command)}
}

func (m *fsmMachine) applyLog(entry *raft.Log) any {
	defer func() {
		if reason := recover(); reason != nil { // An FSM has no other way to say that it cannot go on.
			member.Halt(fmt.Errorf("the FSM panicked: %v\n%s", reason, debug.Stack()))
		}
	}()
	batching, ok := m.fsm.(raft.BatchingFSM)
	if !ok {
		return m.fsm.Apply(entry)
	}
	responses := batching.ApplyBatch([]*raft.Log{entry})
	if len(responses) != 1 {
		panic("ApplyBatch must return one response for each command")
	}
	return responses[0]
}

// survivesJSON is false for a value that would lose something, such as an unexported field.
func survivesJSON(value any) bool {
	text, err := json.Marshal(value)
	decoded := reflect.New(reflect.TypeOf(value))
	return err == nil && json.Unmarshal(text, decoded.Interface()) == nil &&
		reflect.DeepEqual(decoded.Elem().Interface(), value)
}

func (m *fsmMachine) View() (batch.View, error) {
	snapshot, err := m.fsm.Snapshot()
	return fsmView{snapshot, m.applied}, err
}

func (m *fsmMachine) RestoreFrom(r io.Reader) error {
	snapshot := bufio.NewReader(r)
	start, err := snapshot.Peek(len(headerPrefix))
	if err != nil && err != io.EOF {
		return err
	}
	m.applied = 0
	if string(start) == headerPrefix {
		if _, err := fmt.Fscanf(snapshot, headerFormat, &m.applied); err != nil {
			return fmt.Errorf("invalid first line of the snapshot: %w", err)
		}
	}
	return m.fsm.Restore(io.NopCloser(snapshot))
}

func (m *fsmMachine) Restore(snapshot string) error {
	return m.RestoreFrom(strings.NewReader(snapshot))
}

// Snapshot is for tests and tools. A member uses View.
func (m *fsmMachine) Snapshot() string {
	view, err := m.View()
	if err != nil {
		panic(err)
	}
	defer view.Close()
	var text strings.Builder
	if err := view.WriteSnapshot(&text); err != nil {
		panic(err)
	}
	return text.String()
}

type fsmView struct {
	snapshot raft.FSMSnapshot
	applied  uint64
}

func (v fsmView) Close() error { v.snapshot.Release(); return nil }

func (v fsmView) WriteSnapshot(w io.Writer) error {
	if _, err := fmt.Fprintf(w, headerFormat, v.applied); err != nil {
		return err
	}
	s := &sink{w: w}
	if err := v.snapshot.Persist(s); err != nil {
		return err
	}
	return s.Close()
}

// sink is the raft.SnapshotSink of a writer.
type sink struct {
	w      io.Writer
	err    error // why the snapshot is incomplete
	closed bool
}

func (s *sink) ID() string   { return "" }
func (s *sink) Close() error { s.closed = true; return s.err }

func (s *sink) Write(p []byte) (n int, err error) {
	if s.err == nil {
		n, s.err = s.w.Write(p)
	}
	return n, s.err
}

// Cancel does nothing after Close, so that Persist may defer it.
func (s *sink) Cancel() error {
	if !s.closed && s.err == nil {
		s.err = errors.New("the FSM has canceled its snapshot")
	}
	return nil
}

// fsmOptions returns the options that all nodes share. Add your own here.
//
// If equal states give snapshots with different bytes, as with gob or a loop over a map, set
// CompareEvery to -1 on every node. Restarts, snapshot transfers, backups and restores then work,
// and files and backups keep their checksums. Each call of Persist on one snapshot must still write
// the same number of bytes, so if you compress, encode once and keep the result.
//
// Without comparisons, nothing notices if replicas diverge, as in hashicorp/raft. A wrong member
// keeps serving, and its state can reach peers and backups. A member that cannot read its own state
// stays in service. servicetest.Test still needs equal bytes, so give it a wrapper that encodes the
// state in order. If a state machine cannot capture its state, its member may still log an error
// about the varying bytes, but keeps running.
func fsmOptions(fsm raft.FSM, dir string) (member.Options, error) {
	if _, ok := fsm.(raft.ConfigurationStore); ok {
		return member.Options{}, errors.New("StoreConfiguration would never be called: remove it, and use Member.Watch")
	}
	machine := &fsmMachine{fsm: fsm} // There is one FSM, so there must be one count of its commands.
	return member.Options{
		Cluster: "store", Dir: dir, Log: slog.Default(),
		Machine: func() paxos.StateMachine { return machine },
	}, nil
}

// start starts a node of a cluster that node 1 creates alone, and that the others join. addresses
// must have this node, and at its first start one that is already a member.
func start(fsm raft.FSM, self paxos.NodeID, addresses map[paxos.NodeID]string, dir string) (*member.Member, error) {
	o, err := fsmOptions(fsm, dir)
	if err != nil {
		return nil, err
	}
	o.Self, o.Members, o.InitialMembers, o.Join = self, addresses, []paxos.NodeID{1}, true
	return member.Start(o)
}

// An invoker is a member or, for a fenced write, a *fence.Epoch.
type invoker interface {
	Invoke(ctx context.Context, input string) (string, error)
}

// apply executes a command, and decodes the FSM's response into value, which is a pointer or nil.
func apply(ctx context.Context, m invoker, command []byte, value any) error {
	output, err := m.Invoke(ctx, string(command))
	if err != nil {
		return err // if it is member.ErrUnknown, the command may yet be executed
	}
	r := result{Value: value}
	decoder := json.NewDecoder(strings.NewReader(output))
	decoder.DisallowUnknownFields() // A response of another type must not pass for an empty one.
	if err := decoder.Decode(&r); err != nil {
		return err
	}
	if r.Error != nil {
		return &fsmError{*r.Error, r.Is}
	}
	return nil
}

// An fsmError is an error that the FSM has returned, perhaps on another node.
type fsmError struct {
	text string
	is   []int
}

func (e *fsmError) Error() string { return e.text }

func (e *fsmError) Is(target error) bool {
	return slices.Contains(e.is, slices.Index(sentinels, target))
}

// read calls get, which reads the FSM under its lock, once that has every acknowledged command.
func read(ctx context.Context, m *member.Member, get func()) error {
	if err := m.Barrier(ctx); err != nil {
		return err
	}
	get()
	return nil
}

// checkUsesOnlyData returns an error if an FSM depends on a field of raft.Log that stays zero here.
// The FSM may use Data and Index.
func checkUsesOnlyData(newFSM func() raft.FSM, commands ...string) error {
	here, there := &fsmMachine{fsm: newFSM()}, &fsmMachine{fsm: newFSM()}
	for _, command := range commands {
		complete := there.nextLog(command)
		complete.Term, complete.AppendedAt = 1, time.Now()
		got, want := here.applyLog(here.nextLog(command)), there.applyLog(complete)
		if !reflect.DeepEqual(got, want) || here.Snapshot() != there.Snapshot() {
			return fmt.Errorf("the FSM uses Term or AppendedAt for the command %q", command)
		}
	}
	return nil
}
