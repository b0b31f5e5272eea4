package member

import (
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// A turn of the event loop handles all waiting inputs, and ends with one fsync. A vote is a write,
// so all output behind it waits for that fsync. A turn therefore handles its Accepts last, when it
// has sent the responses, decisions and pongs that need no fsync. To the protocol, those Accepts
// are delayed messages.
//
// Invariants:
//   - An Accept is handled in the turn that took it, so it shares the same fsync as without the
//     delay. No amount of other work postpones a vote.
//   - Nothing overtakes an Accept that would make it seem lost: neither its decision, nor a timer
//     that judges the leader or asks for missing slots, nor a bulk ping, whose response says that
//     all earlier data has arrived or is lost.

// A voteQueue holds the Accepts of a turn, and the messages that must stay behind them.
type voteQueue struct {
	own    []paxos.Message // from the node's Leader
	parts  []peermsg.Part  // from peers
	lowest paxos.Slot      // the lowest slot of an Accept in parts
}

func (q *voteQueue) isEmpty() bool { return len(q.own)+len(q.parts) == 0 }

// withholds reports whether a peer's message must wait for castVotes, and keeps it if so.
func (q *voteQueue) withholds(part *peermsg.Part) bool {
	accept, isAccept := part.Paxos.(paxos.Accept)
	if !isAccept && (len(q.parts) == 0 || q.mayOvertake(part)) {
		return false
	}
	if isAccept && (len(q.parts) == 0 || accept.Slot < q.lowest) {
		q.lowest = accept.Slot
	}
	q.parts = append(q.parts, *part)
	return true
}

func (q *voteQueue) mayOvertake(part *peermsg.Part) bool {
	switch message := part.Message.(type) {
	case peermsg.VoteDecided:
		return message.Slot < q.lowest
	case peermsg.Ping:
		return message.Number&peermsg.UrgentPing != 0
	case peermsg.LeadRequest:
		return false // the new ballot would reject the old leader's last proposals
	}
	decision, isDecision := part.Paxos.(paxos.Decision)
	return !isDecision || decision.Slot < q.lowest
}

// castVotes sends the output that needs no fsync, and then handles the messages that have waited.
func (m *core) castVotes() {
	if m.votes.isEmpty() {
		return
	}
	if m.stepper.IsSynced() && m.stepper.Err() == nil {
		m.refreshMembership() // for the status that goes with the responses
		m.stepper.Flush()
		m.driver.deliver()
	}

	q := &m.votes
	for i := range q.parts {
		m.handlePart(&q.parts[i])
	}
	for _, accept := range q.own {
		m.handleMessage(m.env.Self, accept)
	}
	clear(q.parts)
	clear(q.own)
	q.parts, q.own = q.parts[:0], q.own[:0]
}
