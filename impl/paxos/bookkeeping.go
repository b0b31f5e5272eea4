package paxos

// bookkeeping is the part of a Replica that the TLA+ specification does not have. Some of its
// fields cache what follows from the Replica's other fields. The rest decide when a timer has work
// to do, which the specification leaves open.
type bookkeeping struct {
	members []Address // the current and upcoming voters
	epoch   int       // Voters.epoch when members was computed

	askedSlot         Slot // the slot that AskMissing requested last
	retransmitPending bool // an EarlyRetransmit timer is set
	readTimerSet      bool // a Retransmit timer is set for reads

	dueSlot    Slot // the Replica watches the slots below dueSlot for a gap; see gap.go
	gapPending bool // a GapTimeout is set: the Replica is about to fill a gap

	checkpoint Slot // Replica.Slot at the last checkpoint
	inputBytes int  // bytes of input executed since then
}
