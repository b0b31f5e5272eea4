package checkpoint

import (
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// A member that installs a snapshot needs the decisions that follow it. Fetching and restoring may
// take any time, and if its peers truncated those decisions meanwhile, it would need another
// snapshot, perhaps for ever. It therefore pins their logs for as long as it takes: it keeps
// sending a LogRequest, which asks a peer to keep its log from a slot on.

// The event loop repeats a request however long Restore takes. So a request can expire soon, and a
// member that crashes does not keep its peers' logs for long.
const (
	logRequestInterval = paxos.LeaderTimeout
	logRequestTimeout  = 5 * logRequestInterval
)

// Pins sends this member's LogRequests, and holds those of its peers.
type Pins struct {
	env  *base.Env
	send func(paxos.NodeID, peermsg.Message)
	pins [paxos.MaxAddress + 1]logPin

	active      bool       // true from the offer of a snapshot until the member has caught up
	snapshot    paxos.Slot // the slot of the latest snapshot while active
	restores    int        // the number of snapshots restored while active
	requestedAt time.Time
}

// NewPins returns Pins that use send for their requests, which are urgent.
func NewPins(env *base.Env, send func(paxos.NodeID, peermsg.Message)) *Pins {
	return &Pins{env: env, send: send}
}

// IsCatchingUp reports whether this member has restored a snapshot, and has not caught up since.
func (p *Pins) IsCatchingUp() bool { return p.active && p.restores > 0 }

// ObserveRestore is called when a peer's snapshot has been restored.
func (p *Pins) ObserveRestore(slot paxos.Slot, took time.Duration) {
	p.active = true
	p.restores++
	if p.restores > 2 { // two may come from different peers
		p.env.Log.Warn("restored another snapshot without catching up: the peers truncate their logs first; "+
			"make Restore faster, or raise the checkpoint size", "snapshots", p.restores, "slot", slot, "took", took)
	}
}

// Tick sends a request if one is due. snapshot is the slot of the snapshot that is being fetched or
// restored, or 0. r is nil until the node has joined.
func (p *Pins) Tick(r *paxos.Replica, snapshot paxos.Slot, caughtUp func() bool, peers func() paxos.Addresses) {
	if r != nil && snapshot < r.Slot {
		snapshot = 0 // a late announcement; peers ignore a pin below their log
	}

	needed := snapshot
	switch {
	case snapshot != 0 && (snapshot != p.snapshot || !p.active):
		p.active, p.snapshot = true, snapshot
	case !p.active:
		return
	case snapshot == 0 && (r == nil || caughtUp()):
		p.active, p.restores = false, 0
	case p.env.Since(p.requestedAt) < p.env.Scaled(logRequestInterval):
		return
	case snapshot == 0:
		needed = r.Slot
	}

	p.requestedAt = p.env.Now
	for _, peer := range peers().List() {
		if peer != p.env.Self {
			p.send(peer, peermsg.LogRequest{Slot: needed})
		}
	}
}

type logPin struct {
	slot  paxos.Slot
	until time.Time
}

// HandleRequest pins the log until the peer withdraws its request, or falls silent.
func (p *Pins) HandleRequest(from paxos.NodeID, slot paxos.Slot) {
	p.pins[from] = logPin{slot, p.env.Now.Add(p.env.Scaled(logRequestTimeout))}
}

// ObserveWelcome pins the log for a peer that is sent a snapshot, until the peer can ask itself.
func (p *Pins) ObserveWelcome(to paxos.NodeID, slot paxos.Slot) {
	// The peer's own request may name an earlier slot, so it is only renewed.
	if old := p.pins[to]; old.slot != 0 && p.env.Now.Before(old.until) {
		slot = old.slot
	}
	p.HandleRequest(to, slot)
}

// Lowest returns the first pinned slot of a log that begins at slot first, or base.NoSlot.
func (p *Pins) Lowest(first paxos.Slot) paxos.Slot {
	lowest := base.NoSlot
	for _, pin := range &p.pins {
		if pin.slot >= first && p.env.Now.Before(pin.until) {
			lowest = min(lowest, pin.slot)
		}
	}
	return lowest
}
