// Package proposer packs commands into batches, one for each slot, and decides when the next batch
// may leave. Each batch in flight occupies a lane, which the protocol sees as a separate client.
//
// Guarantees: a node has at most base.MaxProposals batches in flight, and about Limits.MaxWindow
// bytes. No two batches ever have the same client ID and sequence number, so a batch never gets the
// responses of another.
//
// The caller steps the node with each [Batch], and passes the node's answers back.
package proposer
