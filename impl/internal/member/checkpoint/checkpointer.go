package checkpoint

import (
	"cmp"
	"slices"
	"time"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// Checkpointer writes checkpoints without stalling the node, however large the state is:
//
//	event loop   the CheckpointTimeout fires: fork the state
//	background   write the snapshot to a file
//	event loop   write the checkpoint record, which refers to that file
//
// If the state is in a store, the application's database, a commit takes the place of the fork, and
// the record refers to the store.
//
// One checkpoint is in progress at a time, because the last step sets the next CheckpointTimeout.
//
// Invariants:
//   - Every CheckpointTimeout that StartIfDue takes is set again, by the last step or after a
//     failure. Otherwise the node would never write another checkpoint.
//   - The background task uses only the forked state and Log.Store, which is safe for concurrent
//     use.
type Checkpointer struct {
	env        *base.Env
	wal        base.WAL
	schedule   func(time.Duration, paxos.Timer)
	written    func(*Snapshot)
	background base.TaskRunner

	window             paxos.Slot
	minBytes, maxBytes int  // bounds of the log size that triggers a checkpoint
	retainedBytes      int  // what the last checkpoint has kept of the log before it
	writing            bool // a snapshot is being written
	failed             bool // the last snapshot could not be written

	replayTime time.Duration // time spent applying commands since the last checkpoint

	// These are for a store; see store.go.
	committed paxos.Slot // the slot of the store's last commit
	markBytes int        // the size of the mark, which each commit writes
	waiters   []func()

	// These are for an unreadable snapshot; see repair.go.
	unreadable      paxos.Slot // the slot of its checkpoint, or 0
	slotRequestedAt time.Time

	upgrades      uint64     // batch.Machine.Upgrades at the last observation
	upgradedBelow paxos.Slot // the last upgrade is in a slot below this one
}

// A Snapshot is the result of writing a checkpoint's snapshot.
type Snapshot struct {
	Slot     paxos.Slot
	State    paxos.State
	Checksum uint32 // the snapshot's checksum, for the journal

	timer      paxos.Timer
	err        error         // non-nil if the write failed
	replayTime time.Duration // the replay that this checkpoint saves at a restart
}

const defaultMinBytes = 8 << 20 // unless Options.CheckpointBytes is lower

// A restart applies the log since the last checkpoint again, and a few bytes of commands can take
// long. So a checkpoint is also due after a budget of time spent in Apply. The budget grows with
// the state, which keeps the cost of writing snapshots a small part of that time.
const (
	minReplayBudget     = 750 * time.Millisecond
	replayBudgetPerByte = 50 * time.Nanosecond
)

// Config is what a Checkpointer needs.
type Config struct {
	WAL      base.WAL
	Window   paxos.Slot // Options.Window
	MaxBytes int        // Options.CheckpointBytes
	MinBytes int        // replaces defaultMinBytes, unless it is 0

	// Schedule sets one of the node's timers.
	Schedule func(time.Duration, paxos.Timer)
	// Background writes the snapshots.
	Background base.TaskRunner
	// Written is then called in the event loop. It must call Finish, and then Commit or Discard.
	Written func(*Snapshot)
}

// New returns a Checkpointer with no checkpoint in progress.
func New(env *base.Env, c Config) *Checkpointer {
	return &Checkpointer{
		env: env, wal: c.WAL, schedule: c.Schedule, background: c.Background, written: c.Written,
		window: c.Window, minBytes: cmp.Or(c.MinBytes, defaultMinBytes), maxBytes: c.MaxBytes,
	}
}

// intervalBytes returns the bytes of commands between two checkpoints. While the state is small, a
// checkpoint is cheaper than the commands that it removes from memory and disk.
func (c *Checkpointer) intervalBytes() int {
	written := base.SnapshotSize(c.wal.Durable().State.Machine) + c.markBytes
	return min(c.maxBytes, max(c.minBytes, 8*written))
}

// maxPinnedBytes returns the most that a checkpoint keeps of the log before it, for peers that lag.
// A larger state takes longer to restore, and makes another snapshot dearer.
func (c *Checkpointer) maxPinnedBytes() int {
	return 2*c.maxBytes + c.env.Limits.PinnedLogBytes + base.SnapshotSize(c.wal.Durable().State.Machine)
}

// IsOverdue reports whether the log must stop growing until a slow or failing checkpoint succeeds.
func (c *Checkpointer) IsOverdue() bool {
	return (c.writing || c.failed) && c.retainedBytes+c.wal.Size() >= 2*c.maxPinnedBytes()
}

// AddReplayTime records time that the state machine has spent applying the log.
func (c *Checkpointer) AddReplayTime(d time.Duration) { c.replayTime += d }

func (c *Checkpointer) replayBudget() time.Duration {
	return max(minReplayBudget, time.Duration(base.SnapshotSize(c.wal.Durable().State.Machine))*replayBudgetPerByte)
}

// StartIfDue handles a CheckpointTimeout. If it returns false, no checkpoint is due and the node
// must handle the timer.
func (c *Checkpointer) StartIfDue(node *base.Node, t paxos.Timer) bool {
	// The node decides whether a checkpoint is due. With a threshold of 0, it does not wait for
	// more bytes of commands.
	node.Config.CheckpointBytes = c.intervalBytes()
	if c.isUrgent(node.Replica) || c.isUrgentForStore() {
		node.Config.CheckpointBytes = 0
	}

	replayTime := c.replayTime
	// No-ops and tiny commands make the log grow far beyond the bytes of its commands.
	if replayTime >= c.replayBudget() || c.wal.Size() >= c.maxPinnedBytes() {
		node.Config.CheckpointBytes = 0
	}

	snapshot := node.Snapshot()
	if snapshot == nil {
		c.failed = false // a peer's snapshot has truncated the log
		return false
	}

	c.writing = true
	c.background(func() (finish func()) {
		s := &Snapshot{timer: t, Slot: snapshot.Slot, State: snapshot.State(), replayTime: replayTime}
		if _, sum, inFile := disk.Kept(s.State.Machine); inFile {
			s.Checksum = sum
		} else {
			s.Checksum = journal.SumText(s.State.Machine)
		}
		s.err = c.wal.Store(s.Slot, s.State.Machine)
		return func() { c.written(s) }
	})
	return true
}

// IsWriting reports whether a snapshot is being written.
func (c *Checkpointer) IsWriting() bool { return c.writing }

// Finish ends the writing of a snapshot, and reports whether it is stored. After a failure the log
// keeps growing, until IsOverdue: without the file, the event loop itself would have to write the
// snapshot.
func (c *Checkpointer) Finish(s *Snapshot) (ok bool) {
	c.writing, c.failed = false, s.err != nil
	if c.failed {
		c.env.Log.Warn("checkpoint skipped: cannot write the snapshot", "reason", s.err)
	}
	return !c.failed
}

// Discard removes a snapshot that does not become a checkpoint.
func (c *Checkpointer) Discard(s *Snapshot) {
	c.wal.Discard(s.State.Machine)
	c.Postpone(s.timer)
}

// Commit returns how many slots before a snapshot stay in the log. The caller must pass that to
// Node.Compact. missing is the first slot that a peer may lack, and pinned the first that one has
// asked to keep.
func (c *Checkpointer) Commit(s *Snapshot, r *paxos.Replica, missing, pinned paxos.Slot) (window paxos.Slot) {
	window, size := c.retention(missing, pinned).apply(r, s.Slot)
	c.retainedBytes = min(size, c.maxPinnedBytes())
	c.replayTime -= s.replayTime // the commands since the fork count toward the next checkpoint
	return window
}

// isUrgent reports whether the last checkpoint is outdated or unreadable, however short the log is.
func (c *Checkpointer) isUrgent(r *paxos.Replica) bool {
	return c.VotersChanged(r) || c.LacksUpgrade() || c.unreadable != 0
}

// ObserveUpgrades records the number of upgrades that the state machine has applied below a slot.
func (c *Checkpointer) ObserveUpgrades(upgrades uint64, below paxos.Slot) {
	if upgrades != c.upgrades && upgrades != 0 { // installing a snapshot resets the number
		c.upgradedBelow = below
	}
	c.upgrades = upgrades
}

// LacksUpgrade reports whether the last checkpoint predates an upgrade of the state machine or of
// the sessions. Until the next one, a binary that has dropped the old version cannot start or join,
// and one that predates upgrades could join and diverge.
func (c *Checkpointer) LacksUpgrade() bool { return c.wal.Durable().Slot < c.upgradedBelow }

// VotersChanged reports whether the voters have changed since the last checkpoint. A node restored
// from that checkpoint would not know the current voters, so the next one is urgent: until then it
// is not safe to replace another data directory.
func (c *Checkpointer) VotersChanged(r *paxos.Replica) bool {
	stored := c.wal.Durable()
	return r != nil && slices.ContainsFunc(r.Voters, func(v paxos.Voter) bool {
		return v.From <= r.Slot && (stored.Slot < v.From || !slices.Contains(stored.State.Voters, v))
	})
}

// Postpone sets the CheckpointTimeout again.
func (c *Checkpointer) Postpone(t paxos.Timer) { c.schedule(paxos.CatchupInterval, t) }
