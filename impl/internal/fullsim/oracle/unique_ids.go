package oracle

import (
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/paxos"
)

// uniqueIDs checks that no two data directories use one ballot, and no two processes one read ID.
type uniqueIDs struct {
	checker
	ballots map[paxos.Ballot]paxos.DiskID
	readers map[[2]uint64]int // Server.Index, by node and read ID
}

func newUniqueIDs(c checker) {
	o := uniqueIDs{c, map[paxos.Ballot]paxos.DiskID{}, map[[2]uint64]int{}}
	c.onMessage(o.checkMessage)
	c.world.On.NewCluster.Do(func() {
		clear(o.ballots)
		clear(o.readers)
	})
}

func (o uniqueIDs) checkMessage(n *env.Node, message paxos.Message) {
	switch m := message.(type) {
	case paxos.Prepare:
		if owner, used := o.ballots[m.BallotNum]; used && owner != n.Disk.ID {
			o.violate(propertyUniqueIDs, "two data directories of %v have campaigned with ballot %v", n, m.BallotNum)
		}
		o.ballots[m.BallotNum] = n.Disk.ID
	case paxos.Ask:
		id := [2]uint64{uint64(n.ID), m.Number}
		if owner, used := o.readers[id]; used && owner != n.Server.Index {
			o.violate(propertyUniqueIDs, "two processes of %v have used read ID %d", n, m.Number)
		}
		o.readers[id] = n.Server.Index
	}
}
