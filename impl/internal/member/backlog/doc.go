// Package backlog bounds what a member keeps, and what it asks for, while its state machine lags.
//
// It does so only by telling the caller to drop a Paxos message, which the protocol tolerates.
//
// Guarantees: the votes and the decisions that are not applied each stay within
// Limits.BacklogBytes, apart from what one leader has in flight. A message for the first unapplied
// slot is never dropped, and each proposal passes eventually, so a member whose state machine runs
// makes progress.
//
// # Who waits for a slow member
//
// A slow follower usually delays only its own callers. In these situations, it also delays others:
//
//   - The leader fails, and all remaining voters lag. All callers wait until one of the voters has
//     caught up.
//   - The leader transfers the leadership and chooses the successor itself, as before a shutdown.
//     The caller of TransferLeadership waits, perhaps for seconds, even if another follower is up
//     to date.
//   - There is no majority without the slow member, and the member has reached its limit of
//     unapplied commands, or its disk or link cannot keep up with the log. All callers wait.
//   - There is no majority without the slow member, and the member has yet to apply a membership
//     change. Remove, and perhaps an election, waits until the member has applied the change.
//   - There is no majority without a new member, which has yet to apply the log entry that admits
//     it. All callers wait until it has: see docs/reference/defects.md#adding-a-node.
//   - Another member is cut off from the leader, and gets the log through the slow member. The
//     readers at the other member wait, because the slow member passes on only the commands that it
//     has applied.
//
// A member that has lost its data directory votes again only when it has applied all commands up to
// the log entry that admits the new directory. That admission takes effect a few round trips after
// it is decided. If a second of three members fails before then, writes stop until the second
// member returns.
package backlog
