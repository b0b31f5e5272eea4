package shrink

import "multipaxos/impl/sim"

// A matching says how a script tells apart the pending messages of one type on one link.
type matching int

const (
	// byContent prefers an equal message, and then one of the same slot.
	byContent matching = iota

	// bySender prefers a message from the same event of the script, and then is like byContent. It
	// repeats a simulation's run, although a schedule has other operations and sessions, so that
	// its messages differ from the recorded ones.
	bySender

	// bySenderOrLatest otherwise prefers the latest message. Removing a part of a script changes slots
	// and ballots, so that an equal message is often a leftover.
	bySenderOrLatest
)

// A replay says how a run follows its script.
type replay struct {
	matching     matching
	keepsSenders bool // the used events get their senders, even if the matching needs none
	mayPromote   bool // an event that no act reaches is promoted, and not skipped
}

func (r replay) tracksSenders() bool { return r.keepsSenders || r.matching != byContent }

// senderBonus exceeds every similarity of contents, and every ID of a message.
const senderBonus = 1 << 30

// A matcher chooses messages during one run of a script.
type matcher struct {
	replay
	senders []int // by the ID of a message, the id of the event that has sent it
	lastID  int   // the id of the last event that was used
}

// score rates a pending message whose content has a positive similarity to that of ev.
func (m *matcher) score(ev event, p sim.Pending, similarity int) int {
	switch {
	case m.matching == byContent:
		return similarity
	case m.senders[p.Message] == ev.sender:
		return senderBonus + similarity
	case m.matching == bySenderOrLatest:
		return int(p.Message)
	}
	return similarity
}

// noteSent attributes the new messages to the last event. Their IDs are the highest.
func (m *matcher) noteSent(v sim.View) {
	if !m.tracksSenders() {
		return
	}
	for i := range v.Len() {
		for id := int(v.Pending(i).Message); len(m.senders) <= id; {
			m.senders = append(m.senders, m.lastID)
		}
	}
}

// noteUsed makes ev describe the message that its act selects, so that later runs find it again.
func (m *matcher) noteUsed(v sim.View, ev *event, a sim.Act) {
	m.lastID = ev.id
	if m.tracksSenders() && ev.isMessage() {
		p, _ := v.Target(a)
		ev.envelope, ev.sender = p.Envelope, m.senders[p.Message]
	}
}
