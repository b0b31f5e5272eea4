package fullsim

import (
	"slices"
	"strings"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// This file knows which proposals are chosen, from the votes on the simulated disks and not from
// what any member says. A claim that a slot is decided is therefore checked when it is made.
// Waiting for a contradiction would need the right crashes to follow.

// A ledger holds the votes and the chosen proposals of one cluster.
type ledger struct {
	chosen  []chosenSlot               // chosen[i] is about slot i+1
	open    map[paxos.Slot][]*castVote // the votes in all later slots
	batches map[[2]uint64]int          // the size of each chosen batch, by client ID and sequence number

	seats     paxos.Voters // of the replica that has come furthest
	seatsSlot paxos.Slot   // how far that is
}

type chosenSlot struct {
	id    proposalID
	bytes int // the size of the inputs up to this slot
}

// A proposalID identifies a proposal without keeping its input alive.
type proposalID struct {
	paxos.Proposal
	size int
}

func idOf(p paxos.Proposal) proposalID {
	size := len(p.Input)
	p.Input = ""
	return proposalID{p, size}
}

type castVote struct {
	paxos.Vote
	slot   paxos.Slot
	node   paxos.Address
	disk   paxos.DiskID
	synced bool
	lost   bool // in a crash; a copy of the data directory may still have it
}

func newLedger() ledger {
	return ledger{open: map[paxos.Slot][]*castVote{}, batches: map[[2]uint64]int{}}
}

func (l *ledger) firstOpen() paxos.Slot { return paxos.Slot(len(l.chosen) + 1) }

// bytesBelow returns the size of the inputs below a slot, which must not be above firstOpen.
func (l *ledger) bytesBelow(slot paxos.Slot) int {
	if slot <= 1 {
		return 0
	}
	return l.chosen[slot-2].bytes
}

// observeStep records the votes that a node has cast in its last step, and whether it leads.
func (w *world) observeStep(n *node) {
	node, l := n.server.probe.Node(), &w.ledger
	if node == nil || node.Replica == nil {
		return
	}
	if r := node.Replica; r.Slot > l.seatsSlot {
		l.seats, l.seatsSlot = r.Voters, r.Slot
	}
	if node.Acceptor == nil {
		return
	}
	n.hasLed = n.hasLed || node.Leader != nil && node.Leader.Active
	for slot, last := l.firstOpen(), node.Acceptor.Accepted.Last(); slot <= last; slot++ {
		vote, ok := node.Acceptor.Accepted.Get(slot)
		known := func(v *castVote) bool { return v.disk == n.disk.id && v.BallotNum == vote.BallotNum && !v.lost }
		if ok && !isDecision(vote) && !slices.ContainsFunc(l.open[slot], known) {
			v := &castVote{Vote: vote, slot: slot, node: n.id, disk: n.disk.id}
			l.open[slot], n.disk.unsynced = append(l.open[slot], v), append(n.disk.unsynced, v)
		}
	}
}

// markSynced notes that the first count of a disk's unsynced votes have become durable.
func (s *store) markSynced(count int) {
	for _, v := range s.unsynced[:count] {
		v.synced = true
	}
	s.unsynced = slices.Delete(s.unsynced, 0, count)
}

// markRecovered notes which unsynced votes have survived the end of a process. The node may cast
// the others again.
func (s *store) markRecovered(found *paxos.Durable) {
	for _, v := range s.unsynced {
		vote, _ := found.Accepted.Get(v.slot)
		v.synced = vote.BallotNum == v.BallotNum
		v.lost = !v.synced
	}
	s.unsynced = nil
}

// majority returns the proposal for which a majority has voted in one ballot, if there is one.
func (l *ledger) majority(slot paxos.Slot, counts func(*castVote) bool) (p paxos.Proposal, ok bool) {
	if slot >= l.seatsSlot+paxos.DefaultWindow {
		return p, false // nobody knows the slot's voters yet
	}
	votes, members := l.open[slot], l.seats.Members(slot).Len()
	for _, v := range votes {
		var voters paxos.Addresses
		for _, other := range votes {
			// A sole member may use a ballot again that it has never synced, for another proposal.
			same := other.BallotNum == v.BallotNum && idOf(other.Proposal) == idOf(v.Proposal)
			if same && counts(other) && l.seats.Votes(other.node, other.disk, slot) {
				voters = voters.With(other.node)
			}
		}
		if 2*voters.Len() > members {
			return v.Proposal, true
		}
	}
	return p, false
}

// advanceLedger adds the slots that have been chosen since the last call.
func (w *world) advanceLedger() {
	for l := &w.ledger; ; {
		slot := l.firstOpen()
		p, ok := l.majority(slot, func(v *castVote) bool { return v.synced })
		if !ok {
			return
		}
		delete(l.open, slot)
		l.chosen = append(l.chosen, chosenSlot{idOf(p), l.bytesBelow(slot) + len(p.Input)})
		if p.ClientID == 0 {
			continue
		}
		key := [2]uint64{uint64(p.ClientID), p.Seq}
		if size, seen := l.batches[key]; seen && size != len(p.Input) {
			w.violate(propertyUniqueIDs, "two batches have client ID %d and sequence number %d", p.ClientID, p.Seq)
		}
		l.batches[key] = len(p.Input)
		for _, c := range w.commandsIn(p) {
			c.chosen = true
		}
	}
}

// commandsIn returns the commands of clients in a proposal.
func (w *world) commandsIn(p paxos.Proposal) (found []*command) {
	if p.ClientID == 0 {
		return nil
	}
	commands, err := batch.Decode(p.Input)
	if err != nil {
		w.violate(propertyChosen, "%v has proposed an invalid batch: %v", p.Caller, err)
	}
	for _, c := range commands {
		name, _, _ := strings.Cut(c.Input, " ")
		if known := w.commands[name]; known != nil {
			found = append(found, known)
		}
	}
	return found
}

// checkCommandChosen checks that a state machine may execute a command.
func (w *world) checkCommandChosen(n *node, name string) {
	if c := w.commands[name]; c != nil && !c.chosen {
		if w.advanceLedger(); !c.chosen {
			w.violate(propertyChosen, "%v executes %s before a majority has synced its votes for it", n.id, name)
		}
	}
}

// checkSlotsChosen checks the slots that a replica has executed since the last call.
func (w *world) checkSlotsChosen(s *server, r *paxos.Replica) {
	l := &w.ledger
	if r.Slot > l.firstOpen() {
		if w.advanceLedger(); r.Slot > l.firstOpen() {
			w.violate(propertyChosen, "%v has executed slot %d before a majority has synced its votes in it",
				s.node.id, l.firstOpen())
			return
		}
	}
	for slot := max(s.appliedSlot, r.First, 1); slot < r.Slot; slot++ {
		if p, _ := r.Decisions.Get(slot); idOf(p) != l.chosen[slot-1].id {
			w.violate(propertyChosen, "%v has executed %.100v in slot %d, where %v was chosen", s.node.id, p, slot,
				l.chosen[slot-1].id.Proposal)
		}
	}
}

// checkCertain checks the claim of a salvage that a state results from decided slots. A copy of a
// data directory may have votes whose fsync is in flight, so those count too.
func (w *world) checkCertain(below paxos.Slot, certain *state) {
	w.advanceLedger()
	voted := map[*command]bool{}
	for slot := w.ledger.firstOpen(); slot < below; slot++ {
		p, ok := w.ledger.majority(slot, func(*castVote) bool { return true })
		if !ok {
			w.violate(propertySalvage, "salvage calls slot %d certain, but no majority has voted in one ballot", slot)
			return
		}
		for _, c := range w.commandsIn(p) {
			voted[c] = true
		}
	}
	for s := certain; s.parent != nil && s.count >= uint64(len(w.log)); s = s.parent {
		if c := w.commands[s.name]; c != nil && !c.chosen && !voted[c] {
			w.violate(propertySalvage, "salvage calls %s certain, but no majority has voted for it", c.name)
		}
	}
}

// checkRemovalStored checks that the cluster needs a removed node no more: a majority of the others
// would know of the removal after a power failure.
func (w *world) checkRemovalStored(via, removed *node) {
	r := via.replica()
	if r == nil || w.OldFormat && w.cluster == 1 { // the previous release does not say what it has stored
		return
	}
	var from paxos.Slot
	for _, v := range r.Voters {
		if v.Address == removed.id {
			from = v.From
		}
	}
	var stored paxos.Addresses
	for _, n := range w.nodes {
		if d := &n.disk.synced; max(d.Slot, d.Decided) >= from {
			stored = stored.With(n.id)
		}
	}
	isMajority := func(members paxos.Addresses) bool { return 2*(stored&members).Len() > members.Len() }
	if !isMajority(r.Voters.Members(from)) && !isMajority(r.Voters.Members(r.Slot)) { // another may have left since
		w.violate(propertyMembers, "%v reports the removal of %v, but only %v have stored it", via.id,
			removed.id, stored)
	}
}
