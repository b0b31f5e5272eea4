package identity

import (
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// This file refuses the nodes whose release is too old to run beside this one, on any network. Some
// of their frames can be decoded, so they would half work. The oldest ignore the switch to session
// protocol 2 (package batch), and so end up with another state.

// observeRelease looks for the signs of such a node. Peers ping each other on two connections: an
// urgent one for control messages, and a bulk one for data. Up to release 16, bulk frames have
// version 3, which peermsg.Decode reports as Unstamped. Up to release 9, the response to an urgent
// ping lacks KnowsDeadlines.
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
