package episode

import (
	"slices"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file draws the phases of a walk, which is a long random run. A rare bug needs much of one
// thing and none of another, so each phase has its own mixture of interruptions: timers, calls,
// elections and faults.
//
// A phase also holds messages back, so that they can arrive when their news is stale. Late and
// blocked messages stay in flight, and arrive only now and then.

// A phase says what happens in a part of a walk, and how often.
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
	stream := uint64(1+i)<<8 | uint64(w.walk.Phases[i]) // so that no phase depends on the draws of another
	w.Reseed(w.walk.Seed, stream)
	w.phase = phase{
		interruptEvery:  steer.OneOf(w.Dice, 2, 4, 8, 16),
		anyMessageEvery: steer.OneOf(w.Dice, 2, 4, 8, 16, 32),
		duplicateEvery:  steer.OneOf(w.Dice, 0, 0, 4, 16),
		interruptions:   w.chooseInterruptions(),
		reorder:         w.OneIn(2),
	}

	// The messages of earlier phases are late, except for the last few.
	lastFew := steer.OneOf[uint64](w.Dice, 0, 0, 0, 4, 4, 8, 8, 16, 16)
	w.phase.lastLateID = w.lastID - min(w.lastID, lastFew)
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
		w.classify(rank) // withholds or releases the messages in flight
	}
}

// An interruption is a timer, a call, an election or a fault. It happens at or near the given node.
// It passes its acts to w.do, and the simulator carries them out afterwards.
type interruption func(paxos.Address)

// timer fires one of the node's timers: one of the given kinds, if there are any.
func (w *walker) timer(only ...paxos.TimerKind) interruption {
	return func(node paxos.Address) {
		w.triggerAny(sim.Alarm, func(rank int) bool {
			return w.events[rank].to == node && (only == nil || slices.Contains(only, w.view.Pending(rank).Timer.Kind))
		})
	}
}

// clientTurn lets a client of the node call or retry. If byReader is set, it is the node's second
// client, which only reads if reads bypass the log (see Calls).
func (w *walker) clientTurn(byReader bool) interruption {
	return func(node paxos.Address) {
		w.triggerAny(sim.ClientTurn, func(rank int) bool {
			e := w.view.Pending(rank) // A client may have moved to another node since its turn was copied.
			isReader := e.Client >= len(w.nodes)
			return e.Node == node && isReader == byReader
		})
	}
}

// actOnNode applies an act to the node.
func (w *walker) actOnNode(k sim.ActKind) interruption {
	return func(node paxos.Address) { w.doAndRestart(sim.Act{Kind: k, Which: uint8(node - 1)}) }
}

// actOnAny applies an act to a random target. The node is the act's second argument: for Remove it
// proposes the removal, and for Retry it gets the call.
func (w *walker) actOnAny(k sim.ActKind) interruption {
	return func(node paxos.Address) {
		w.doAndRestart(sim.Act{Kind: k, Which: uint8(w.Random.Uint32()), How: uint8(node - 1)})
	}
}

// wipeSparedDisk wipes a disk that the cluster can spare. Mostly there is none, and the simulator
// would then trigger the earliest event instead, which uses up the late messages.
func (w *walker) wipeSparedDisk(node paxos.Address) {
	if slices.ContainsFunc(w.nodes, w.view.Spared) {
		w.actOnAny(sim.Wipe)(node)
	}
}

// removeMember lets the node propose the removal of a random member.
func (w *walker) removeMember(node paxos.Address) {
	if w.mayProposeRemoval(node) {
		w.actOnAny(sim.Remove)(node)
	}
}

// mayProposeRemoval reports whether the node knows of enough members.
func (w *walker) mayProposeRemoval(node paxos.Address) bool {
	n := w.view.Node(node)
	return n != nil && n.Replica != nil && n.Replica.Voters.Members(n.Replica.Slot+n.Config.Alpha).Len() > w.minMembers
}

// changeMembers lets a removed node join again, or else proposes a removal. The interruptions do
// both too, but so seldom that few elections overlap with a change.
func (w *walker) changeMembers() {
	spared := slices.DeleteFunc(slices.Clone(w.nodes), func(a paxos.Address) bool { return !w.view.Spared(a) })
	if which := slices.IndexFunc(spared, w.isRemoved); which >= 0 {
		w.doAndRestart(sim.Act{Kind: sim.Wipe, Which: uint8(which)})
		return
	}
	w.removeMember(w.lastNode)
}

// isRemoved reports whether a is no member, according to the node that has executed most.
func (w *walker) isRemoved(a paxos.Address) bool {
	var latest *paxos.Replica
	for _, other := range w.nodes {
		if n := w.view.Node(other); n != nil && n.Replica != nil && (latest == nil || n.Replica.Slot > latest.Slot) {
			latest = n.Replica
		}
	}
	return latest != nil && !latest.Voters.MembersFrom(latest.Slot).Has(a)
}

// doAndRestart is do for an act that may stop a node, which Next then starts.
func (w *walker) doAndRestart(a sim.Act) {
	w.do(a)
	w.mustRestart = a.Kind == sim.Kill || a.Kind == sim.Wipe || a.Kind == sim.Return
}

// triggerAny makes a random wanted event of this kind happen, if there is one.
func (w *walker) triggerAny(k sim.PendingKind, wanted func(rank int) bool) {
	event := steer.Choice{IsRandom: true}
	for rank := range w.ranksOf(k) {
		if wanted(rank) {
			event.Offer(w.Dice, rank)
		}
	}
	if event.Offers > 0 {
		w.lastNode = w.view.Pending(event.Rank).Node
		w.do(sim.Act{Kind: sim.Step, Which: uint8(event.Rank)})
	}
}
