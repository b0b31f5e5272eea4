package divergence

import (
	"cmp"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// Paxos gives all replicas the same commands, but it cannot give them the same state. States differ
// if the binaries differ, the state machine is not deterministic, or memory fails. No replica can
// notice that alone, and they all keep changing. So they compare their states after one slot, and
// use the log to agree on that slot and to exchange the results:
//
//  1. Any member proposes the control entry "compare" (RequestComparison).
//  2. Each member checksums its state after that entry, in the background (StartChecksum).
//  3. Each member proposes a control entry that reports its checksum (publishChecksum).
//  4. Each member collects the reports (HandleControlEntry), and judges them (Evaluate). If it
//     finds its own state wrong, it quarantines itself.

// Detector is one member's part in these comparisons.
type Detector struct {
	env      *base.Env
	disk     paxos.DiskID
	hasStore bool
	propose  func(batch.Command)

	schedule schedule // when this member wants a comparison
	pacer    pacer    // when the cluster has rested enough for one

	checksummer checksummer // computes this member's checksum
	failure     readFailure // why that has failed lately
	provenance  provenance  // how this member's state came about, which is evidence in a dispute

	window     window         // the comparisons that still collect reports
	verdicts   verdictTable   // what the comparisons have found about each node
	quarantine quarantineFile // what they have found about this member, which survives a restart
}

// DefaultInterval is the default of Config.Interval.
const DefaultInterval = 30 * time.Second

// Config is what a Detector needs.
type Config struct {
	Interval        time.Duration // Options.CompareEvery
	Disk            paxos.DiskID
	HasStore        bool
	QuarantineState QuarantineState // from ReadQuarantineState

	// Background computes the checksums.
	Background base.TaskRunner
	// Propose adds a control entry to the log.
	Propose func(batch.Command)
	// WriteFile replaces a file in the data directory, durably.
	WriteFile func(name, text string) error
}

// New returns a Detector that goes on from the saved quarantine state.
func New(env *base.Env, c Config) *Detector {
	d := &Detector{
		env:         env,
		disk:        c.Disk,
		hasStore:    c.HasStore,
		propose:     c.Propose,
		schedule:    schedule{env: env, interval: cmp.Or(c.Interval, DefaultInterval)},
		checksummer: checksummer{background: c.Background, interrupt: func() {}},
		provenance:  provenance{since: 1}, // the node that bootstraps the cluster applies all slots itself
		quarantine:  quarantineFile{QuarantineState: c.QuarantineState, writeFile: c.WriteFile},
	}
	d.pacer = pacer{self: env.Self, interval: d.schedule.longestWait()}

	// A restart replays old reports from the log. They must not undo the saved quarantine state.
	d.verdicts.ignoreBefore(env.Self, d.quarantine.slot)
	if d.quarantine.Quarantined {
		d.verdicts.divergent = paxos.AddressesOf(env.Self)
	}
	return d
}

// IsQuarantined reports whether this member's state is known to be wrong.
func (d *Detector) IsQuarantined() bool { return d.quarantine.Quarantined }

// Save makes the member's quarantine state durable, if it has changed.
func (d *Detector) Save() error {
	if !d.quarantine.unsaved {
		return nil
	}
	d.quarantine.unsaved = false
	return d.quarantine.writeFile(QuarantineStateFile, d.quarantine.encode(d.disk))
}

// ObserveRestart is called when the node has recovered the state below slot from its own log.
func (d *Detector) ObserveRestart(slot paxos.Slot) {
	d.provenance.since, d.provenance.restoredAt = slot, slot
	d.schedule.doubt(slot)
}

// ObserveSnapshot is called when the state below slot has been replaced by a peer's snapshot.
func (d *Detector) ObserveSnapshot(from paxos.NodeID, slot paxos.Slot) {
	d.provenance = provenance{since: slot, restoredAt: slot}
	d.failure = readFailure{}
	d.schedule.applied, d.schedule.appliedAtChecksum = 0, 0
	if slot > 1 { // otherwise it is the cluster's initial state, which is right by definition
		d.quarantine.markCopied(from, slot)
		d.verdicts.ignoreBefore(d.env.Self, d.quarantine.slot)
		d.schedule.doubt(slot)
	}
}

// ObservePanic is called when Apply has panicked. Perhaps it did so only here.
func (d *Detector) ObservePanic(slot paxos.Slot) {
	d.provenance.lastPanic = slot
	d.schedule.doubt(slot + 1)
}

// ObserveApplied takes the number of commands that the state machine has applied.
func (d *Detector) ObserveApplied(commands uint64) { d.schedule.applied = commands }

// RequestComparison asks for a comparison if one is due.
func (d *Detector) RequestComparison(leading bool) {
	d.schedule.startFirstPeriod()
	if d.checksummer.running || !d.pacer.mayAsk(d.env.Now) {
		return
	}
	if d.schedule.takeDueRequest(leading, d.quarantine.Quarantined) {
		d.propose(batch.Mark(peermsg.CompareEntry))
	}
}

// WantsState reports whether the member takes part in a comparison that the next slots may ask for.
// It computes one checksum at a time, and none while it catches up on old requests.
func (d *Detector) WantsState(r *paxos.Replica) bool {
	caughtUp := r == nil || r.NextSlot <= r.Slot+paxos.CatchupBatch
	return caughtUp && !d.checksummer.running && !d.pacer.isOverworked(d.env.Now)
}

// StartChecksum checksums the state after the slots below slot in the background, and releases its
// view. cost is how long opening that took.
func (d *Detector) StartChecksum(slot paxos.Slot, view base.View, cost time.Duration) {
	d.schedule.observeChecksum(d.env.Now.Add(-cost))

	// These fields are copied now, because a snapshot or a panic may change them before the
	// checksum is ready.
	report := checksumReport{disk: d.disk, source: d.quarantine.source, since: d.provenance.since,
		lastPanic: d.provenance.lastPanic, convicted: d.provenance.convicted}
	d.checksummer.start(view, func(sum uint32, err error) {
		report.sum = sum
		d.publishChecksum(slot, report, err)
	})
}

// Stop interrupts the checksum that is being computed.
func (d *Detector) Stop() { d.checksummer.interrupt() }

// publishChecksum proposes this member's report.
func (d *Detector) publishChecksum(slot paxos.Slot, report checksumReport, err error) {
	began := d.schedule.periodStart // each checksum starts a period
	report.took = d.env.Since(began)
	d.pacer.observeChecksum(began, d.env.Now)
	if err != nil {
		d.recordFailure(slot, err)
		return
	}
	d.failure = readFailure{}
	report.quarantined = d.quarantine.Quarantined
	d.propose(batch.Mark(formatReport(slot, d.env.Self, report)))
}

// HandleControlEntry records a report, and ignores all other entries.
func (d *Detector) HandleControlEntry(text string) {
	slot, from, report, ok := parseReport(text)
	if !ok {
		return
	}
	d.pacer.observeReport(from, report.took, d.env.Now)
	d.window.addReport(slot, from, report, d.env.Now)
}

// Evaluate draws conclusions from the comparisons that have new reports, or have timed out.
func (d *Detector) Evaluate(members paxos.Addresses) {
	d.pacer.members = members
	wasDivergent, wasDiffering := d.verdicts.divergent, d.verdicts.differing()
	for _, c := range d.window.comparisons {
		timedOut := d.env.Since(c.openedAt) > d.schedule.longestWait()/3
		if v, ok := c.evaluate(members, timedOut); ok {
			d.applyVerdict(c, v)
			d.resolveDoubt(c, members)
		}
	}
	d.quarantineIfUnreadable(members)
	d.window.trim()
	d.verdicts.forgetRemoved(members, d.env.Self)

	// The lists shrink one report at a time after a repair, which is no reason for another error.
	divergent, disputed := d.verdicts.divergent, d.verdicts.disputed
	if divergent&^wasDivergent != 0 || disputed&^wasDiffering != 0 {
		d.env.Log.Error("members hold different states: keep all data directories, and check for different "+
			"binaries, nondeterminism, bad memory, or a node that was started on an old copy of its directory",
			"slot", d.window.comparedSlot(), "differ", divergent.String(), "undecided", disputed.String(),
			"usual_causes", usualCauses)
	}
}

// usualCauses lists the mistakes in a state machine that a comparison cannot tell apart.
const usualCauses = "Snapshot writes a map in random order, as encoding/gob does, " +
	"and encoding/json/v2 without json.Deterministic(true); " +
	"Snapshot uses encoding/gob, whose type numbers differ between processes; " +
	"Restore keeps old entries or loses a field; Apply depends on a clock, random numbers or the order of a map; " +
	"the nodes differ in a time zone or a setting that Apply uses; " +
	"Read or the application changes the state; a fork or a view sees later commands; " +
	"a store reads outside its open transaction, or has its mark in its snapshot"

// applyVerdict records the verdict on each node, and acts on the one on this member.
func (d *Detector) applyVerdict(c *comparison, v verdict) {
	for _, node := range (v.right | v.wrong | v.undecided).List() {
		isSelf := node == d.env.Self
		if d.verdicts.isOutdated(node, c.slot) || isSelf && d.isAboutFormerState(c) {
			continue
		}
		d.verdicts.record(node, c.slot, v)
		if isSelf && !v.undecided.Has(node) {
			d.applyOwnVerdict(c.slot, v.wrong.Has(node))
		}
	}
}

// isAboutFormerState reports whether this member's report describes a state that it no longer has.
// Slots alone do not tell: a member that has restarted can install a snapshot from before its
// reports, and then finds them in the log.
func (d *Detector) isAboutFormerState(c *comparison) bool {
	report := c.reports[d.env.Self]
	predatesSnapshot := d.quarantine.isUnconfirmedCopy() && report.source != d.quarantine.source
	return report.disk != d.disk || c.slot < d.quarantine.slot || predatesSnapshot
}

// applyOwnVerdict starts or lifts the quarantine, now that this member's state below slot has been
// found wrong or right.
func (d *Detector) applyOwnVerdict(slot paxos.Slot, wrong bool) {
	d.provenance.observeVerdict(slot, wrong)
	switch wasQuarantined := d.quarantine.Quarantined; {
	case wrong && !wasQuarantined:
		d.env.Log.Error("quarantined: this member votes, but serves no requests, does not lead and sends no "+
			"snapshots; first stop it, and keep a copy of its data directory: if another node was started on an "+
			"old copy, this directory may be the only record of lost writes; then rule out a mistake in the state "+
			"machine, and restart it; if that does not help, remove it from the cluster, and only then have it "+
			"join with an empty data directory", "slot", slot-1)
		d.quarantine.markWrong(slot)
	case !wrong && wasQuarantined:
		d.env.Log.Info("quarantine lifted: this member's state matches the other replicas", "slot", slot-1)
		d.quarantine.markRight(slot)
	case !wrong && d.quarantine.isUnconfirmedCopy():
		d.quarantine.markRight(slot)
	}
}

// resolveDoubt stops this member's requests once a majority has compared a state that is recent
// enough. A state from a peer's snapshot must also have been confirmed.
func (d *Detector) resolveDoubt(c *comparison, members paxos.Addresses) {
	tookPart := c.reports[d.env.Self].disk == d.disk && c.slot >= d.schedule.doubtSlot
	hasMajority := 2*(c.reported&members).Len() > members.Len()
	if tookPart && hasMajority && !d.quarantine.isUnconfirmedCopy() {
		d.schedule.endDoubt(d.quarantine.Quarantined)
	}
}

// Stats describe a Detector.
type Stats struct {
	Compared     paxos.Slot      // the last slot that the latest comparison covers, or 0
	Differ       paxos.Addresses // the members that are wrong, or disagree without a verdict
	Checksumming bool
	Unreadable   string // see Status.Unreadable
}

// Stats returns the current statistics.
func (d *Detector) Stats() Stats {
	return Stats{Compared: d.window.comparedSlot(), Differ: d.verdicts.differing(),
		Checksumming: d.checksummer.running, Unreadable: d.describeFailure()}
}
