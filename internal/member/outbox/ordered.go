package outbox

import (
	"multipaxos/impl/paxos"
	"multipaxos/internal/member/peermsg"
)

// SendAfterDecisions queues a message on the connection that carries the latest decisions.
func (o *Outbox) SendAfterDecisions(to paxos.NodeID, m peermsg.Message) {
	if _, bulk := o.BusyConnections(to); bulk {
		o.SendBulk(to, m)
	} else {
		o.SendUrgent(to, m)
	}
}
