package identity

import (
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// This file refuses the nodes that are too old to run beside this one, on any network. Some of their
// frames can be decoded, so they would half work. The oldest ignore the switch to session protocol
// 2, and so end up with another state.

// observeRelease looks for the marks of such a node. Up to release 16, bulk frames have version 3,
// which peermsg.Decode reports like a missing stamp. Up to release 9, the response to an urgent ping
// lacks KnowsDeadlines.
func (g *Guard) observeRelease(in *peermsg.Part) {
	pong, isPong := in.Message.(peermsg.PongCondition)
	_, answersBulkPing := in.Message.(peermsg.PongHeld)
	switch {
	case in.Stamp.State == peermsg.Unstamped, isPong && !pong.Condition.KnowsDeadlines:
		if !g.outdated.Has(in.From) {
			g.env.Log.Error(
				"rejecting a node of release 16 or older: stop all nodes, and start them with the new binary",
				"peer", in.From.String())
		}
		g.outdated = g.outdated.With(in.From)
	case answersBulkPing: // in a bulk frame of the current version
		g.outdated &^= paxos.AddressesOf(in.From)
	}
}

// IsOutdated reports whether a peer is refused because of its release. Only its response to a bulk
// ping can end that.
func (g *Guard) IsOutdated(peer paxos.NodeID) bool { return g.outdated.Has(peer) }
