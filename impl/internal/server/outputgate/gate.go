// Package outputgate holds a member's rule that output waits for its writes.
//
// A crash loses the writes that are not synced. If a message or a response had already reported one
// of them, the node would break a promise or forget a vote on which others rely. So no output of a
// step takes effect before the writes of that step and of all earlier ones are durable. The rule
// has no exception.
package outputgate

import "multipaxos/impl/paxos"

// A Gate decides when a node's output may take effect. The zero value is for a synced log.
type Gate struct {
	unsynced bool
	failed   bool
	ownVotes []paxos.Accepted
}

// IsOpen reports whether the output of all steps so far may leave.
func (g *Gate) IsOpen() bool { return !g.unsynced && !g.failed }

// Step takes the effects of a step. It must be called before their output is queued.
func (g *Gate) Step(out *paxos.Out) {
	if len(out.Writes) > 0 {
		g.unsynced = true
	}
}

// RequireSync closes the gate until the next sync, for a change of the log that no step has made.
func (g *Gate) RequireSync() { g.unsynced = true }

// HoldOwnVote takes a message of the node to itself, and reports whether the gate keeps it. The
// node's own vote could complete a quorum, and the state machine would apply a command that a crash
// can still undo.
func (g *Gate) HoldOwnVote(message paxos.Message) bool {
	vote, isVote := message.(paxos.Accepted)
	if !isVote || g.IsOpen() {
		return false
	}
	g.ownVotes = append(g.ownVotes, vote)
	return true
}

// Synced takes the outcome of a sync of all writes so far, and returns the own votes that may count
// now. A failure closes the gate for good: a later fsync may succeed although the writes are lost.
func (g *Gate) Synced(succeeded bool) []paxos.Accepted {
	if !succeeded || g.failed {
		g.failed = true
		return nil
	}

	votes := g.ownVotes
	g.ownVotes = nil
	g.unsynced = false
	return votes
}
