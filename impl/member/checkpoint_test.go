package member

import (
	"errors"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/apply"
	"multipaxos/impl/internal/member/checkpoint"
	"multipaxos/impl/internal/member/divergence"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/stepper"
	"multipaxos/impl/internal/member/timers"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// tape is a state machine that keeps the end of its inputs.
type tape struct{ text string }

func newTape() paxos.StateMachine { return &tape{} }

func (t *tape) Apply(input string) string {
	t.text = t.text[max(0, len(t.text)-2<<20):] + input
	return strconv.Itoa(len(t.text))
}
func (t *tape) Snapshot() string              { return t.text }
func (t *tape) Restore(snapshot string) error { t.text = snapshot; return nil }
func (t *tape) Fork() func() string           { return (&tape{t.text}).Snapshot }

// holdSnapshots returns a directory in which each write of a snapshot waits for its result.
// Closing the channel releases all writes.
func holdSnapshots() (files disk.Files, results chan error) {
	results = make(chan error)
	return membertest.HookFiles(&disk.Memory{}, func(operation, name string) error {
		if operation == "create" && strings.HasPrefix(name, "state-") {
			return <-results
		}
		return nil
	}), results
}

// invokeMany executes more commands than a checkpoint needs. At the first checkpoint,
// the state has 2 MB.
func invokeMany(t *testing.T, m *Member) {
	for i := range 2 * int(paxos.DefaultWindow) {
		_, err := m.Invoke(await.Context(t), strings.Repeat(string(rune('0'+i%10)), 32<<10))
		require.NoError(t, err)
	}
}

// A member responds while a snapshot is being stored, and when it cannot be stored. Without Fork,
// the snapshot is rebuilt from the last checkpoint.
func TestCommandsProceedDuringCheckpoint(t *testing.T) {
	for name, machine := range map[string]func() paxos.StateMachine{
		"forks":          newTape,
		"executes again": func() paxos.StateMachine { return struct{ paxos.StateMachine }{newTape()} },
	} {
		t.Run(name, func(t *testing.T) {
			held, results := holdSnapshots()
			c := newCluster(t, 1, func(o *Options) {
				small(o)
				o.LeaderTimeout, o.files, o.Machine = 20*time.Millisecond, held, machine
			})
			release := sync.OnceFunc(func() { close(results) })
			t.Cleanup(release)
			m := c.start(1)
			for range 2 {
				invokeMany(t, m)
				before := m.Status()
				await.Send(t, "an error", results, errors.New("no space left on device"))
				invokeMany(t, m)
				require.Equal(t, before.Checkpoint, m.Status().Checkpoint)
				require.Greater(t, m.Status().LogBytes, before.LogBytes)
				await.Send(t, "room for a state", results, nil)
				c.await(1, "a checkpoint", func(s Status) bool { return s.Checkpoint > before.Checkpoint })
			}
			want, err := m.Snapshot(await.Context(t))
			require.NoError(t, err)
			release()
			c.kill(1)
			m = c.start(1)
			found, err := m.Snapshot(await.Context(t))
			require.NoError(t, err)
			require.Equal(t, want, found)
		})
	}
}

// Close must wait for the goroutine that stores a snapshot.
func TestCloseDuringCheckpoint(t *testing.T) {
	before := runtime.NumGoroutine()
	held, results := holdSnapshots()
	c := newCluster(t, 1, func(o *Options) {
		small(o)
		o.LeaderTimeout, o.files, o.Machine = 20*time.Millisecond, held, newTape
	})
	m := c.start(1)
	invokeMany(t, m)
	closed := make(chan error)
	go func() { closed <- m.Close() }()
	await.Receive(t, "the member to end", m.Done())
	await.Send(t, "room for a state", results, nil)
	require.NoError(t, await.Receive(t, "Close to return", closed))
	await.Until(t, "all goroutines to end", func() bool { return runtime.NumGoroutine() <= before })
}

func TestSkippedCheckpointLeavesNoFile(t *testing.T) {
	files := &disk.Memory{}
	wal, err := disk.Create(files, disk.Identity{Cluster: "test", Address: 1, Disk: 1})
	require.NoError(t, err)
	env, config := membertest.Env(), &paxos.Config{NewMachine: newLedger}
	a, err := apply.Open(env, config, paxos.Durable{}, time.Now)
	require.NoError(t, err)
	m := &core{env: env, wal: wal, applier: a,
		stepper:     stepper.New(env, wal, nil, stepper.Config{MachineErr: a.Err}),
		checkpoints: checkpoint.New(env, checkpoint.Config{WAL: wal, Schedule: timers.New(env, 1, 1).Schedule}),
		divergence: divergence.New(env, divergence.Config{
			QuarantineState: divergence.QuarantineState{Quarantined: true}})}

	for slot := range paxos.Slot(3) {
		state := paxos.State{Machine: strings.Repeat("x", 1<<20+int(slot))}
		require.NoError(t, wal.Store(slot+1, state.Machine))
		m.finishCheckpoint(&checkpoint.Snapshot{Slot: slot + 1, State: state})
	}
	require.NoError(t, wal.Store(4, "")) // removes the discarded files

	names, err := files.List()
	require.NoError(t, err)
	require.NotContains(t, strings.Join(names, " "), "state-")
}

// The log is also held in memory, and only a checkpoint truncates it.
func TestLogStopsGrowingWhileACheckpointHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate := make(chan struct{})
		defer close(gate)
		m := newCluster(t, 1, func(o *Options) {
			withLowLimits(o)
			o.CheckpointBytes, o.CompareEvery = 1000, -1
			o.simulation.BeforeSnapshotTask = func() { <-gate }
			o.Machine = ballast{}.newMachine
		}).start(1)
		var err error
		for i := 0; i < 40 && err == nil; i++ {
			time.Sleep(DefaultLeaderTimeout)
			_, err = m.Invoke(withinTimeouts(t, 10), strings.Repeat("x", lowLimits.PinnedLogBytes/4))
		}
		require.ErrorIs(t, err, ErrUnknown)
	})
}
