// Package store lets an application's database take the place of a checkpoint's snapshot. The
// database lives in a numbered directory, and the log holds only a [Reference] to that. Each commit
// stores a [Mark] with the rest of the replicated state.
//
// Guarantees: a store that the synced log refers to is never removed. A store that has lost
// commits, or belongs to another log, is never used. After its first failure, a store gets no call
// but Close.
//
// The caller must commit a store up to a slot before it appends the checkpoint of that slot.
//
// The proof of package paxos does not model a store. These duties keep a member within its model:
//
//   - The caller completes a Welcome only from a view of the state of its slot.
//   - The store may have committed a later slot than the log's checkpoint. The caller then writes
//     the checkpoint of that slot before it starts the node. If the log has all decisions below the
//     slot, this is the write of a replay followed by Compact.
//   - Otherwise the caller also sets First to that slot, because the node would serve its votes in
//     the slots between as decisions. This is the write of a node that gets a Welcome. It is valid
//     because the store has applied only decided commands, so the log need not be synced before a
//     commit.
package store
