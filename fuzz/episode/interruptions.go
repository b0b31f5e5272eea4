package episode

import (
	"slices"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// An interruption is a step of a walk other than a delivery: a timer, a call, an election or a
// fault. It happens at or near the given node.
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
			e := w.view.Pending(rank) // A client may have moved to another node since its turn was scanned.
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
