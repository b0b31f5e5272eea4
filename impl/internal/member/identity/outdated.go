package identity

import (
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// This file refuses the nodes that are too old to run beside this one, on any network. Their frames
// can be decoded, but their behaviour would be misunderstood: the oldest ignore the switch to
// session protocol 2, and so end up with another state.

// observeRelease looks for the marks of such a node. Up to release 4, frames have no stamp. Up to
// release 9, the response to a ping lacks KnowsDeadlines.
func (g *Guard) observeRelease(in *peermsg.Part) {
	pong, isPong := in.Message.(peermsg.PongCondition)
	switch {
	case in.Stamp.State == peermsg.Unstamped, isPong && !pong.Condition.KnowsDeadlines:
		if !g.outdated.Has(in.From) {
			g.env.Log.Error(
				"rejecting a node of release 9 or older: stop all nodes, and start them with the new binary",
				"peer", in.From.String())
		}
		g.outdated = g.outdated.With(in.From)
	case isPong:
		g.outdated &^= paxos.AddressesOf(in.From)
	}
}

// IsOutdated reports whether a peer is refused because of its release. Only its response to a ping
// can end that.
func (g *Guard) IsOutdated(peer paxos.NodeID) bool { return g.outdated.Has(peer) }
