package shrink

import (
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file translates an event of a script, such as "kill N2", into an act for the simulator. An
// act has a Kind and two numbers. Which selects the target among those that the kind can have: a
// Drop counts the messages between nodes, and a Kill the nodes that run. How is the kind's
// argument, such as a second node. Both count from 0.

// toAct returns the act for ev, or false if ev cannot happen now. If ev is a message, a timer, a
// client's turn or a restart, the matcher finds it among the pending events.
func (ev event) toAct(v sim.View, pending *matcher) (sim.Act, bool) {
	switch ev.Kind {
	case sim.Step:
		return sim.Act{}, true // the earliest pending event happens
	case sim.Kill, sim.Wipe, sim.Return:
		return ev.crashAct(v)
	case sim.Remove:
		a := sim.Act{Kind: sim.Remove, Which: uint8(ev.Member - 1), How: uint8(ev.Node - 1)}
		return a, int(ev.Member) <= len(v.Members()) && running(v, ev.Node) != nil
	case sim.Retry, sim.Abandon:
		which := slices.Index(v.Waiting(), ev.Client)
		return sim.Act{Kind: ev.Kind, Which: uint8(which), How: uint8(ev.Node - 1)}.Canonical(), which >= 0
	}

	amongAll, amongKind, found := pending.find(v, &ev)
	switch {
	case !found && ev.Action == "ReplicaCampaign":
		// An election needs no timer, so the events that led to the timer can be removed.
		n := running(v, ev.Node)
		return sim.Act{Kind: sim.Campaign, Which: uint8(ev.Node - 1)}, n != nil && n.Leader != nil
	case !found || amongAll > maxRank:
		return sim.Act{}, false
	case ev.Crash != 0: // the node crashes within the step; such an act counts all pending events
		return sim.Act{Kind: ev.Crash, Which: uint8(amongAll), How: uint8(ev.SentBeforeCrash)}, true
	}
	return sim.Act{Kind: ev.Kind, Which: uint8(amongKind)}, true
}

// running returns the roles of a node, or nil if it is down or the cluster has shrunk below it.
func running(v sim.View, a paxos.Address) *paxos.Node {
	if int(a) > len(v.Members()) {
		return nil
	}
	return v.Node(a)
}

// crashAct returns the act that crashes the node, and perhaps changes its disk. The act counts only
// the nodes that it could strike.
func (ev event) crashAct(v sim.View) (sim.Act, bool) {
	canStrike := func(a paxos.NodeID) bool { return v.Node(a) != nil }
	switch ev.Kind {
	case sim.Wipe:
		canStrike = v.Spared
	case sim.Return:
		canStrike = v.MaySwapDisk
	}
	which := 0
	for _, a := range v.Members() {
		if !canStrike(a) {
			continue
		}
		if a == ev.Node {
			return sim.Act{Kind: ev.Kind, Which: uint8(which), How: uint8(ev.Disk)}, true
		}
		which++
	}
	return sim.Act{}, false
}
