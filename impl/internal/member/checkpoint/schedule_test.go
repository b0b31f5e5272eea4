package checkpoint_test

import (
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/checkpoint"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// intervalBytes is Options.CheckpointBytes in these tests.
const intervalBytes = 1000

// A driver connects a Checkpointer to a node and its log, as the event loop does.
type driver struct {
	*checkpoint.Checkpointer
	t       *testing.T
	node    *base.Node
	files   disk.Memory
	wal     *disk.Log
	machine fixedState

	log     strings.Builder
	diskErr error
	task    func() (finish func())
	written *checkpoint.Snapshot
	timers  []paxos.Timer
}

type fixedState struct{ snapshot string }

func (*fixedState) Apply(string) string  { return "" }
func (*fixedState) Restore(string) error { return nil }
func (s *fixedState) Snapshot() string   { return s.snapshot }

var (
	timer      = paxos.Timer{Kind: paxos.CheckpointTimeout}
	largeState = strings.Repeat("x", 2<<20) // needs a file of its own
)

func newDriver(t *testing.T) *driver {
	d := &driver{t: t, node: membertest.Node()}
	d.node.Config.CheckpointEvery, d.node.Replica.Machine = 1, &d.machine
	var err error
	files := membertest.HookFiles(&d.files, func(_, _ string) error { return d.diskErr })
	d.wal, err = disk.Create(files, disk.Identity{Address: 1, Disk: 1})
	require.NoError(t, err)
	d.sync(paxos.Checkpointed{Slot: 1, First: 1, State: paxos.State{Voters: slices.Clone(d.node.Replica.Voters)}})

	env := membertest.Env()
	env.Log = slog.New(slog.NewTextHandler(&d.log, nil))
	env.Limits.PinnedLogBytes = intervalBytes
	d.Checkpointer = checkpoint.New(env, checkpoint.Config{WAL: d.wal, MaxBytes: intervalBytes,
		Schedule:   func(_ time.Duration, t paxos.Timer) { d.timers = append(d.timers, t) },
		Background: func(task func() func()) { d.task = task },
		Written:    func(s *checkpoint.Snapshot) { d.written = s },
	})
	return d
}

func (d *driver) sync(writes ...paxos.Write) {
	d.wal.Append(writes)
	require.NoError(d.t, d.wal.Sync())
}

func (d *driver) slot() paxos.Slot { return d.node.Replica.Slot }

// decide applies a command of some size. The log does not record it.
func (d *driver) decide(size int) {
	p := paxos.Proposal{Caller: 2, ClientID: 1, Seq: uint64(d.slot()), Input: strings.Repeat("x", size)}
	membertest.Deliver(d.t, d.node, 2, paxos.Decision{Slot: d.slot(), Proposal: p})
}

// growLog adds a vote that is never applied.
func (d *driver) growLog(size int) {
	d.sync(paxos.Voted{Slot: 1, Vote: paxos.Vote{Proposal: membertest.AcceptOfSize(1, size).Proposal}})
}

func (d *driver) start() bool { return d.StartIfDue(d.node, timer) }

// finish completes the checkpoint in progress, and reports whether it has succeeded.
func (d *driver) finish(pinned paxos.Slot) bool {
	d.task()()
	s := d.written
	if !d.Finish(s) {
		d.Discard(s)
		return false
	}
	var out paxos.Out
	membertest.Steps(d.node).Compact(s.Slot, d.Commit(s, d.node.Replica, base.NoSlot, pinned), s.State, &out)
	d.sync(out.Writes...)
	return true
}

// Without a checkpoint, the log or a restart grows without bound, or a peer cannot catch up. With
// one after every command, the disk does little else.
func TestEachReasonCausesOneCheckpoint(t *testing.T) {
	for name, reason := range map[string]func(*driver){
		"large commands":         func(d *driver) { d.decide(intervalBytes) },
		"slow commands":          func(d *driver) { d.AddReplayTime(time.Hour) },
		"long log":               func(d *driver) { d.growLog(100 * intervalBytes) },
		"upgrade":                func(d *driver) { d.ObserveUpgrades(1, d.slot()) },
		"store ahead of the log": func(d *driver) { d.ObserveCommit(d.slot(), 0) },
		"peer needs the store":   func(d *driver) { d.Await(func() {}) },
		"first vote of a member": func(d *driver) { d.node.Replica.Voters.Put(4, 4) },
	} {
		d := newDriver(t)
		d.decide(1)
		require.False(t, d.start(), name)
		reason(d)
		require.True(t, d.start(), name)
		require.True(t, d.IsWriting(), name)
		require.True(t, d.finish(base.NoSlot), name)
		require.False(t, d.IsWriting(), name)

		d.ServeWaiters(d.node.Replica)
		d.decide(1)
		require.False(t, d.start(), name)
	}
}

func TestChangeOfVotersNeedsACheckpointOnceItIsInEffect(t *testing.T) {
	d := newDriver(t)
	require.False(t, d.VotersChanged(nil))
	r := d.node.Replica
	r.Voters = append(r.Voters, paxos.Voter{Address: 4, Disk: 4, From: 3})
	for _, want := range []bool{false, true, false} { // at the slots 2, 3 and 4
		d.decide(intervalBytes)
		require.Equal(t, want, d.VotersChanged(r), "slot %d", r.Slot)
		require.True(t, d.start() && d.finish(base.NoSlot))
	}
}

func TestOnlyANewUpgradeOutdatesTheCheckpoint(t *testing.T) {
	d := newDriver(t)
	d.ObserveUpgrades(1, 1)
	d.ObserveUpgrades(1, 2)
	require.False(t, d.LacksUpgrade())
	d.ObserveUpgrades(0, 3) // a snapshot was installed
	require.False(t, d.LacksUpgrade())
	d.ObserveUpgrades(1, 4)
	require.True(t, d.LacksUpgrade())
}

func TestLargeLogStopsCommandsOnlyWhileItsCheckpointIsLate(t *testing.T) {
	d := newDriver(t)
	d.machine.snapshot = largeState
	d.decide(intervalBytes)
	d.growLog(100 * intervalBytes)
	require.False(t, d.IsOverdue(), "none has been tried")
	require.True(t, d.start())
	require.True(t, d.IsOverdue())

	d.diskErr = syscall.ENOSPC
	require.False(t, d.finish(base.NoSlot))
	require.True(t, d.IsOverdue())
	require.Equal(t, []paxos.Timer{timer}, d.timers, "it is tried again")
	require.Contains(t, d.log.String(), syscall.ENOSPC.Error())

	// A peer's snapshot makes the failed checkpoint needless. If its failure still counted, a long
	// log would stop the commands without which no other checkpoint becomes due.
	d.diskErr = nil
	state := paxos.State{Voters: d.node.Replica.Voters}
	membertest.Steps(d.node).Compact(d.slot(), 0, state, &paxos.Out{})
	d.sync(paxos.Checkpointed{Slot: d.slot(), First: d.slot(), State: state})
	require.False(t, d.start())
	d.growLog(100 * intervalBytes)
	require.False(t, d.IsOverdue())
}

func TestPinnedLogCountsTowardTheLimit(t *testing.T) {
	room := func(pinned paxos.Slot) (votes int) {
		d := newDriver(t)
		d.decide(100 * intervalBytes)
		require.True(t, d.start() && d.finish(pinned))
		d.decide(intervalBytes)
		require.True(t, d.start())
		for ; !d.IsOverdue() && votes < 100; votes++ {
			d.growLog(intervalBytes)
		}
		return votes
	}
	require.Positive(t, room(1), "a peer that lags must not stop the commands")
	require.Less(t, room(1), room(base.NoSlot))
}

func TestSnapshotHasItsChecksumAndADiscardedOneLeavesNoFile(t *testing.T) {
	for _, byReference := range []bool{false, true} {
		d := newDriver(t)
		d.machine.snapshot = largeState
		if byReference {
			d.machine.snapshot = d.wal.Keep(func(w io.Writer) error { return batch.WriteText(w, largeState) })
		}
		hasFile := func() bool {
			require.NoError(t, d.wal.RemoveObsolete())
			names, err := d.files.List()
			require.NoError(t, err)
			return strings.Contains(fmt.Sprint(names), "state-")
		}
		d.decide(intervalBytes)
		require.True(t, d.start())
		d.task()()
		require.True(t, d.Finish(d.written))
		require.Equal(t, journal.SumText(largeState), d.written.Checksum)
		require.True(t, hasFile())
		d.Discard(d.written)
		require.False(t, hasFile())
	}
}

// A view that is taken after a further command would give a peer a state that is not that of the
// checkpoint's slot.
func TestWaiterIsServedWhenTheStateIsThatOfTheCheckpoint(t *testing.T) {
	d := newDriver(t)
	d.decide(intervalBytes)
	require.True(t, d.start())
	require.False(t, d.HoldsCommands(), "nobody waits")
	d.decide(1)
	served := 0
	d.Await(func() { served++ })
	require.True(t, d.finish(base.NoSlot))
	d.ServeWaiters(nil)
	d.ServeWaiters(d.node.Replica)
	require.Zero(t, served, "a command has outdated the checkpoint")
	require.False(t, d.HoldsCommands(), "none is being written")

	require.True(t, d.start())
	require.True(t, d.HoldsCommands())
	require.True(t, d.finish(base.NoSlot))
	d.ServeWaiters(d.node.Replica)
	d.ServeWaiters(d.node.Replica)
	require.Equal(t, 1, served)
}
