package model

// This file numbers the ballots. No ballot may be used twice, but a member that loses its disk
// forgets which ballots it has used. So each of its disks gets different ballot numbers.
//
// The disks of a member are counted from 0, in the order in which the log gave them its vote. That
// count is the disk's incarnation. Incarnation k owns the numbers 10000+k, 20000+k and so on.
// Incarnation 0 also owns all numbers below 10000.
//
// The argument voters lists each member's disks. In it, disk 0 stands for a removal.
//
// A method of the empty type today is the current form of a rule that has changed. Calls such as
// c.nextBallot reach it through a wrapper in earlier.go, which knows the old form too.

// BallotStride separates the ballot numbers of a member's disks: see BallotOwner.
const BallotStride = 10_000

// incarnation returns the number of disks that had the vote of member n before disk d.
func incarnation(voters Voters, n Address, d int) (k int) {
	for _, v := range DisksOf(voters, n) {
		if v.Disk == d {
			break
		}
		if v.Disk != 0 {
			k++
		}
	}
	return k
}

// BallotOwner returns the incarnation that owns a ballot number.
func BallotOwner(number int) int {
	if number < BallotStride {
		return 0
	}
	return number % BallotStride
}

// nextBallot returns the lowest ballot of disk d of member n with a number above after.
func (t today) nextBallot(c *Config, voters Voters, n Address, d, after int) Ballot {
	k := incarnation(voters, n, d)
	own := max(after/BallotStride, 1)*BallotStride + k
	switch {
	case k == 0 && after+1 < BallotStride:
		return Ballot{after + 1, n}
	case own > after:
		return Ballot{own, n}
	}
	return Ballot{own + BallotStride, n}
}

// leaderNextBallot returns the Leader's next ballot with a number above after.
func (c *Config) leaderNextBallot(x *Node, after int) Ballot {
	return c.nextBallot(x.Replica.Voters, x.Self, x.Disk.Disk, after)
}

// leaderFenced reports whether the node's disk never leads again: the log has given its member's
// vote to a later disk, or no ballot numbers are left for it.
func (t today) leaderFenced(c *Config, x *Node) bool {
	voters, d := x.Replica.Voters, x.Disk.Disk
	return LatestDisk(voters, x.Self) != d || incarnation(voters, x.Self, d) >= BallotStride
}

// OwnsBallot reports whether the Leader's ballot number belongs to the node's disk.
func (t today) OwnsBallot(c *Config, x *Node) bool {
	return BallotOwner(x.Leader.BallotNum.N) == incarnation(x.Replica.Voters, x.Self, x.Disk.Disk)
}

// Round returns the round of a ballot, which Config.MaxBallot limits. For example, the numbers 1
// and 10001 are in round 1, and 2, 20000 and 20001 are in round 2.
func Round(b Ballot) int {
	if b.N < BallotStride {
		return b.N
	}
	return b.N / BallotStride
}
