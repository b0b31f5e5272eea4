package reads

import (
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// Hedger saves messages in quorum reads. The node sends its request, an Ask, to all members, but
// needs the response, a Told, only from a majority. The Hedger lets the Ask go only to the peers
// whose responses completed the last read. The others get it only if the read is not complete after
// hedgeDelay. To the protocol that is a delayed or lost message.
//
// The first read after a write asks all peers: any of them may be busy with an fsync then, and the
// fastest ones are found anew.
//
// Gain: a fifth of the throughput of reads with 1 client, and three tenths with 64.
//
// Invariant: an Ask is withheld only until the read completes or hedgeAt has passed. This affects
// which peers respond first, but never how many responses the node needs.
type Hedger struct {
	env  *base.Env
	send func(paxos.NodeID, paxos.Message)

	id        uint64     // the current or last read
	slot      paxos.Slot // the first unapplied slot when it started
	hedgeAt   time.Time
	preferred paxos.Addresses // the peers that are asked at once; none means all
	withheld  paxos.Addresses
	responded paxos.Addresses
	completed bool
}

// hedgeDelay is the longest that a failed or slow peer delays a read.
const hedgeDelay = paxos.LeaderTimeout / 40

// NewHedger returns a Hedger that uses send for the messages that it has withheld.
func NewHedger(env *base.Env, send func(paxos.NodeID, paxos.Message)) *Hedger {
	return &Hedger{env: env, send: send}
}

// Start must be called before the read's messages are sent.
func (t *Hedger) Start(id uint64, slot paxos.Slot) {
	t.preferred = 0
	if t.completed && slot == t.slot {
		t.preferred = t.responded
	}
	t.id = id
	t.slot = slot
	t.hedgeAt = t.env.Now.Add(t.env.Scaled(hedgeDelay))
	t.withheld = 0
	t.responded = 0
	t.completed = false
}

// Withholds reports whether a message to a peer is an Ask that must wait.
func (t *Hedger) Withholds(to paxos.NodeID, message paxos.Message) bool {
	askedAtOnce := t.preferred == 0 || t.preferred.Has(to)
	ask, ok := message.(paxos.Ask)
	return ok && ask.Number == t.id && !askedAtOnce
}

// AskLater makes Tick send a withheld Ask to a peer, if the other responses are late.
func (t *Hedger) AskLater(to paxos.NodeID) { t.withheld = t.withheld.With(to) }

// ObserveMessage must be called before the node is stepped with the message.
func (t *Hedger) ObserveMessage(from paxos.NodeID, message paxos.Message) {
	if told, ok := message.(paxos.Told); ok && told.Number == t.id && from != t.env.Self && !t.completed {
		t.responded = t.responded.With(from)
	}
}

// Complete is called when a read has its quorum.
func (t *Hedger) Complete(id uint64) {
	if id == t.id {
		t.withheld, t.completed = 0, true
	}
}

// Tick asks the remaining peers if the read is overdue.
func (t *Hedger) Tick() {
	if t.withheld == 0 || t.env.Now.Before(t.hedgeAt) {
		return
	}
	for _, peer := range t.withheld.List() {
		t.send(peer, paxos.Ask{Number: t.id})
	}
	// With no peer preferred, the node's retransmissions of this Ask go to all of them.
	t.preferred, t.withheld = 0, 0
}

// NextDeadline returns when Tick must be called, if that is before next.
func (t *Hedger) NextDeadline(next time.Time) time.Time {
	if t.withheld == 0 {
		return next
	}
	return base.Earliest(next, t.hedgeAt)
}
