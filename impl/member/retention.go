package member

import (
	"math"
	"time"

	"multipaxos/impl/paxos"
)

// A retention says which decisions before a checkpoint stay in the log, so that peers can catch up
// without a snapshot. No checkpoint ever waits for a peer.
type retention struct {
	window       paxos.Slot // this many slots stay, unless they are large
	missing      paxos.Slot // the first slot that a peer may lack
	missingBytes int        // the limit on the bytes kept for such a peer
	pinned       paxos.Slot // a peer that installs a snapshot needs all slots from this one on
	maxBytes     int        // bounds all three
}

const (
	noSlot         = paxos.Slot(math.MaxUint64)
	recordOverhead = 32 // about what a slot takes in the log besides its batch

	// Beyond its first slots, the window is limited in bytes. Retained commands take memory whether
	// or not a peer needs them, and fresh memory is a large part of the cost of a write.
	minWindowSlots = 16
	maxWindowBytes = 2 << 20 // plus smallMessage for each slot
)

func (m *core) retention() retention {
	return retention{
		window:  m.options.window(),
		missing: m.peers.lowestRecoverable(m.knownNodes()),
		// Half is promised. The rest allows for what is decided while the peer reconnects.
		missingBytes: m.checkpoints.maxBytes / 4 * 3,
		pinned:       m.pins.lowest(m.node.Replica.First),
		maxBytes:     m.checkpoints.maxPinnedBytes(),
	}
}

// apply returns how many slots before a checkpoint stay, and their size in the log.
func (t retention) apply(r *paxos.Replica, checkpoint paxos.Slot) (slots paxos.Slot, size int) {
	inputBytes := 0
	for ; checkpoint-slots > r.First && size < t.maxBytes; slots++ {
		slot := checkpoint - slots - 1
		isCheap := slots < minWindowSlots || inputBytes < maxWindowBytes+int(slots)*smallMessage
		inWindow := slots < t.window && isCheap
		isMissed := slot >= t.missing && inputBytes < t.missingBytes
		if !inWindow && !isMissed && slot < t.pinned {
			break
		}

		p, _ := r.Decisions.Get(slot)
		inputBytes += len(p.Input)
		size += len(p.Input) + recordOverhead
	}
	return slots, size
}

// A member that installs a snapshot needs the decisions that follow it. Fetching and restoring may
// take any time, and if its peers truncated those decisions meanwhile, it would need another
// snapshot, perhaps for ever. It therefore pins their logs for as long as it takes.

// A logRequest asks a peer to keep its log from a slot on. Slot 0 withdraws the request.
type logRequest struct{ slot paxos.Slot }

func (logRequest) isEvent() {}

// The event loop repeats a request however long Restore takes. So a request can expire soon, and a
// member that crashes does not keep its peers' logs for long.
const (
	logRequestInterval = paxos.LeaderTimeout
	logRequestTimeout  = 5 * logRequestInterval
)

// logPins sends this member's logRequests, and holds those of its peers.
//
// Invariant: every pin expires unless its peer renews it, so a peer that has died cannot keep the
// log from being truncated.
type logPins struct {
	*nodeContext
	outbox *outbox
	pins   [paxos.MaxAddress + 1]logPin

	active      bool       // from the offer of a snapshot until the member has caught up
	snapshot    paxos.Slot // the latest snapshot since then
	restores    int        // how many it has restored since then
	requestedAt time.Time
}

// observeRestore is called when a peer's snapshot has been restored.
func (p *logPins) observeRestore(slot paxos.Slot, took time.Duration) {
	p.active = true
	p.restores++
	if p.restores > 2 { // two may come from different peers
		p.log.Warn("restored another snapshot without catching up: the peers truncate their logs first; "+
			"make Restore faster, or raise the checkpoint size", "snapshots", p.restores, "slot", slot, "took", took)
	}
}

// tick sends a request if one is due. snapshot is the slot of the snapshot that is being fetched or
// restored, or 0. r is nil until the node has joined.
func (p *logPins) tick(r *paxos.Replica, snapshot paxos.Slot, caughtUp func() bool, peers func() paxos.Addresses) {
	needed := snapshot
	switch {
	case snapshot != 0 && (snapshot != p.snapshot || !p.active):
		p.active, p.snapshot = true, snapshot
	case !p.active:
		return
	case snapshot == 0 && (r == nil || caughtUp()):
		p.active, p.restores = false, 0
	case p.now.Sub(p.requestedAt) < p.scaled(logRequestInterval):
		return
	case snapshot == 0:
		needed = r.Slot
	}

	p.requestedAt = p.now
	for _, peer := range peers().List() {
		if peer != p.self {
			p.outbox.sendUrgentPart(peer, appendLogRequest(nil, needed))
		}
	}
}

type logPin struct {
	slot  paxos.Slot
	until time.Time
}

// handleRequest pins the log until the peer withdraws its request, or falls silent.
func (p *logPins) handleRequest(from paxos.Address, slot paxos.Slot) {
	p.pins[from] = logPin{slot, p.now.Add(p.scaled(logRequestTimeout))}
}

// observeWelcome pins the log until the receiver of a snapshot can ask for that itself.
func (p *logPins) observeWelcome(to paxos.Address, slot paxos.Slot) {
	// The peer's own request may name an earlier slot, so it must not be replaced.
	if old := p.pins[to]; old.slot == 0 || !p.now.Before(old.until) {
		p.handleRequest(to, slot)
	}
}

// lowest returns the first pinned slot of a log that begins at slot first, or noSlot.
func (p *logPins) lowest(first paxos.Slot) paxos.Slot {
	lowest := noSlot
	for _, pin := range &p.pins {
		if pin.slot >= first && p.now.Before(pin.until) {
			lowest = min(lowest, pin.slot)
		}
	}
	return lowest
}
