// Package leader follows who leads the cluster, and tells a slow leader from a dead one.
//
// Guarantees: a [Tracker] names a leader only on evidence from the last base.ContactTimeout, and
// says that this node leads only if a majority has followed it within that time. A [BulkMonitor]
// suspends the leader timeout only for a bounded time in each slot. A [Referrer] ignores the
// request of a follower only for a bounded time, unless the follower makes progress.
//
// The Tracker and the BulkMonitor only observe: the caller must show them each message that the
// node has handled.
package leader
