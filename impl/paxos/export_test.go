package paxos

// MaxSlot is the highest valid slot.
const MaxSlot = maxSlot

// Age advances the node's role IDs as if it had started that many more roles.
func (n *Node) Age(roles uint64) { n.lastID += RoleID(roles) }

const BallotStride = ballotStride
