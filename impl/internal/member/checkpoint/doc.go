// Package checkpoint keeps the write-ahead log short. It decides when to write a snapshot of the
// state, writes it in the background, and decides how much of the log stays for peers that lag.
//
// Guarantees: a checkpoint never refers to a snapshot that is not stored, and never waits for a
// peer. The log that it keeps is bounded, and no peer that has died keeps it from being truncated.
//
// The caller must pass each CheckpointTimeout to [Checkpointer.StartIfDue], and must stop applying
// commands while [Checkpointer.IsOverdue].
package checkpoint
