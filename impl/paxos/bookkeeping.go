package paxos

// bookkeeping is the part of a Replica that the specification does not have: caches of its other
// fields, and what decides when a timer has work to do.
type bookkeeping struct {
	members []Address // the current and upcoming voters
	epoch   int       // Voters.epoch when members was computed

	askedSlot         Slot // the slot that AskMissing requested last
	retransmitPending bool // an EarlyRetransmit timer is set
	readTimerSet      bool // a Retransmit timer is set for reads

	dueSlot    Slot // the first free slot at the last CatchupTimeout, or 0; see gap.go
	gapPending bool // a GapTimeout is set

	checkpoint Slot // Slot at the last checkpoint
	inputBytes int  // bytes executed since then
}
