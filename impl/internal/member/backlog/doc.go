// Package backlog bounds what a member keeps, and what it asks for, while its state machine lags.
//
// It does so only by telling the caller to drop a Paxos message, which the protocol tolerates.
//
// Guarantees: the votes and the decisions that are not applied each stay within
// Limits.BacklogBytes, apart from what one leader has in flight. A message for the first unapplied
// slot is never dropped, and each proposal passes eventually, so a member whose state machine runs
// makes progress.
package backlog
