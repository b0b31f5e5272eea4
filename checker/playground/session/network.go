package session

import (
	"fmt"
	"slices"

	"multipaxos/impl/paxos"
)

// A network makes the moves that would only distract a reader. They are ordinary moves, so a run
// means the same with any network.
type network struct {
	deliversOwn     bool // a node's messages to itself arrive at once
	dropsBlocked    bool // messages over a cut link, or to a node that is down, are lost at once
	dropsHeartbeats bool
}

// set applies a directive of a script.
func (n *network) set(directive string) error {
	switch directive {
	case "hold own messages":
		n.deliversOwn = false
	case "drop heartbeats":
		n.dropsHeartbeats = true
	default:
		return fmt.Errorf("unknown directive %q", directive)
	}
	return nil
}

// maxTidyMoves ends a series of moves in which a faulty node keeps sending messages to itself.
const maxTidyMoves = 100

// tidy makes the moves of the network.
func (r *run) tidy(n network) {
	for range maxTidyMoves {
		move := r.nextTidyMove(n)
		if move == "" {
			return
		}
		r.makeMove(move)
	}
}

func (r *run) nextTidyMove(n network) string {
	for id, e := range r.messages.All() {
		if verb := r.fateOf(e, n); verb != "" {
			return verb + " " + r.world.SelectMessage(id)
		}
	}
	return ""
}

// fateOf returns the verb that the network applies to a message, or "" if that is up to the reader.
func (r *run) fateOf(e paxos.Envelope, n network) string {
	_, isHeartbeat := e.Message.(paxos.Active)
	isCut := slices.Contains(r.cuts, [2]string{min(e.From, e.To).String(), max(e.From, e.To).String()})
	switch {
	case n.dropsBlocked && (isCut || !r.isUp(e.To)), n.dropsHeartbeats && isHeartbeat:
		return "drop"
	case n.deliversOwn && e.From == e.To && r.isUp(e.To):
		return "deliver"
	}
	return ""
}

func (r *run) isUp(a paxos.Address) bool {
	return int(a) <= len(r.world.Members) && r.world.Members[a-1].Node != nil
}
