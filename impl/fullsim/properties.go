package fullsim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// The properties that a run checks. README.md defines them.
const (
	propertyLinearizable = "Linearizable"
	propertyExactlyOnce  = "ExactlyOnce"
	propertyNoEffect     = "NoEffect"
	propertyStaleness    = "Staleness"
	propertySessions     = "Sessions"
	propertyRejects      = "Rejects"
	propertyResponses    = "Answers"
	propertyProgress     = "Progress"
	propertySameState    = "SameState"
	propertyDiskFirst    = "DiskFirst"
	propertyDurability   = "Durability"
	propertyUniqueIDs    = "UniqueIDs"
	propertyVersions     = "Versions"
	propertyBackups      = "Backups"
	propertySalvage      = "Salvage"
	propertyDivergence   = "Divergence"
	propertyMembers      = "Members"
	propertyIdentity     = "Identity"
	propertyAddresses    = "Addresses"
	propertyLeadership   = "Leadership"
	propertyStatus       = "Status"
	propertyBounded      = "Bounded"
	propertyMemory       = "Memory"
	propertyQuiescence   = "Quiescence"
	propertyShutdown     = "Shutdown"
	propertyEnded        = "Ended"
	propertyPanic        = "Panic"
	propertyFrames       = "Frames"
	propertyMachine      = "Machine"
	propertyContract     = "Contract"
	propertyRefusals     = "Refusals"
	propertyCatchUp      = "CatchUp"
	propertyChosen       = "Chosen"
	propertyQuiet        = "Quiet"
	propertyWarnings     = "Warnings"
	propertyFiles        = "Files"
)

// checkTurn checks a member after an iteration of its event loop.
func (w *world) checkTurn(s *server) {
	n := s.node
	if s.flushing == nil {
		n.disk.returned = n.disk.synced
	}
	w.checkReportedVotes(n)
	r := n.replica()
	if r == nil {
		w.checkStatusFields(s)
		return
	}
	if l := s.probe.Node().Leader; l != nil && l.Leads() {
		if w.ballot.Less(l.BallotNum) {
			w.ballot = l.BallotNum
			w.stats.Leaders++
			w.unsettledAt = w.now
		}
	}
	w.checkStatusFields(s)
	if r.Slot != s.appliedSlot {
		if i := slices.IndexFunc(n.disk.unsynced, func(v *castVote) bool { return v.slot < r.Slot }); i >= 0 {
			w.violate(propertyDiskFirst, "%v has executed slot %d, but has not synced its vote there", n.id,
				n.disk.unsynced[i].slot)
		}
		w.checkSlotsChosen(s, r)
		s.appliedSlot, s.appliedAt = r.Slot, s.turnAt
	}
	w.checkCheckpoint(s)
	w.observeCatchUp(s)
	if p, ok := r.Decisions.Get(r.Slot - 1); ok {
		s.largestBatch = max(s.largestBatch, len(p.Input))
	}
	machine, atSlot := s.probe.Machine()
	if !atSlot {
		return
	}
	t := tallyOf(machine)
	if t.state.diverged {
		w.checkDiverged(n)
		return
	}
	w.checkNotOutvoted(n)
	if s.checkedSlot == r.Slot {
		return
	}
	s.checkedSlot = r.Slot
	w.checkMachine(t, propertySameState, n.id.String())
	if other, ok := w.slots[r.Slot]; !ok {
		w.slots[r.Slot] = slotState{t.count, t.version}
		if w.maintenance || t.version != w.slots[n.disk.synced.Slot].version {
			w.urgentAt = w.now
		}
	} else if other != (slotState{t.count, t.version}) {
		w.violate(propertySameState,
			"below slot %d, %v has executed %d commands and has version %d; another node %d and %d",
			r.Slot, n.id, t.count, t.version, other.count, other.version)
	}
}

// checkCheckpoint checks that a new checkpoint has the state of its slot. The next one usually
// replaces it before a restart could expose it. Large snapshots are left to those restarts.
func (w *world) checkCheckpoint(s *server) {
	stored := &s.node.disk.synced
	if s.checkedCheckpoint == stored.Slot {
		return
	}
	w.checkCheckpointDue(s, s.checkedCheckpoint)
	s.checkedCheckpoint, s.checkedVoters = stored.Slot, stored.State.Voters
	want, known := w.slots[stored.Slot]
	if _, _, inFile := disk.Kept(stored.State.Machine); !known || inFile || len(stored.State.Machine) > 8<<10 ||
		w.Workload != nil || w.divergence.disk != nil {
		return
	}
	machine := w.newMachine(nil, w.newestBinary)
	if err := batch.New(machine).Restore(stored.State.Machine); err != nil {
		w.violate(propertySameState, "the checkpoint of %v cannot be restored: %v", s.node.id, err)
	} else if got := tallyOf(machine).count; got != want.count {
		w.violate(propertySameState, "%v has a checkpoint of slot %d with %d commands, but %d were executed by then",
			s.node.id, stored.Slot, got, want.count)
	}
}

// checkCheckpointDue checks that a member has not written the checkpoint after that of a slot too
// soon.
func (w *world) checkCheckpointDue(s *server, previous paxos.Slot) {
	stored := &s.node.disk.synced
	installed := stored.Slot > s.appliedSlot || s.restores > 0
	if previous == 0 || installed || stored.Slot > w.ledger.firstOpen() {
		return
	}
	// Upgrades and changes of the voters need a checkpoint at once. A slow replay and a log that
	// has reached a lowered limit need an early one.
	urgent := w.OldFormat || w.allowedVersions > 1 || !slices.Equal(stored.State.Voters, s.checkedVoters) ||
		slices.ContainsFunc(stored.State.Voters, func(v paxos.Voter) bool { return v.From > previous })
	early := s.mayBeSlow() || w.LowLimits
	due := min(cmp.Or(w.CheckpointBytes, member.DefaultCheckpointBytes), 8<<20)
	if size := w.ledger.bytesBelow(stored.Slot) - w.ledger.bytesBelow(previous); size < due && !urgent && !early {
		w.violate(propertyFiles, "%v writes a checkpoint of slot %d after only %d bytes of commands", s.node.id,
			stored.Slot, size)
	}
	// It truncates the log only when a follower may lag by Window slots, unless that takes too long
	// or too many bytes.
	r := s.node.replica()
	urgent = urgent || !slices.Equal(r.Voters, stored.State.Voters)
	waited := w.now >= s.checkpointAt+24*w.leaderTimeout() || s.logBytesBefore-s.forkedAt >= due/4
	if kept := r.Slot - stored.Slot + 16; kept < cmp.Or(w.Window, member.DefaultWindow) && !waited && !urgent && !early {
		w.violate(propertyCatchUp, "%v truncates its log to %d slots, %v after the checkpoint began", s.node.id, kept,
			w.now-s.checkpointAt)
	}
}

// checkFiles checks that a data directory is bounded, as the member's memory is.
func (w *world) checkFiles(n *node) {
	snapshots, log := 0, 0
	for _, f := range n.disk.files {
		if !f.removed && strings.HasPrefix(f.name, "state-") {
			snapshots++
		} else if !f.removed {
			log += f.size
		}
	}
	w.stats.Log = max(w.stats.Log, log)
	// The files are those of the last two checkpoints and the next, one that arrives, and two that
	// were given up. Segments that a checkpoint has made obsolete stay until the next one.
	l, state := w.limits(), w.State+200*w.sessions+w.verboseCommands*verboseOutput
	interval := 2*(2*cmp.Or(w.CheckpointBytes, member.DefaultCheckpointBytes)+l.pinnedLog+state) + 2*l.backlog + l.held
	if snapshots > 6 || log > 2*(interval+n.server.recoveredBytes+w.peakCalls*w.largestInput) {
		w.violate(propertyFiles, "%v has %d snapshot files and %d bytes of log", n.id, snapshots, log)
	}
}

// A slotState describes the state machine after all slots below some slot.
type slotState struct{ count, version uint64 }

// checkFrame checks the messages in a frame that n sends, and returns their number.
func (w *world) checkFrame(n *node, frame []byte) int {
	inputs, err := member.ReadFrame(n.id, frame)
	if err != nil {
		w.violate(propertyFrames, "%v sends an invalid frame: %v", n.id, err)
	}
	for i := range inputs {
		w.checkMessage(n, member.MessageOf(&inputs[i]))
	}
	return len(inputs)
}

// checkMessage checks that the sender has synced the promise or vote in a message, and that no
// other data directory has used its ballot.
func (w *world) checkMessage(n *node, message paxos.Message) {
	d, synced := &n.disk.synced, true
	switch m := message.(type) {
	case paxos.Promise:
		synced = !d.BallotNum.Less(m.BallotNum)
	case paxos.Prepare:
		synced = !d.Scouted.Less(m.BallotNum)
		if owner := w.ballots[m.BallotNum]; owner != 0 && owner != n.disk.id {
			w.violate(propertyUniqueIDs, "two data directories of %v have campaigned with ballot %v", n.id, m.BallotNum)
		}
		w.ballots[m.BallotNum] = n.disk.id
		w.unsettle("%v campaigns with ballot %v", n.id, m.BallotNum)
	case paxos.Stalled:
		w.unsettle("%v suspects the leader", n.id)
	case paxos.Ask:
		id := [2]uint64{uint64(n.id), m.Number}
		if user := w.readers[id]; user != nil && user != n.server {
			w.violate(propertyUniqueIDs, "two processes of %v have used read ID %d", n.id, m.Number)
		}
		w.readers[id] = n.server
	case paxos.Told:
		synced = n.disk.oldFormat || m.Slot <= max(d.First, d.Accepted.Last()+1)
	case paxos.Active:
		// A heartbeat says that the leader's disk works.
		appended := n.server.probe.Durable()
		synced = n.disk.oldFormat || appended.Accepted.Last() <= d.Accepted.Last()
	case paxos.Welcome:
		if n.knowsItDiffers() {
			w.checkContained(w.now, "a snapshot that is sent")
		}
	case paxos.Accepted:
		v, found := d.Accepted.Get(m.Slot)
		synced = m.Slot < d.First || found && (!v.BallotNum.Less(m.BallotNum) || isDecision(v))
	}
	if !synced {
		w.violate(propertyDiskFirst, "%v sends %.200v before it has synced that", n.id, message)
	}
}

// isDecision reports whether a record of the write-ahead log is a decision. It has no ballot, and
// supersedes any vote.
func isDecision(v paxos.Vote) bool { return v.BallotNum == paxos.NullBallot }

// checkReportedVotes checks what a member tells its peers about its write-ahead log. They reject a
// data directory that later reports less.
func (w *world) checkReportedVotes(n *node) {
	d, reported := n.disk, n.server.probe.Votes().Last
	if reported <= d.reported {
		return
	}
	if synced := max(d.synced.Accepted.Last(), d.synced.First); reported > synced {
		w.violate(propertyDiskFirst, "%v reports votes up to slot %d, but has synced them only up to slot %d", n.id,
			reported, synced)
	}
	d.reported = reported
}

// checkRecovered checks that a member has started with everything that it had synced.
func (w *world) checkRecovered(n *node) {
	probe := n.server.probe
	w.checkDurable(n.id.String(), n.disk, probe.Durable(), probe.Votes().Last)
	n.disk.synced, n.disk.oldFormat = probe.Durable(), probe.OldFormat()
	n.disk.wasOldFormat = n.disk.wasOldFormat || n.disk.oldFormat
	n.disk.markRecovered(&n.disk.synced)
}

// checkDurable checks what was recovered from a data directory, and the last slot with a vote.
func (w *world) checkDurable(who string, from *store, found paxos.Durable, last paxos.Slot) {
	synced := from.synced
	if from.damaged && w.Zeros {
		// A record with zeros needs a second one before damage in it can be detected. Until Sync
		// has written both and returned, nothing depends on it.
		synced = from.returned
	}
	if found.BallotNum.Less(synced.BallotNum) || found.Scouted.Less(synced.Scouted) || found.Slot < synced.Slot {
		w.violate(propertyDurability,
			"%v had synced the ballots %v and %v and a checkpoint of slot %d, but recovers %v, %v and slot %d",
			who, synced.BallotNum, synced.Scouted, synced.Slot, found.BallotNum, found.Scouted, found.Slot)
	}
	for slot, vote := range synced.Accepted.All() {
		v, ok := found.Accepted.Get(slot)
		later, renamed := from.renaming.Get(slot)
		switch {
		case slot < found.First:
		case ok && isDecision(vote) && v.Proposal == vote.Proposal:
		case ok && !isDecision(vote) && (isDecision(v) || !v.BallotNum.Less(vote.BallotNum)):
		case isDecision(vote) && from.oldFormat && slot >= found.Decided: // that format has no decisions
		case !ok && from.oldFormat && renamed && isDecision(later): // nor the losing votes that they replace
		default:
			w.violate(propertyDurability, "%v had synced its vote in slot %d, but does not recover it", who, slot)
			return
		}
	}
	if last < from.reported {
		w.violate(propertyDurability, "%v had reported votes up to slot %d, but restarts with slot %d",
			who, from.reported, last)
	}
}

// A divergence is the latest Diverge fault.
type divergence struct {
	disk    *store        // nil if there was none
	knownAt time.Duration // when its member learned that it differs, or 0
	count   uint64        // the number of commands that it had executed then
	starts  int           // how often its node had started then

	copies     paxos.Addresses // the other nodes that have had its state
	watchUntil time.Duration   // how long the run goes on after the first of them, for checkNotOutvoted
}

// checkDiverged is called for a node whose state has diverged.
func (w *world) checkDiverged(n *node) {
	d := &w.divergence
	if n.disk == d.disk {
		if d.knownAt == 0 && n.server.member.Status().Quarantined {
			w.print("%v knows that its state differs", n.id)
			d.knownAt, d.count, d.starts = w.now, n.tally().count, n.starts
		}
		return
	}
	// Until a comparison has exposed it, the node may spread its state. No guarantee covers that.
	if d.knownAt != 0 && n.tally().state.count > d.count {
		w.checkContained(w.now, "a snapshot that "+n.id.String()+" installed")
	}
	if d.copies == 0 {
		d.watchUntil = w.now + 2*time.Second
	}
	w.abandoned, d.copies = true, d.copies.With(n.id)
}

// checkNotOutvoted checks the one guarantee that is left when a wrong state has spread: a single
// copy does not confirm its source, so a member with the right state is not quarantined.
func (w *world) checkNotOutvoted(n *node) {
	d := &w.divergence
	if d.copies.Len() == 1 && !d.copies.Has(n.id) && n.disk != d.disk && !n.disk.damaged && n.server.status.Quarantined {
		w.abandoned = false
		w.violate(propertyDivergence, "%v is quarantined, because %v has copied a wrong state", n.id, d.copies)
	}
}

// knowsItDiffers reports whether the node has been quarantined, and still has a diverged state.
func (n *node) knowsItDiffers() bool {
	d, t := &n.w.divergence, n.tally()
	return d.knownAt != 0 && d.disk == n.disk && t != nil && t.state.diverged
}

// checkContained checks that something which exposes a diverged state was requested before the
// node knew of the divergence.
func (w *world) checkContained(requested time.Duration, what string) {
	if d := w.divergence; d.knownAt != 0 && requested > d.knownAt {
		w.violate(propertyDivergence, "%s has the state of %v, which has known for %v that it differs", what,
			d.disk.node.id, w.now-d.knownAt)
	}
}

const monitorEvery = 100 * time.Millisecond

// monitor runs the periodic checks.
func (w *world) monitor() {
	w.at(w.now+monitorEvery, w.monitor)
	w.monitored = w.sequence
	w.checkProgress()
	for _, n := range w.nodes {
		if n.running() && n.replica() != nil {
			w.checkStatus(n)
			w.checkMemory(n)
			w.checkRetained(n.server)
			w.checkFiles(n)
			w.checkBusyLoop(n.server)
			w.checkSnapshotOffered(n)
		}
		n.observeTrouble()
	}
	if w.hasTrouble() {
		w.troubledAt = w.now
	}
	w.checkSettled()
}

// backlog reports the sizes of a member's queues.
func (n *node) backlog(report func(name string, value int)) {
	n.server.probe.Backlog(report)
	report("proposals of the Replica", n.replica().Proposals.Len())
}

// checkMemory checks that a member forgets old decisions, and that its queues are in proportion to
// the number of callers.
func (w *world) checkMemory(n *node) {
	r, limit := n.replica(), 2*w.peakCalls+200
	n.backlog(func(name string, value int) {
		// What peers send can pile up during a fault: decisions while the state machine stalls, or
		// commands whose clients have given up. The member has fixed limits for these.
		calm := w.calmSince(w.now-time.Second) && (n.restoringUntil == 0 || n.restoringUntil < w.now-time.Second)
		if (name == "held decisions" || name == "forwarded commands") && (!calm || w.ApplyTime > 0) {
			return
		}
		if strings.HasPrefix(name, "pending") && value > maxPendingBytes+ownCommandBytes {
			w.violate(propertyBounded, "%v holds %d %s, which is above its limit", n.id, value, name)
		}
		if value > limit && !strings.HasSuffix(name, "bytes") {
			w.violate(propertyBounded, "%v holds %d %s, but there were never more than %d calls at a time", n.id, value,
				name, w.peakCalls)
		}
	})
	if w.now%(5*monitorEvery) != 0 || n.disk == w.divergence.disk { // a quarantine postpones checkpoints
		return
	}
	held := 0
	for _, p := range r.Decisions.All() {
		held += len(p.Input)
	}
	w.stats.Held = max(w.stats.Held, held)
	checkpoint, proposal := w.CheckpointBytes, max(256<<10, w.largestInput)+w.largestInput
	if checkpoint == 0 {
		checkpoint = member.DefaultCheckpointBytes
	}
	most := 8*max(checkpoint, 1<<20) + 32*proposal
	// A member that resumes executes its whole inbox at once. If no commands follow, the next
	// checkpoint waits for them for 25 leader timeouts.
	resumed := max(n.resumedAt, n.disk.hungUntil, n.stalledUntil)
	if resumed > 0 && w.now < resumed+35*w.leaderTimeout() {
		most += 64 << 20
	}
	// The same holds after a peer has caught up from the log. checkRetained limits what is kept for
	// it.
	n.server.probe.Stages(func(stage string) {
		if Stage(stage) == Pinned {
			n.server.pinnedAt = w.now
		}
	})
	if at := n.server.pinnedAt; at > 0 && w.now < at+35*w.leaderTimeout() {
		most += w.limits().pinnedLog
	}
	if held > most {
		w.violate(propertyMemory, "%v has %d bytes of decisions in memory, but needs at most %d", n.id, held, most)
	}
}

// noteResponse records that a client got a response.
func (w *world) noteResponse(c *client) {
	if w.onResponse != nil {
		w.onResponse(c)
	}
	w.stats.Answers++
	w.stats.Slowest = max(w.stats.Slowest, w.now-c.since)
	w.stats.Silence = max(w.stats.Silence, w.now-w.silentSince)
	if w.silentSince = w.now; w.commandsLeft > 0 {
		w.milestone = w.now
	}
}

// calmSince reports whether no fault has affected the cluster since a time.
func (w *world) calmSince(at time.Duration) bool {
	return w.activeFaults == w.holds && (w.disturbed == 0 || w.disturbed < at)
}

// checkProgress checks that a healthy majority serves its clients, and that every run ends.
func (w *world) checkProgress() {
	var healthy paxos.Addresses
	for _, n := range w.nodes {
		if n.healthy() && n.votes() {
			healthy = healthy.With(n.id)
		}
	}
	if healthy != w.healthy || 2*healthy.Len() <= len(w.voters()) {
		w.healthy, w.silentSince = healthy, w.now
	}
	var longest *client
	for _, c := range w.clients {
		if c.waiting && healthy.Has(c.node.id) && (longest == nil || c.since < longest.since) {
			longest = c
		}
	}
	if longest == nil {
		w.silentSince = w.now
	} else if w.silentSince = max(w.silentSince, longest.since); w.now-w.silentSince > w.Silence {
		w.violate(propertyProgress, "no client got a response for %v, although %v were healthy. %s",
			w.now-w.silentSince, healthy, w.describe())
	} else if since := w.now - 6*w.Silence; longest.since < since && w.faults == 0 && w.calmSince(since) {
		w.violate(propertyProgress, "a client has waited for %v, although others get responses. %s",
			w.now-longest.since, w.describe())
	}
	if w.activeFaults > 0 || w.now < w.lastFault {
		w.milestone = w.now
	} else if w.now-w.milestone > 6*w.Silence+w.Away+10*w.Pause+2*w.Sustain {
		w.violate(propertyProgress, "%v after the last fault, the cluster has not finished its work, or has not "+
			"converged on one slot with the membership, a recent checkpoint and a recent comparison. %s",
			w.now-w.milestone, w.describe())
	}
}

// describe describes the waiting clients and the nodes.
func (w *world) describe() string {
	var b strings.Builder
	for _, c := range w.clients {
		if c.waiting && b.Len() < 300 {
			fmt.Fprintf(&b, "A client of %v has waited for %v (%v). ", c.node.id, w.now-c.since, c.lastErr)
		}
	}
	for _, n := range w.nodes {
		if r := n.replica(); r != nil {
			fmt.Fprintf(&b, "%v is at slot %d of %d, has a checkpoint of slot %d, compared slot %d, "+
				"follows %v, voters %v. ",
				n.id, r.Slot, r.NextSlot, n.disk.synced.Slot, n.server.status.Compared, r.Leader, r.Voters)
		} else if n.server != nil {
			fmt.Fprintf(&b, "%v has not joined. ", n.id)
		} else {
			fmt.Fprintf(&b, "%v is down. ", n.id)
		}
	}
	return b.String()
}

// owesCheckpoint reports whether a node has executed enough since its last checkpoint to need the
// next one. The control entries that members propose by themselves are too small for that. After an
// upgrade it needs one at once, so that a binary without the old version can start. So it does
// after a slow command, which a restart would apply again.
func (w *world) owesCheckpoint(n *node) bool {
	if stored, ok := w.slots[n.disk.synced.Slot]; ok && stored.version < w.slots[n.replica().Slot].version {
		return true
	}
	if n.disk.synced.Slot <= n.server.replayedSlot {
		return true
	}
	size, since := 0, n.replica().Decisions.From(n.disk.synced.Slot)
	for _, p := range since.All() {
		size += len(p.Input)
	}
	return w.CheckpointBytes > 0 && w.CheckpointBytes <= 8<<20 && size >= max(w.CheckpointBytes, 10_000)
}

// owesComparison reports whether the members have not compared their states since a node has had a
// reason to doubt its own: a restart, a peer's snapshot, or a panic in Apply.
func (w *world) owesComparison(n *node) bool {
	s := n.server
	return w.CompareEvery >= 0 && !s.comparesSlowly && s.status.Compared+1 < s.doubtedSlot
}

// converged reports whether all nodes have executed the same slots, and owe no checkpoint or
// comparison.
func (w *world) converged() bool {
	return w.stable() && !slices.ContainsFunc(w.nodes, func(n *node) bool {
		return n.replica().Slot != w.nodes[0].replica().Slot || w.owesCheckpoint(n) || w.owesComparison(n)
	})
}

// inFlight describes some work in flight, or returns "" if there is none.
func (w *world) inFlight() (work string) {
	for _, n := range w.nodes {
		if !n.running() || n.replica() == nil {
			return n.id.String() + " does not run"
		}
		report := func(name string, value int) {
			if value != 0 {
				work = fmt.Sprintf("%v has %d %s", n.id, value, name)
			}
		}
		status := n.server.member.Status()
		n.backlog(report)
		for _, s := range n.replica().Sessions {
			if len(s.Output) > 4<<10 {
				report("bytes of a batch's output in the replicated state", len(s.Output))
			}
		}
		report("calls in Status.Waiting", status.Waiting)
		report("slots between Status.Slot and Status.Known", int(status.Known-status.Slot))
		report("ns in Status.Stalled", int(status.Stalled))
		report("members in Status.Unversioned", len(status.Unversioned))
		for stage := range n.server.stages.all {
			if stage != Leading && stage != CheckpointReady { // the latter waits for commands
				work = fmt.Sprintf("%v is still in the stage %s", n.id, stage)
			}
		}
		if peer := w.unknownAddress(n); peer != nil {
			work = fmt.Sprintf("%v has not learned or saved that %v is at %s", n.id, peer.id, peer.address)
		}
		if field := w.statusAtRest(n, &status); field != "" {
			work = fmt.Sprintf("Status.%s of %v is wrong: %+v", field, n.id, status)
		}
		if w.Watchers {
			report("slots that Watch has not reported", int(status.Slot-n.server.watched.Slot))
			if !status.Leads && n.server.leaderTask != nil {
				work = fmt.Sprintf("%v does not lead, but has a task of WhileLeading", n.id)
			}
		}
	}
	return work
}
