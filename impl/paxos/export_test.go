package paxos

// MaxSlot is the last slot of a log.
const MaxSlot = maxSlot

// Age has a node number its next roles as if it had started so many more.
func (n *Node) Age(roles uint64) { n.lastID += RoleID(roles) }

const BallotStride = ballotStride
