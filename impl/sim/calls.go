package sim

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file hands the clients' calls to the nodes. The clients decide when and where they call; see
// client.go. A command becomes a step of its node at once. A quorum read, which takes no slot of
// the log, waits at the node until the node's next read begins; see reads.go.

// wakeClient lets a client make its next call, or retry the open one. wakeup numbers the client's
// wake-up events, of which only the latest counts.
func (w *world) wakeClient(c *client, wakeup uint64) {
	if w.clients.wake(c, wakeup) {
		w.invoke(c)
	}
}

// call lets a client make the given call.
func (w *world) call(c *client, input string, isRead bool) {
	w.clients.beginCall(c, input, isRead)
	w.invoke(c)
}

// invoke sends the open call to c.node, if that node is up.
func (w *world) invoke(c *client) {
	if !w.clients.attempt(c) {
		return
	}
	if c.isRead {
		c.node.queued = append(c.node.queued, c)
		w.beginRead(c.node)
		return
	}
	w.stats.Steps++
	w.resetOut()
	w.runHandler(func() { c.node.paxos.Invoke(c.id, c.seq, c.input, &w.out) })
	w.finishStep(c.node, trace.Cause{Action: "RequesterSendInvoke", Command: c.command()})
}

// beginRead makes a node's next read (n.ahead) the current one (n.reading), if no read is in
// flight. Otherwise the node may ask ahead, which sends the requests of the next read. The node
// ignores their responses until that read is the current one. A server holds such responses back,
// and a Scheduler can do the same by delaying them.
func (w *world) beginRead(n *node) {
	if !w.clients.prepareRead(n, w.AskAhead, paxos.Slot(len(w.ledger.log)+1)) {
		return
	}
	w.stats.Steps++
	w.resetOut()
	if n.paxos.Replica.Reading != 0 { // a read is in flight
		w.runHandler(func() { n.paxos.AskAhead(n.ahead.number, &w.out) })
		w.finishStep(n, trace.Cause{Action: trace.AskAhead, Read: n.ahead.number})
		return
	}
	n.reading, n.ahead = n.ahead, readRound{}
	w.runHandler(func() { n.paxos.Read(n.reading.number, &w.out) })
	w.finishStep(n, trace.Cause{Action: trace.BeginRead, Read: n.reading.number})
}
