package raftfsm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/fence"
	"multipaxos/impl/member"
	"multipaxos/impl/member/fullsim"
	"multipaxos/impl/named"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
	"multipaxos/internal/testutil/freeport"
)

// counters is an FSM whose commands are the names to count.
type counters struct {
	mu     sync.Mutex
	counts map[string]int
}

func newCounters() *counters { return &counters{counts: map[string]int{}} }

func (c *counters) Apply(l *raft.Log) any {
	if len(l.Data) == 0 {
		return errors.New("no name")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts[string(l.Data)]++
	return c.counts[string(l.Data)]
}

func (c *counters) Snapshot() (raft.FSMSnapshot, error) { return c.clone(), nil }

func (c *counters) Restore(r io.ReadCloser) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.counts)
	return json.NewDecoder(r).Decode(&c.counts)
}

func (c *counters) clone() frozen {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.counts)
}

type frozen map[string]int

func (f frozen) Release() {}

func (f frozen) Persist(sink raft.SnapshotSink) error {
	return errors.Join(json.NewEncoder(sink).Encode(f), sink.Close())
}

func freeAddress(t *testing.T) string {
	addresses, err := freeport.Addresses(1)
	require.NoError(t, err)
	return addresses[0]
}

// joinAndCount has node 2 join, count "a" and read the result from its own FSM.
func joinAndCount(t *testing.T, first string, want int) {
	fsm := newCounters()
	m, err := start(fsm, 2, map[paxos.NodeID]string{1: first, 2: freeAddress(t)}, t.TempDir())
	require.NoError(t, err)
	defer m.Close()

	var count int
	require.NoError(t, apply(t.Context(), m, []byte("a"), &count))
	require.Equal(t, want, count)
	require.EqualError(t, apply(t.Context(), m, nil, nil), "no name")
	require.NoError(t, read(t.Context(), m, func() { require.Equal(t, want, fsm.clone()["a"]) }))
}

func TestNewCluster(t *testing.T) {
	address := freeAddress(t)
	m, err := start(newCounters(), 1, map[paxos.NodeID]string{1: address}, t.TempDir())
	require.NoError(t, err)
	defer m.Close()
	require.NoError(t, m.Bootstrap(t.Context()))
	require.ErrorIs(t, m.Bootstrap(t.Context()), member.ErrClusterExists)
	joinAndCount(t, address, 1)
}

// oldSnapshot returns the file of a snapshot that hashicorp/raft has taken after one command.
func oldSnapshot(t *testing.T) string {
	dir, store, config := t.TempDir(), raft.NewInmemStore(), raft.DefaultConfig()
	config.LocalID, config.LogOutput = "old", io.Discard
	config.HeartbeatTimeout, config.LeaderLeaseTimeout = 50*time.Millisecond, 50*time.Millisecond
	snapshots, err := raft.NewFileSnapshotStore(dir, 1, io.Discard)
	require.NoError(t, err)
	address, transport := raft.NewInmemTransport("")
	node, err := raft.NewRaft(config, newCounters(), store, store, snapshots, transport)
	require.NoError(t, err)
	defer node.Shutdown()

	servers := []raft.Server{{ID: config.LocalID, Address: address}}
	require.NoError(t, node.BootstrapCluster(raft.Configuration{Servers: servers}).Error())
	<-node.LeaderCh()
	require.NoError(t, node.Apply([]byte("a"), 0).Error())
	require.NoError(t, node.Snapshot().Error())

	files, _ := filepath.Glob(filepath.Join(dir, "snapshots", "*", "state.bin"))
	require.Len(t, files, 1)
	return files[0]
}

func TestMove(t *testing.T) {
	state, err := os.Open(oldSnapshot(t))
	require.NoError(t, err)
	defer state.Close()

	fsm, address := newCounters(), freeAddress(t)
	m, err := member.Start(member.Options{
		Cluster: "store", Self: 1, Members: map[paxos.NodeID]string{1: address}, Dir: t.TempDir(),
		Bootstrap: true, RestoreFrom: state,
		Machine: func() paxos.StateMachine { return &fsmMachine{fsm: fsm} },
	})
	require.NoError(t, err)
	defer m.Close()
	joinAndCount(t, address, 2)
}

func TestRaftSnapshotOpensWithFenceAndNamesAndAcceptsFencedWrites(t *testing.T) {
	state, err := os.Open(oldSnapshot(t))
	require.NoError(t, err)
	defer state.Close()

	fsm := newCounters()
	o, err := fsmOptions(fsm, t.TempDir())
	require.NoError(t, err)
	o.Machine, o.Bootstrap, o.RestoreFrom = fence.Wrap(o.Machine), true, state
	n, err := named.Start(t.Context(), o, named.Config{Name: "a", Address: "127.0.0.1:0"})
	require.NoError(t, err)
	defer n.Close()

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	require.Equal(t, context.Canceled, fence.Lead(ctx, n.Member, func(ctx context.Context, e *fence.Epoch) {
		// An earlier epoch may have applied the write although its call failed. Do not count twice.
		if fsm.clone()["b"] == 1 || apply(ctx, e, []byte("b"), nil) == nil {
			stop()
		}
	}))
	require.NoError(t, read(t.Context(), n.Member, func() { require.Equal(t, frozen{"a": 1, "b": 1}, fsm.clone()) }))
}

func TestSimulated(t *testing.T) {
	require.NoError(t, fullsim.Check(workload.Workload{
		NewMachine:  func() paxos.StateMachine { return &fsmMachine{fsm: newCounters()} },
		Next:        func(c sim.Chooser, _ int) string { return fmt.Sprint("name", c.Choose(5)) },
		SharedState: true,
	}, 3))
}

// scripted is an FSM with a given Apply.
type scripted struct {
	*counters
	apply func(*raft.Log) any
}

func (s scripted) Apply(l *raft.Log) any { return s.apply(l) }

func TestResponsesArriveOrFail(t *testing.T) {
	type granted struct{ Owner string }
	sentinels = []error{io.EOF, os.ErrExist}
	lossy := []any{&struct{ err error }{io.EOF}, struct{ Err error }{io.EOF}, []any{1}, "\xff", make(chan int)}
	responses := append(lossy, &granted{"a"}, struct{ Refusal string }{"no"}, errors.New(""),
		fmt.Errorf("lock: %w", os.ErrExist))
	fsm := scripted{newCounters(), func(*raft.Log) (next any) {
		next, responses = responses[0], responses[1:]
		return next
	}}
	m, err := start(fsm, 1, map[paxos.NodeID]string{1: freeAddress(t)}, t.TempDir())
	require.NoError(t, err)
	defer m.Close()
	require.NoError(t, m.Bootstrap(t.Context()))
	var got granted
	next := func() error { return apply(t.Context(), m, []byte("next"), &got) }

	for range lossy {
		require.ErrorContains(t, next(), "JSON cannot carry")
	}
	require.NoError(t, next())
	require.Equal(t, "a", got.Owner)
	require.ErrorContains(t, next(), "Refusal")
	require.EqualError(t, next(), "")
	err = next()
	require.ErrorIs(t, err, os.ErrExist)
	require.NotErrorIs(t, err, io.EOF)

	require.ErrorContains(t, next(), "the FSM panicked")
	<-m.Done()
}

type persistFunc func(raft.SnapshotSink) error

func (f persistFunc) Persist(s raft.SnapshotSink) error { return f(s) }
func (persistFunc) Release()                            {}

type fullAfterHeader struct{}

func (fullAfterHeader) Write(p []byte) (int, error) {
	if !strings.HasPrefix(string(p), headerPrefix) {
		return 0, io.ErrShortWrite
	}
	return len(p), nil
}

func TestIncompleteSnapshotFails(t *testing.T) {
	persist := func(f persistFunc) error { return fsmView{snapshot: f}.WriteSnapshot(new(fullAfterHeader)) }
	require.Error(t, persist(raft.SnapshotSink.Cancel))
	require.Error(t, persist(func(s raft.SnapshotSink) error { fmt.Fprint(s, "state"); return nil }))
	require.NoError(t, persist(func(s raft.SnapshotSink) error { defer s.Cancel(); return s.Close() }))
}

type extended struct{ *counters }

func (extended) ApplyBatch([]*raft.Log) []any                  { return []any{"batched"} }
func (extended) StoreConfiguration(uint64, raft.Configuration) {}

func TestOptionalInterfaces(t *testing.T) {
	require.Equal(t, `{"Value":"batched"}`, (&fsmMachine{fsm: extended{}}).Apply("a"))
	_, err := start(extended{}, 1, nil, t.TempDir())
	require.ErrorContains(t, err, "StoreConfiguration")
}

func TestUseOfTheTermOrTheTimeIsFound(t *testing.T) {
	check := func(apply func(*raft.Log) any) error {
		return checkUsesOnlyData(func() raft.FSM { return scripted{newCounters(), apply} }, "a", "", "a")
	}
	require.NoError(t, check(func(l *raft.Log) any { return l.Index }))
	require.Error(t, check(func(l *raft.Log) any { return l.Term }))
	require.Error(t, check(func(l *raft.Log) any { return l.AppendedAt }))
}

// skipping returns an FSM that ignores the indexes it has seen. It keeps the last one in its state.
func skipping() raft.FSM {
	c := newCounters()
	return scripted{c, func(l *raft.Log) any {
		if int(l.Index) <= c.counts["index"] {
			return errors.New("skipped")
		}
		c.counts["index"] = int(l.Index)
		return c.Apply(l)
	}}
}

func TestIndexGrowsAcrossSnapshotsAndImports(t *testing.T) {
	for name, snapshot := range map[string]string{
		"new":      (&fsmMachine{fsm: skipping()}).Snapshot(),
		"imported": `{"index":5000}`,
		"short":    `{}`,
	} {
		first, second := &fsmMachine{fsm: skipping()}, &fsmMachine{fsm: skipping()}
		first.Apply("forgotten")
		require.NoError(t, first.Restore(snapshot), name)
		require.Equal(t, `{"Value":1}`, first.Apply("a"), name)
		view, err := first.View()
		require.NoError(t, err)
		require.Equal(t, `{"Value":2}`, first.Apply("a"), name)

		var captured strings.Builder
		require.NoError(t, view.WriteSnapshot(&captured))
		require.NoError(t, second.RestoreFrom(iotest.OneByteReader(strings.NewReader(captured.String()))), name)
		require.Equal(t, `{"Value":2}`, second.Apply("a"), name)
		const want = "\x00raftfsm:applied 2\n" + `{"a":2,"index":281474976710658}` + "\n"
		require.Equal(t, []string{want, want}, []string{first.Snapshot(), second.Snapshot()}, name)
	}
}

// withoutIndexes stands for a copy of fsm.go that passed no index, and had no versions.
type withoutIndexes struct{ *counters }

func (w withoutIndexes) Apply(input string) string {
	return fmt.Sprint(w.counters.Apply(&raft.Log{Data: []byte(input)}))
}

func (w withoutIndexes) Snapshot() string {
	text, _ := json.Marshal(w.clone())
	return string(text)
}

func (w withoutIndexes) Restore(snapshot string) error {
	return w.counters.Restore(io.NopCloser(strings.NewReader(snapshot)))
}

func TestStateWithoutIndexesIsRefusedUntilItIsImported(t *testing.T) {
	const refusal = "version 1 is not supported"
	o, err := fsmOptions(newCounters(), t.TempDir())
	require.NoError(t, err)
	o.Self, o.Members, o.Bootstrap = 1, map[paxos.NodeID]string{1: freeAddress(t)}, true
	former := o
	former.Machine = func() paxos.StateMachine { return withoutIndexes{newCounters()} }
	old, err := member.Start(former)
	require.NoError(t, err)
	defer old.Close()
	_, err = old.Invoke(t.Context(), "a")
	require.NoError(t, err)
	state, err := old.Snapshot(t.Context())
	require.NoError(t, err)

	joining, err := start(newCounters(), 2, map[paxos.NodeID]string{1: o.Members[1], 2: freeAddress(t)}, t.TempDir())
	require.NoError(t, err)
	defer joining.Close()
	require.ErrorContains(t, joining.Barrier(t.Context()), refusal)
	require.NoError(t, old.Close())

	_, err = member.Start(o)
	require.ErrorContains(t, err, refusal)

	o.Dir, o.Restore = t.TempDir(), state
	m, err := member.Start(o)
	require.NoError(t, err)
	defer m.Close()
	joinAndCount(t, o.Members[1], 2)
}

// verbatim is an FSM that remembers the bytes of its last Restore.
type verbatim struct {
	*counters
	restored []byte
}

func (v *verbatim) Restore(r io.ReadCloser) (err error) {
	v.restored, err = io.ReadAll(r)
	return err
}

func TestRestorePassesOnTheBytesOfTheFSM(t *testing.T) {
	fsm := new(verbatim)
	m := &fsmMachine{fsm: fsm}
	for _, state := range []string{"", "\n", " \r\n7", "\x00", "\xff\xfe"} {
		for _, header := range []string{"", fmt.Sprintf(headerFormat, 12)} {
			require.NoError(t, m.Restore(header+state))
			require.Equal(t, state, string(fsm.restored))
		}
	}
	require.ErrorContains(t, m.Restore(headerPrefix+"x\n"), "invalid first line")
	require.ErrorIs(t, m.RestoreFrom(iotest.TimeoutReader(strings.NewReader("\x00"))), iotest.ErrTimeout)
}
