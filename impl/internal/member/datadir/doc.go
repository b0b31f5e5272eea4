// Package datadir opens a member's data directory, and prepares the state with which the node
// starts: its checkpoint, a backup, or the state machine's initial state.
//
// Guarantees: an empty directory is initialized only if the node is to bootstrap or to join. A
// backup never replaces the state of a cluster, and a restore that was interrupted is never
// forgotten. Small files are replaced atomically.
//
// Package disk has the write-ahead log itself. Once the node has started, only package stepper
// appends to the log, syncs it and closes it.
package datadir
