package oracle

import "multipaxos/impl/internal/fullsim/env"

// LeftService reports whether a node with an unreadable store is quarantined, and says why. It is
// called while commands are submitted, and gives the node as long as Awaited does, for each of two
// comparisons.
func (d *Divergence) LeftService(n *env.Node) bool {
	if n.Up() && n.Server.Status.Quarantined && n.Server.Status.Unreadable != "" {
		return true
	}
	since := d.world.Now - 2*d.detectionTime()
	if d.injectedAt < since && d.world.CalmSince(since) {
		d.violate(propertyDivergence, "%v has been unable to read its store for %v, and still serves. %s", n,
			d.world.Now-d.injectedAt, d.world.Describe())
	}
	return false
}
