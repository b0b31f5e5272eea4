package shrink

import (
	"reflect"
	"slices"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
)

// A script is the list of the events of a failing run (see script.go). To repeat the run, the
// shrinker must find, for each event of the script, the pending event of the simulator that it
// stands for. The script may say "deliver an Accept from N1 to N2" while several are in flight.
// Once the shrinker has removed earlier events, none of them need be equal to the recorded one.
//
// So each pending message gets a score, from its content and from its sender. The sender of a
// message is here the event of the script whose step has sent it, and not a node. The best message
// is then named by its rank, which is its position in the order of due times.

// A matching says how a script tells apart the pending messages of one type on one link.
type matching int

const (
	// byContent prefers an equal message, and then one of the same slot.
	byContent matching = iota

	// bySender prefers a message from the same event of the script, and then is like byContent. It
	// serves for a script from a random simulation. Such a script runs with other operations and
	// sessions, so its messages differ from the recorded ones.
	bySender

	// bySenderOrLatest prefers a message from the same event, and otherwise delivers the latest
	// one. Removing a part of a script changes slots and ballots, so that an equal message is often
	// an old one that no longer matters. An event that drops a message takes only a message from
	// the same event, because a later event may need any other.
	bySenderOrLatest

	// onlyBySender takes only a message from the same event, so the effects of a removed event
	// vanish with the event.
	onlyBySender
)

// A replay says how a run follows its script.
type replay struct {
	matching     matching
	keepsSenders bool // record the sender of each message, even if the matching needs none
	mayPromote   bool // an act reaches only 256 ranks; move a later event to the front, and do not skip it

	atEnd    func(sim.View) // is called when the script is over; may be nil
	maxSteps int            // replaces the usual limit on a candidate's steps, unless it is 0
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
	case m.senders[p.Message] == ev.Sender:
		return senderBonus + similarity
	case m.matching == bySender:
		return similarity
	case m.matching == bySenderOrLatest && ev.Kind == sim.Deliver:
		return int(p.Message)
	}
	return 0
}

// update brings the pending events up to date, and attributes the new messages to the last event.
// Their IDs are the highest.
func (m *matcher) update(v sim.View) {
	changes := v.Changes()
	if m.pending == nil {
		m.pending = make([]*sim.Pending, v.Len())
		changes = nil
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

// find returns the pending event that matches ev best. overall is its rank among all pending
// events. rank is its rank among those that an act of this kind can select, such as the timers for
// Fire.
func (m *matcher) find(v sim.View, ev *event) (overall, rank int, ok bool) {
	best, isMessage := 0, ev.isMessage()
	for i, p := range m.pending {
		isForOtherNode := isMessage && p.Node != ev.Envelope.To
		if isForOtherNode || !v.Counts(ev.Kind, i) {
			continue
		}
		if p.Kind == sim.ClientTurn { // a client may have moved to another node
			*p = v.Pending(i)
		}
		score := ev.similarity(v, p)
		if score > 0 && isMessage {
			score = m.score(ev, p, score)
		}
		if score > best {
			best, overall = score, i
		}
	}
	for i := range overall {
		rank += toInt(v.Counts(ev.Kind, i))
	}
	return overall, rank, best > 0
}

// noteUsed makes ev describe the message that its act selects, so that later runs find it again.
func (m *matcher) noteUsed(v sim.View, ev *event, a sim.Act) {
	m.lastID = ev.ID
	if m.tracksSenders() && ev.isMessage() {
		p, _ := v.Target(a)
		ev.Envelope = p.Envelope
		ev.Sender = m.senders[p.Message]
	}
}

// similarity scores how well a pending event matches ev. Zero is no match.
func (ev event) similarity(v sim.View, p *sim.Pending) int {
	switch {
	case p.Kind == sim.Message && ev.isMessage():
		return ev.messageSimilarity(p.Envelope)
	case p.Kind == sim.Alarm && ev.Kind == sim.Fire && p.Node == ev.Node && v.Node(p.Node) != nil:
		if action, _ := trace.TimerAction(v.Node(p.Node), p.Timer); action != ev.Action {
			return 0
		}
		return 1 + toInt(p.Timer == ev.Timer)
	case p.Kind == sim.ClientTurn && ev.Kind == sim.Turn && (p.Node == ev.Node || ev.Node == 0):
		return toInt(p.Client == ev.Client)
	case p.Kind == sim.Restarting && ev.Kind == sim.Restart:
		return toInt(p.Node == ev.Node)
	}
	return 0
}

// messageSimilarity scores a message. It must have the same type and link; the same slot scores
// higher, and equality highest.
func (ev event) messageSimilarity(e paxos.Envelope) int {
	if e.From != ev.Envelope.From || e.To != ev.Envelope.To ||
		reflect.TypeOf(e.Message) != reflect.TypeOf(ev.Envelope.Message) {
		return 0
	}
	got, want := e.Message, ev.Envelope.Message
	return 1 + toInt(slotOf(got) == slotOf(want)) + 2*toInt(sameMessage(got, want))
}

// sameMessage compares two messages of one type. Equal tables of slots can differ in their layout.
func sameMessage(a, b paxos.Message) bool {
	switch a := a.(type) {
	case paxos.Promise:
		b := b.(paxos.Promise)
		return a.BallotNum == b.BallotNum && a.Disk == b.Disk &&
			paxos.SameSlots(&a.AcceptedProposals, &b.AcceptedProposals)
	case paxos.Welcome:
		b := b.(paxos.Welcome)
		return a.Slot == b.Slot && a.State.Machine == b.State.Machine && paxos.SameSlots(&a.Decisions, &b.Decisions)
	}
	return reflect.DeepEqual(a, b)
}
