// Package membership tracks who the members are, and makes changes to them safe. The protocol can
// add or remove any node at any time, even if that stops the cluster.
//
// Guarantees: a [Promoter] asks for this node's vote only when it has caught up. A [Remover]
// proposes a removal only if the remaining members have a quorum, and reports it as done only when
// a majority of them would still know of it after a restart.
//
// Both need read barriers (package reads), so that they act on the current members.
package membership
