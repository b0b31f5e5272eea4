package paxos

// Paxos requires that no two proposers share a ballot. Ballot.Leader separates the members. But a
// member that starts on a new disk has forgotten which ballots it used, and its earlier disk may
// return, for example when a volume is mounted again. So Ballot.N separates the disks of a member.
//
// The incarnation of a disk is the number of disks that had its member's vote before it. The log
// determines that number, so no two disks of a member share it. Incarnation 0 owns the ballot
// numbers below ballotStride. From there on, N belongs to incarnation N mod ballotStride:
//
//	incarnation 0: 1, 2, ..., 9999, 10000, 20000, ...
//	incarnation 1: 10001, 20001, ...
const ballotStride = 10_000

// nextBallot returns the lowest ballot of the node's disk with a number above after.
//
// Spec: NextBallot.
func (n *Node) nextBallot(after uint64) Ballot {
	k := n.Replica.Voters.incarnation(n.Self, n.Disk)
	if k == 0 && after+1 < ballotStride {
		return Ballot{N: after + 1, Leader: n.Self}
	}
	number := max(after/ballotStride, 1)*ballotStride + k
	if number <= after {
		number += ballotStride
	}
	return Ballot{N: number, Leader: n.Self}
}

// round returns a number that rises by one from each ballot of an incarnation to its next, except
// from 9999 to 10000. Elections use it to rotate the order of the candidates.
func (b Ballot) round() uint64 {
	if b.N < ballotStride {
		return b.N
	}
	return b.N / ballotStride
}

// incarnation returns the number of disks that had the vote of member a before disk.
//
// Spec: Incarnation.
func (v Voters) incarnation(a Address, disk DiskID) (k uint64) {
	for _, e := range v {
		if e.Address != a {
			continue
		}
		if e.Disk == disk {
			break
		}
		if e.Disk != 0 {
			k++
		}
	}
	return k
}
