package divergence

import (
	"cmp"
	"context"
	"hash/crc32"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// Detector finds replicas whose states differ although they applied the same commands.
// That happens if their binaries differ, the state machine is not deterministic, or memory fails.
//
//	any member   proposes the control entry "compare"
//	each member  forks its state after that slot, and checksums it in the background
//	each member  proposes a control entry with its checksumReport
//
// The leader starts a comparison periodically, unless the cluster is idle. A member also starts one
// when it has a reason to doubt its own state: after a restart, a panic in Apply or a failed
// checksum, until a snapshot that it has installed is confirmed, and while it is quarantined.
//
// Invariants:
//   - A verdict on an earlier state or data directory never overrides one on a later state.
//   - Only members count toward a majority. Learners are judged by it.
//   - A member asks for no comparison during a rest, but takes part in those of others; see pacer.
type Detector struct {
	env        *base.Env
	interval   time.Duration // negative if only a quarantine starts comparisons
	disk       paxos.DiskID
	hasStore   bool
	background base.TaskRunner
	propose    func(batch.Command)
	writeFile  func(name, text string) error

	quarantine    QuarantineState
	unsaved       bool       // quarantine has changed since Save
	since         paxos.Slot // see checksumReport
	lastPanic     paxos.Slot // see checksumReport
	instanceFrom  paxos.Slot // where the current instance of the state machine was restored or recovered to
	convicted     bool       // see checksumReport
	doubtSlot     paxos.Slot // if not 0, the member wants to take part in a comparison from this slot on
	nextRequest   time.Time  // earliest time to ask for that comparison
	requestPeriod time.Duration

	checksumming bool
	interrupt    context.CancelFunc // ends the last checksum
	pacer        pacer
	failure      readFailure
	startedAt    time.Time // when the last checksum, or this process, started
	applied      uint64    // commands that the state machine has applied
	lastApplied  uint64    // at the last checksum

	window    window
	judgedAt  [paxos.MaxAddress + 1]paxos.Slot
	decidedAt [paxos.MaxAddress + 1]paxos.Slot // likewise, for the verdicts right and wrong
	divergent paxos.Addresses
	disputed  paxos.Addresses // disagree, and nobody can tell who is right
}

// DefaultInterval is the default of Config.Interval.
const DefaultInterval = 30 * time.Second

// minRequestPeriod limits how often one member asks for a comparison.
const minRequestPeriod = 5 * paxos.LeaderTimeout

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
	s := c.QuarantineState
	d := &Detector{env: env, interval: cmp.Or(c.Interval, DefaultInterval), disk: c.Disk, quarantine: s,
		hasStore: c.HasStore, background: c.Background, propose: c.Propose, writeFile: c.WriteFile, interrupt: func() {}}
	d.pacer = pacer{self: env.Self, interval: d.longestWait()}
	d.since = 1 // the node that bootstraps the cluster applies all slots itself
	// A restart replays old reports from the log. They must not undo the saved quarantine state.
	d.judgedAt[d.env.Self] = s.slot
	d.decidedAt[d.env.Self] = s.slot
	if s.Quarantined {
		d.divergent = paxos.AddressesOf(d.env.Self)
	}
	return d
}

// IsQuarantined reports whether this member's state is known to be wrong.
func (d *Detector) IsQuarantined() bool { return d.quarantine.Quarantined }

// Save makes the member's quarantine state durable, if it has changed.
func (d *Detector) Save() error {
	if !d.unsaved {
		return nil
	}
	d.unsaved = false
	return d.writeFile(QuarantineStateFile, d.quarantine.encode(d.disk))
}

// ObserveRestart is called when the node has recovered the state below slot from its own log.
func (d *Detector) ObserveRestart(slot paxos.Slot) {
	d.since, d.instanceFrom = slot, slot
	d.doubt(slot)
}

// ObserveSnapshot is called when the state below slot has been replaced by a peer's snapshot.
func (d *Detector) ObserveSnapshot(from paxos.NodeID, slot paxos.Slot) {
	d.since = slot
	d.lastPanic = 0
	d.applied = 0
	d.lastApplied = 0
	d.failure = readFailure{}
	d.instanceFrom, d.convicted = slot, false
	if slot > 1 { // otherwise it is the cluster's initial state, which is right by definition
		d.quarantine.source = from
		// After a restart, the snapshot may be older than the last verdict.
		d.quarantine.slot = max(d.quarantine.slot, slot)
		d.judgedAt[d.env.Self] = d.quarantine.slot
		d.decidedAt[d.env.Self] = d.quarantine.slot
		d.unsaved = true
		d.doubt(slot)
	}
}

// ObservePanic is called when Apply has panicked. Perhaps it did so only here.
func (d *Detector) ObservePanic(slot paxos.Slot) {
	d.lastPanic = slot
	d.doubt(slot + 1)
}

// ObserveApplied takes the number of commands that the state machine has applied.
func (d *Detector) ObserveApplied(commands uint64) { d.applied = commands }

func (d *Detector) doubt(slot paxos.Slot) {
	if d.interval > 0 {
		d.doubtSlot = slot
	}
}

// WantsState reports whether the member takes part in a comparison that the next slots may ask for.
// It computes one checksum at a time, and none while it catches up on old requests.
func (d *Detector) WantsState(r *paxos.Replica) bool {
	caughtUp := r == nil || r.NextSlot <= r.Slot+paxos.CatchupBatch
	return caughtUp && !d.checksumming && !d.pacer.isOverworked(d.env.Now)
}

// StartChecksum checksums the state after the slots below slot in the background, and releases its
// view. cost is how long opening that took.
func (d *Detector) StartChecksum(slot paxos.Slot, view base.View, cost time.Duration) {
	d.checksumming = true
	d.startedAt = d.env.Now.Add(-cost)
	d.lastApplied = d.applied

	// These fields are copied now, because a snapshot or a panic may change them before the
	// checksum is ready.
	report := checksumReport{disk: d.disk, source: d.quarantine.source, since: d.since, lastPanic: d.lastPanic,
		convicted: d.convicted}
	ctx, interrupt := context.WithCancel(context.Background())
	d.interrupt = interrupt
	d.background(func() (finish func()) {
		defer view.Release()
		sum := crc32.New(base.Castagnoli)
		err := base.Interruptible(ctx, view.WriteSnapshot)(sum)
		report.sum = sum.Sum32()
		return func() { d.publishChecksum(slot, report, err) }
	})
}

// Stop interrupts the checksum that is being computed.
func (d *Detector) Stop() { d.interrupt() }

// publishChecksum proposes this member's report.
func (d *Detector) publishChecksum(slot paxos.Slot, report checksumReport, err error) {
	d.checksumming = false
	report.took = d.env.Since(d.startedAt)
	d.pacer.observeChecksum(d.startedAt, d.env.Now)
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

// RequestComparison asks for a comparison if one is due.
func (d *Detector) RequestComparison(leading bool) {
	if d.startedAt.IsZero() {
		d.startedAt = d.env.Now
	}

	periodElapsed := d.interval > 0 && d.env.Since(d.startedAt) >= d.interval
	inDoubt := d.doubtSlot != 0 || d.quarantine.Quarantined
	switch {
	case d.checksumming, !d.pacer.mayAsk(d.env.Now):
	case leading && periodElapsed && d.applied != d.lastApplied:
		d.startedAt = d.env.Now
		d.propose(batch.Mark(peermsg.CompareEntry))
	case inDoubt && !d.env.Now.Before(d.nextRequest):
		// Each request makes all members checksum their states, and a quarantine may last for long,
		// so the requests back off.
		d.requestPeriod = min(max(2*d.requestPeriod, d.env.Scaled(minRequestPeriod)), d.longestWait())
		d.nextRequest = d.env.Now.Add(d.requestPeriod)
		d.propose(batch.Mark(peermsg.CompareEntry))
	}
}

func (d *Detector) longestWait() time.Duration {
	if d.interval > 0 {
		return d.interval
	}
	return DefaultInterval
}

// Evaluate draws conclusions from the comparisons that have new reports, or have timed out.
func (d *Detector) Evaluate(members paxos.Addresses) {
	d.pacer.members = members
	wasDivergent, wasListed := d.divergent, d.divergent|d.disputed
	for _, c := range d.window.comparisons {
		if v, ok := c.evaluate(members, d.env.Since(c.openedAt) > d.longestWait()/3); ok {
			d.applyVerdict(c, v, members)
		}
	}
	d.quarantineIfUnreadable(members)
	d.window.trim()

	// A removed member reports no more, and would otherwise be listed for ever.
	d.divergent &= members.With(d.env.Self)
	d.disputed &= members

	// The lists shrink one report at a time after a repair, which is no reason for another error.
	if d.divergent&^wasDivergent != 0 || d.disputed&^wasListed != 0 {
		d.env.Log.Error("members hold different states: check for different binaries, nondeterminism or bad memory",
			"slot", d.comparedSlot(), "differ", d.divergent.String(), "undecided", d.disputed.String(),
			"usual_causes", usualCauses)
	}
}

// usualCauses lists the mistakes in a state machine that a comparison cannot tell apart.
const usualCauses = "Snapshot writes a map in random order, as encoding/gob does; " +
	"Snapshot uses encoding/gob, whose type numbers differ between processes; " +
	"Restore keeps old entries or loses a field; Apply depends on a clock, random numbers or the order of a map; " +
	"the nodes differ in a time zone or a setting that Apply uses; " +
	"Read or the application changes the state; a fork or a view sees later commands; " +
	"a store reads outside its open transaction, or has its mark in its snapshot"

func (d *Detector) applyVerdict(c *comparison, v verdict, members paxos.Addresses) {
	for _, a := range (v.right | v.wrong | v.undecided).List() {
		if c.slot < d.decidedAt[a] || a == d.env.Self && d.isAboutFormerState(c) {
			continue
		}
		one := paxos.AddressesOf(a)
		if c.slot >= d.judgedAt[a] {
			d.judgedAt[a] = c.slot
			d.disputed = d.disputed&^one | v.undecided&one
		}
		// A slow member's report may decide a comparison after later ones have ended undecided.
		if !v.undecided.Has(a) {
			d.decidedAt[a] = c.slot
			d.divergent = d.divergent&^one | v.wrong&one
		}
		if a == d.env.Self && !v.undecided.Has(a) {
			d.setQuarantineState(c.slot, v.wrong.Has(a))
		}
	}

	tookPart := c.reports[d.env.Self].disk == d.disk && c.slot >= d.doubtSlot
	// The doubt remains until a majority has compared a state that is recent enough, and until a
	// state from a peer's snapshot is confirmed. Until then the member keeps asking.
	if tookPart && 2*(c.reported&members).Len() > members.Len() && d.quarantine.source == 0 {
		d.doubtSlot = 0
		if !d.quarantine.Quarantined {
			d.requestPeriod = 0
		}
	}
}

// isAboutFormerState reports whether this member's report describes a state that it no longer has.
// Slots alone do not tell: a member that has restarted can install a snapshot from before its
// reports, and then finds them in the log.
func (d *Detector) isAboutFormerState(c *comparison) bool {
	report := c.reports[d.env.Self]
	predatesSnapshot := d.quarantine.source != 0 && report.source != d.quarantine.source
	return report.disk != d.disk || c.slot < d.quarantine.slot || predatesSnapshot
}

// setQuarantineState records whether this member's state below slot was found to be wrong.
func (d *Detector) setQuarantineState(slot paxos.Slot, wrong bool) {
	s := &d.quarantine
	// A verdict on a state from before the last restart or snapshot says nothing about this
	// instance, which may have got it right.
	d.convicted = wrong && slot > d.instanceFrom
	unconfirmed := s.Quarantined || s.source != 0
	switch {
	case wrong && !s.Quarantined:
		d.env.Log.Error("quarantined: this member votes, but serves no requests, does not lead and sends no "+
			"snapshots; rule out a mistake in the state machine, then restart it, and if that does not help, remove it "+
			"from the cluster, and only then have it join with an empty data directory", "slot", slot-1)
		s.Quarantined = true
		s.slot = slot
		d.unsaved = true
	case !wrong && unconfirmed:
		if s.Quarantined {
			d.env.Log.Info("quarantine lifted: this member's state matches the other replicas", "slot", slot-1)
		}
		*s, d.unsaved = QuarantineState{slot: slot}, true
	}

	// The state was right after the last panic, so that panic must not be blamed for a later
	// difference. A member without a panic remains a witness against a peer that had one.
	if !wrong && d.lastPanic != 0 && d.lastPanic < slot {
		d.since = max(d.since, slot)
		d.lastPanic = 0
	}
}

// comparedSlot returns the last slot that the latest comparison covers, or 0.
func (d *Detector) comparedSlot() paxos.Slot {
	if n := len(d.window.comparisons); n > 0 {
		return d.window.comparisons[n-1].slot - 1
	}
	return 0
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
	return Stats{Compared: d.comparedSlot(), Differ: d.divergent | d.disputed, Checksumming: d.checksumming,
		Unreadable: d.describeFailure()}
}
