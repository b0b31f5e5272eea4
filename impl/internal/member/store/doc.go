// Package store lets an application's database take the place of a checkpoint's snapshot. The
// database lives in a numbered directory, and the log holds only a [Reference] to that. Each commit
// stores a [Mark] with the rest of the replicated state.
//
// Guarantees: a store that the synced log refers to is never removed. A store that has lost
// commits, or belongs to another log, is never used. After its first failure, a store gets no call
// but Close.
//
// The caller must commit a store up to a slot before it appends the checkpoint of that slot.
package store
