package episode

import (
	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// A phase says what happens in a part of a walk, and how often. A rare bug needs much of one thing
// and none of another, so each phase draws its own mixture.
//
// A phase also holds messages back, so that they can arrive when their news is stale. Late and
// blocked messages stay in flight, and arrive only now and then.
type phase struct {
	interruptEvery  int // one step in this many is an interruption, although a message could arrive
	anyMessageEvery int // one step in this many delivers any message, even a late or a blocked one
	duplicateEvery  int // one delivery in this many leaves a late copy; 0 means none
	interruptions   []interruption

	reorder    bool                            // messages arrive in random order
	lastLateID uint64                          // messages up to this ID are late: from an earlier phase
	blocked    [steer.NumKinds]paxos.Addresses // by kind of message, the nodes that receive none
}

// choosePhase begins the phase with index i.
func (w *walker) choosePhase(i int) {
	w.Reseed(w.walk.Seed, uint64(1+i)<<8|uint64(w.walk.Phases[i]))
	w.phase = phase{
		interruptEvery:  steer.OneOf(w.Dice, 2, 4, 8, 16),
		anyMessageEvery: steer.OneOf(w.Dice, 2, 4, 8, 16, 32),
		duplicateEvery:  steer.OneOf(w.Dice, 0, 0, 4, 16),
		interruptions:   w.chooseInterruptions(),
		reorder:         w.OneIn(2),
	}

	// The messages of earlier phases are late, except for the last few.
	w.phase.lastLateID = w.lastID - min(w.lastID, steer.OneOf[uint64](w.Dice, 0, 0, 0, 4, 4, 8, 8, 16, 16))
	w.chooseLinks()
}

// chooseInterruptions returns a random subset of the interruptions. It is never empty.
func (w *walker) chooseInterruptions() (chosen []interruption) {
	for _, candidate := range []struct {
		percent int // the share of the phases
		do      interruption
	}{
		{100, w.timer()},
		{60, w.timer(paxos.CatchupTimeout, paxos.Retransmit, paxos.EarlyRetransmit, paxos.GapTimeout)},
		{70, w.timer(paxos.CheckpointTimeout)},
		{50, w.timer(paxos.FollowTimeout, paxos.Heartbeat)}, // a node stalls only after several
		{70, w.clientTurn(false)},
		{50, w.clientTurn(false)}, // twice, so that calls are frequent in some phases
		{70, w.clientTurn(true)},
		{50, func(paxos.Address) { w.chooseLinks() }},
		{70, w.actOnNode(sim.Campaign)},
		{70, w.actOnNode(sim.Campaign)}, // likewise
		{10, w.actOnNode(sim.Kill)},     // seldom, because a restart ends most rare states
		{70, w.wipeSparedDisk},
		{25, w.actOnAny(sim.Return)},
		{10, w.removeMember},
		{10, w.actOnAny(sim.Retry)},
		{25, w.actOnAny(sim.Abandon)},
	} {
		if w.Chance(candidate.percent) {
			chosen = append(chosen, candidate.do)
		}
	}
	return chosen
}

// chooseLinks cuts off up to half of the nodes, and blocks a few kinds of messages to others.
func (w *walker) chooseLinks() {
	var cutOff paxos.Addresses
	for range w.Random.IntN(len(w.nodes)/2 + 1) {
		cutOff = cutOff.With(steer.OneOf(w.Dice, w.nodes...))
	}

	blockEvery := steer.OneOf(w.Dice, 3, 6, 12, 24)
	for k := range w.phase.blocked {
		w.phase.blocked[k] = cutOff
		if w.OneIn(blockEvery) {
			w.phase.blocked[k] |= paxos.Addresses(w.Random.Uint32() | w.Random.Uint32()) // three nodes in four
		}
	}
	for rank := range w.events {
		w.classify(rank)
	}
}
