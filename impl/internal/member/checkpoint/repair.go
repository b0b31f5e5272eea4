package checkpoint

import "multipaxos/impl/paxos"

// If the snapshot of the last checkpoint is unreadable, the node could not start again, and no peer
// can fetch its state. The state in memory is still right, so the next checkpoint is urgent.

// slotRequestInterval is the time after which another slot is requested, in case the first request
// was dropped.
const slotRequestInterval = 5 * paxos.LeaderTimeout

// ObserveUnreadable is called when the snapshot of the last checkpoint cannot be read.
func (c *Checkpointer) ObserveUnreadable() { c.unreadable = c.wal.Durable().Slot }

// TickRepair calls fillSlot, which must propose an entry without effect, if an unreadable checkpoint
// has all that the node has executed. The node writes a checkpoint only for a later slot than the
// last, and an idle cluster would never decide one.
func (c *Checkpointer) TickRepair(r *paxos.Replica, fillSlot func()) {
	switch {
	case c.unreadable == 0:
	case c.wal.Durable().Slot > c.unreadable:
		c.env.Log.Info("replaced the unreadable snapshot", "slot", c.wal.Durable().Slot)
		c.unreadable = 0
	case r.Slot == c.unreadable && c.env.Since(c.slotRequestedAt) >= c.env.Scaled(slotRequestInterval):
		c.slotRequestedAt = c.env.Now
		fillSlot()
	}
}
