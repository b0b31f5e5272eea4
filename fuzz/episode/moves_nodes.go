package episode

import (
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// This file has the moves that concern nodes, clients, disks and members. A move acts on m.node,
// which the last digit has selected; m.other is the node that was selected before. In the text of a
// Result, NODE and OTHER stand for those two.
//
// The simulator answers an impossible act with its earliest event, which may be a message on a cut
// link. So each move first makes sure that its act is possible.

// actOnNode applies an act to the selected node. Acts number the nodes from 0, and the kind of the
// act says what how means.
func (m *mover) actOnNode(k sim.ActKind, how uint8) Result {
	m.Do(sim.Act{Kind: k, Which: uint8(m.node - 1), How: how})
	return done
}

// bringUp makes the node the leader, and lets all nodes catch up. It also bootstraps a new cluster.
func (m *mover) bringUp() Result {
	for round := range 24 {
		m.deliverUntilQuiet()
		l, lagging := m.LeaderRole(m.node), m.Lagging(m.node)
		leads := l != nil && l.Leads()
		switch {
		case leads && lagging == 0:
			// The simulator spares a disk only if the other disks know the current voters.
			for _, a := range m.Nodes {
				m.snapshot(a)
				m.snapshot(a) // the first snapshot may be of an earlier state
			}
			return done
		case l != nil && !leads && l.Scout == nil:
			m.campaign()
		case lagging == 0 || round%3 == 2: // the leader may have to retransmit
			m.fire(paxos.AddressesOf(m.node))
		default:
			m.fire(lagging)
		}
	}
	return Result{Done, "gave up: NODE does not lead, or a node stays behind"}
}

func (m *mover) campaign() Result {
	if m.LeaderRole(m.node) == nil {
		return nothingToDo("NODE has no vote yet")
	}
	return m.actOnNode(sim.Campaign, 0)
}

// clientTurn lets a client of the node call, or retry if its call is still open. The node's second
// client only reads if reads bypass the log (see Calls).
func (m *mover) clientTurn(bySecond bool) Result {
	found := m.Trigger(func(e sim.Pending) bool {
		return e.Kind == sim.ClientTurn && e.Node == m.node && bySecond == (e.Client >= len(m.Nodes))
	})
	return doneIf(found, "NODE has no such client")
}

// actOnCall applies Abandon or Retry to a call that waits at a node. A retry goes to m.node.
func (m *mover) actOnCall(k sim.ActKind, at paxos.Address) Result {
	for which, client := range m.View.Waiting() {
		isTurn := func(e sim.Pending) bool { return e.Kind == sim.ClientTurn && e.Client == client && e.Node == at }
		if _, found := m.Find(isTurn); found {
			m.Do(sim.Act{Kind: k, Which: uint8(which), How: uint8(m.node - 1)})
			return done
		}
	}
	return nothingToDo("no call waits there")
}

func (m *mover) snapshot(node paxos.Address) Result {
	return doneIf(m.Checkpoint(node), "no snapshot is due")
}

// fire fires the earliest timer of these nodes.
func (m *mover) fire(nodes paxos.Addresses) Result {
	found := m.Trigger(func(e sim.Pending) bool { return e.Kind == sim.Alarm && nodes.Has(e.Node) })
	return doneIf(found, "no timer is set")
}

func (m *mover) wipe() Result {
	if !m.EraseDisk(m.node) {
		return refused("the disk has no vote yet, or the other disks could not go on without it")
	}
	return done
}

// previousDisk lets the simulator choose among the nodes that have had another disk. Usually there
// is only one.
func (m *mover) previousDisk() Result {
	switch {
	case !m.HasLostDisk():
		return nothingToDo("each node runs on its first disk")
	case !slices.ContainsFunc(m.Nodes, m.View.MaySwapDisk):
		return refused("the other disks could not go on without its current one")
	}
	return m.actOnNode(sim.Return, 0)
}

// proposeRemoval lets m.other propose to remove m.node: in "13r", N1 proposes to remove N3.
func (m *mover) proposeRemoval() Result {
	switch {
	case m.walker.mayProposeRemoval(m.other) && m.View.MayRemove(m.node, m.other):
		return m.actOnNode(sim.Remove, uint8(m.other-1))
	case m.View.Node(m.other) == nil:
		return nothingToDo("OTHER is down")
	case m.View.Node(m.other).Replica == nil:
		return nothingToDo("OTHER has not joined yet")
	case m.walker.isRemoved(m.node):
		return nothingToDo("NODE is no member")
	}
	return refused("too few voters might remain")
}

// askToJoin lets the node ask for a vote. A removed node needs an empty disk for that.
func (m *mover) askToJoin() Result {
	isRemoved := m.walker.isRemoved(m.node)
	switch {
	case isRemoved && m.EraseDisk(m.node):
		return done
	case m.View.Node(m.node) == nil: // its restart is behind more events than an act can reach
		return nothingToDo("NODE is down")
	case m.View.Node(m.node).Acceptor == nil:
		return m.fire(paxos.AddressesOf(m.node)) // its timer repeats its Join
	case isRemoved:
		return refused("the other disks could not go on without that of NODE")
	}
	return nothingToDo("NODE is a member")
}

// walkOnePhase takes one phase from the walk. Half of the phases remain for the end of the run.
func (m *mover) walkOnePhase() Result {
	w := m.walker
	end := (w.steps/phaseSteps + 1) * phaseSteps
	if end > WalkPhases/2*phaseSteps {
		return notPlayed("a list may take only half of the walk's phases")
	}
	for w.steps < end || !w.isBetweenSteps() {
		a, _ := w.Next(m.View)
		m.Do(a)
	}
	return done
}
