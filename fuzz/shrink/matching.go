package shrink

import (
	"slices"

	"multipaxos/impl/sim"
)

// A matching says how a script tells apart the pending messages of one type on one link.
type matching int

const (
	// byContent prefers an equal message, and then one of the same slot.
	byContent matching = iota

	// bySender prefers a message from the same event of the script, and then is like byContent. It
	// repeats a simulation's run, although a schedule has other operations and sessions, so that
	// its messages differ from the recorded ones.
	bySender

	// bySenderOrLatest otherwise delivers the latest message. Removing a part of a script changes slots
	// and ballots, so that an equal message is often a leftover. A drop takes no other message,
	// because a later event may need that message.
	bySenderOrLatest

	// onlyBySender takes no other message, so the effects of a removed event vanish with the event.
	onlyBySender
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

	// pending is a copy of the pending events, by rank. An act changes few of them, so updating the
	// copy costs far less than reading them all for each event of the script.
	pending []*sim.Pending
}

// score rates a pending message whose content has a positive similarity to that of ev.
func (m *matcher) score(ev *event, p *sim.Pending, similarity int) int {
	switch {
	case m.matching == byContent:
		return similarity
	case m.senders[p.Message] == ev.sender:
		return senderBonus + similarity
	case m.matching == bySender:
		return similarity
	case m.matching == bySenderOrLatest && ev.kind == sim.Deliver:
		return int(p.Message)
	}
	return 0
}

// update brings the pending events up to date, and attributes the new messages to the last event.
// Their IDs are the highest.
func (m *matcher) update(v sim.View) {
	changes := v.Changes()
	if m.pending == nil {
		m.pending, changes = make([]*sim.Pending, v.Len()), nil
	}
	for _, c := range changes {
		if c.IsNew {
			m.pending = slices.Insert(m.pending, c.Rank, nil)
		} else {
			m.pending = slices.Delete(m.pending, c.Rank, c.Rank+1)
		}
	}
	for rank, p := range m.pending {
		if p != nil {
			continue
		}
		m.pending[rank] = new(v.Pending(rank))
		for id := int(m.pending[rank].Message); len(m.senders) <= id; {
			m.senders = append(m.senders, m.lastID)
		}
	}
}

// find returns the pending event that matches ev best: its rank among all events, and among those
// that the act can select.
func (m *matcher) find(v sim.View, ev *event) (overall, rank int, ok bool) {
	best, isMessage := 0, ev.isMessage()
	for i, p := range m.pending {
		if isMessage && p.Node != ev.envelope.To || !v.Counts(ev.kind, i) {
			continue
		}
		if p.Kind == sim.ClientTurn { // a client may have moved to another node
			*p = v.Pending(i)
		}
		like := ev.similarity(v, p)
		if like > 0 && isMessage {
			like = m.score(ev, p, like)
		}
		if like > best {
			best, overall = like, i
		}
	}
	for i := range overall {
		rank += toInt(v.Counts(ev.kind, i))
	}
	return overall, rank, best > 0
}

// noteUsed makes ev describe the message that its act selects, so that later runs find it again.
func (m *matcher) noteUsed(v sim.View, ev *event, a sim.Act) {
	m.lastID = ev.id
	if m.tracksSenders() && ev.isMessage() {
		p, _ := v.Target(a)
		ev.envelope, ev.sender = p.Envelope, m.senders[p.Message]
	}
}
