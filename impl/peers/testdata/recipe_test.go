package recipes

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/fullsim"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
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
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	return l.Addr().String()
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
		Machine: func() paxos.StateMachine { return fsmMachine{fsm} },
	})
	require.NoError(t, err)
	defer m.Close()
	joinAndCount(t, address, 2)
}

func TestSimulated(t *testing.T) {
	require.NoError(t, fullsim.Check(workload.Workload{
		NewMachine:  func() paxos.StateMachine { return fsmMachine{newCounters()} },
		Next:        func(c sim.Chooser, _ int) string { return fmt.Sprint("name", c.Choose(5)) },
		SharedState: true,
	}, 3))
}
