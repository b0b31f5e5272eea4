package episode

import (
	"fmt"

	"multipaxos/fuzz/episode/steer"
	"multipaxos/impl/sim"
)

// This file has the moves that concern messages and links. The simulator knows nothing of the cuts:
// a message on a cut link stays in flight only because no move delivers it.
//
// A move acts on m.node, which the last digit of the list has selected; m.other is the node that
// was selected before. In the text of a Result, NODE stands for m.node.

// maxDeliveries bounds a move, because a bug can make the nodes exchange messages for ever.
const maxDeliveries = 100

var (
	stoppedAtLimit = Result{Done, fmt.Sprintf("stopped at its limit of %d messages", maxDeliveries)}
	noMessage      = nothingToDo("no message can reach NODE")
)

// canArrive reports whether an event is a message that is neither held back nor on a cut link.
func (m *mover) canArrive(e sim.Pending) bool {
	return e.Envelope.Message != nil && !m.cut[e.Envelope.From].Has(e.Node) && !m.held[e.ID]
}

// isLocal reports whether an event is a message that a node has sent to itself.
func isLocal(e sim.Pending) bool { return e.Envelope.From == e.Node }

// deliverWhile delivers the wanted messages that can arrive, in order.
func (m *mover) deliverWhile(wanted func(sim.Pending) bool) Result {
	arrives := func(e sim.Pending) bool { return m.canArrive(e) && wanted(e) }
	for delivered := range maxDeliveries {
		if !m.Trigger(arrives) {
			return doneIf(delivered > 0, "no message can arrive")
		}
	}
	if _, hasMore := m.Find(arrives); hasMore {
		return stoppedAtLimit
	}
	return done
}

func (m *mover) deliverUntilQuiet() Result {
	return m.deliverWhile(func(sim.Pending) bool { return true })
}

func (m *mover) deliverOneHop() Result {
	var last uint64 // later events have higher IDs
	for rank := range m.Ranks() {
		last = max(last, m.View.Pending(rank).ID)
	}
	return m.deliverWhile(func(e sim.Pending) bool { return e.ID <= last })
}

// nextRemote returns the rank of the next message that can reach the node from another node.
func (m *mover) nextRemote() (rank int, found bool) {
	return m.Find(func(e sim.Pending) bool { return m.canArrive(e) && e.Node == m.node && !isLocal(e) })
}

// actOnMessage applies an act to the node's next message.
func (m *mover) actOnMessage(k sim.ActKind, how uint8) Result {
	rank, found := m.nextRemote()
	if !found {
		return noMessage
	}
	a := m.ActOn(k, rank)
	a.How = how
	m.Do(a)
	return doneIf(!m.View.Impossible(), "NODE has rejected the message without a step")
}

func (m *mover) holdBack() Result {
	rank, found := m.nextRemote()
	if !found {
		return noMessage
	}
	m.held[m.View.Pending(rank).ID] = true
	return done
}

// loseAll also drops the messages that are held back, or wait on a cut link.
func (m *mover) loseAll() Result {
	drop := sim.Act{Kind: sim.Drop}
	for lost := 0; ; lost++ {
		if _, found := m.View.Target(drop); !found {
			return doneIf(lost > 0, "no message is in flight")
		}
		m.Do(drop)
	}
}

func (m *mover) partition() Result {
	for _, a := range m.Nodes {
		m.cut[a] = m.cut[a].With(m.node)
	}
	m.cut[m.node] = steer.AllBut(m.node)
	return doneIf(len(m.Nodes) > 1, "there is no other node")
}

func (m *mover) cutLink() Result {
	if m.other == m.node {
		return nothingToDo("a link needs two nodes")
	}
	m.cut[m.other] = m.cut[m.other].With(m.node)
	return done
}

func (m *mover) heal() Result {
	clear(m.cut[:])
	clear(m.held)
	return done
}
