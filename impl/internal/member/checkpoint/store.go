package checkpoint

import "multipaxos/impl/paxos"

// A peer that lags far behind gets a Welcome, the message with the state of the last checkpoint.
// But if the state is in a store, the application's database, only the current state can be read.
// To send its state, a member therefore needs a moment at which the two are the same. It writes a
// checkpoint without waiting for more commands, and applies nothing until the record is appended.
//
// Invariant: commands wait for that only while a checkpoint is being written, so they go on if the
// checkpoint fails.

// ObserveCommit records the slot of a store's last commit, and the size of its store.Mark.
func (c *Checkpointer) ObserveCommit(slot paxos.Slot, markBytes int) {
	c.committed, c.markBytes = slot, markBytes
}

// isUrgentForStore reports whether a store needs a checkpoint, however short the log is.
func (c *Checkpointer) isUrgentForStore() bool {
	// The log records a decision only with the next vote, which an idle node does not cast. A start
	// with a commit beyond those decisions drops the retained log, which peers may still need.
	d := c.wal.Durable()
	isAheadOfLog := c.committed > max(d.Slot, d.Decided)
	return isAheadOfLog || len(c.waiters) > 0
}

// Await makes ServeWaiters call f once nothing has been applied since the last checkpoint.
func (c *Checkpointer) Await(f func()) { c.waiters = append(c.waiters, f) }

// HoldsCommands reports whether no command may be applied, because that would outdate the
// checkpoint for which somebody waits.
func (c *Checkpointer) HoldsCommands() bool { return c.writing && len(c.waiters) > 0 }

// ServeWaiters must be called before each job of the state machine, while none is running.
func (c *Checkpointer) ServeWaiters(r *paxos.Replica) {
	if len(c.waiters) == 0 || r == nil || r.Slot != c.wal.Durable().Slot {
		return
	}
	waiters := c.waiters
	c.waiters = nil
	for _, f := range waiters {
		f()
	}
}
