package roster

import (
	"multipaxos/impl/paxos"
)

// This file is needed only while a peer runs release 5 or older.

// MayRunRelease5 reports whether a peer has not shown that it runs a later release.
func (r *Roster) MayRunRelease5(a paxos.NodeID) bool {
	return a != r.env.Self && r.peers[a].MayBeRelease5()
}
