package backlog

import (
	"multipaxos/impl/paxos"
)

// This file is needed only while a peer runs release 5 or older.

// AdmitRequest thins out the requests for one missing slot. A Replica that is far behind makes one
// for each new decision, and such a peer responds to each with a whole batch.
func (f *ProposeFilter) AdmitRequest(to paxos.NodeID, slot paxos.Slot) bool {
	if to == f.asked && slot == f.askedFor && f.env.Since(f.askedAt) < f.env.Scaled(paxos.CatchupInterval/2) {
		return false
	}
	f.asked, f.askedFor, f.askedAt = to, slot, f.env.Now
	return true
}
