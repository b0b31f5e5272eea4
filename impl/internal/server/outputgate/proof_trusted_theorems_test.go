//go:build proof

package outputgate

// This file proves the gate against a disk that loses unsynced writes. The theorems are an induction
// over the invariant tracksLog, which need not be trusted. The proof language is that of impl/paxos.

import "multipaxos/impl/paxos"

//proof:total
//proof:abstract paxos.Slots

// The log is a sequence of writes. These count its prefixes.
var (
	written  uint64 // all writes so far
	durable  uint64 // those that survive a crash
	reported uint64 // those on which output that has taken effect may depend

	damaged bool // a sync has failed, so later ones guarantee nothing
)

// castAfter returns the number of writes up to and including that of a vote.
//
//proof:unknown
func castAfter(vote paxos.Accepted) (writes uint64) { return }

// event proves that no output depends on a write that can be lost, if all output leaves whenever
// the gate is open.
func event(g *Gate, happen func()) {
	given(func() { tracksLog(g) })
	happen()
	if g.IsOpen() {
		reported = max(reported, written)
	}
	check(func() {
		holds("Output must wait until the writes before it are durable.", reported <= durable)
		tracksLog(g)
	})
}

// A member starts with a log that has at least the durable writes, and syncs it.
//
//proof:theorem
func proveRestart(recovered uint64) {
	assume("Premise", reported <= durable)
	assume("DurableSync", recovered >= durable)
	written, durable, damaged = recovered, recovered, false
	g := &Gate{}
	check(func() { tracksLog(g) })
}

//proof:theorem
func proveStep(g *Gate, out paxos.Out, writes uint64) {
	assume("GateSeesAll", writes == 0 || len(out.Writes) > 0)
	event(g, func() {
		written += writes
		g.Step(&out)
	})
}

//proof:theorem
func proveRequireSync(g *Gate, writes uint64) {
	event(g, func() {
		written += writes
		g.RequireSync()
	})
}

// A vote of the node for itself counts at once, unless the gate holds it.
//
//proof:theorem
func proveOwnVote(g *Gate, message paxos.Message) {
	vote, isVote := message.(paxos.Accepted)
	assume("GateSeesAll", !isVote || castAfter(vote) <= written)
	event(g, func() {
		if held := g.HoldOwnVote(message); isVote && !held {
			reported = max(reported, castAfter(vote))
		}
	})
}

// Each vote that a sync releases counts; i selects any of them.
//
//proof:theorem
func proveSync(g *Gate, succeeded bool, i int) {
	event(g, func() {
		damaged = damaged || !succeeded
		if !damaged {
			durable = written
		}
		if votes := g.Synced(succeeded); 0 <= i && i < len(votes) {
			reported = max(reported, castAfter(votes[i]))
		}
		open := g.IsOpen()
		holds("A sync must open the gate, unless one has failed.", open == !damaged)
	})
}
