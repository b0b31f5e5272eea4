package member

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// DefaultCompareEvery is the default of Options.CompareEvery.
const DefaultCompareEvery = 30 * time.Second

// ErrDiffers means that this member is quarantined, because its state differs from that of the
// other replicas. See Status.Quarantined.
var ErrDiffers = errors.New("this member's state differs from the other replicas: ask another member")

// divergenceDetector finds replicas whose states differ although they applied the same commands.
// That happens if their binaries differ, the state machine is not deterministic, or memory fails.
//
//	any member   proposes the control entry "compare"
//	each member  forks its state after that slot, and checksums it in the background
//	each member  proposes a control entry with its checksumReport
//
// The leader starts a comparison periodically, unless the cluster is idle. A member also starts one
// when it has a reason to doubt its own state: after a restart or a panic in Apply, until a
// snapshot that it has installed is confirmed, and while it is quarantined.
//
// Control entries (batch.Mark) change no state, and older binaries ignore them.
//
// Invariants:
//   - A verdict on an earlier state or data directory never overrides one on a later state.
//   - Only a verdict that this member's state is right lifts its quarantine.
//   - Only members count toward a majority. Learners are judged by it.
//   - After a checksum, a member starts none for restFactor times as long, whoever asks. Nor does
//     it ask while a similar member rests, which would leave the comparison incomplete.
type divergenceDetector struct {
	*nodeContext
	interval   time.Duration // negative if only a quarantine starts comparisons
	disk       paxos.DiskID
	background taskRunner
	propose    func(batch.Command)

	standing      standing
	unsaved       bool       // standing has changed since takeUnsaved
	since         paxos.Slot // see checksumReport
	lastPanic     paxos.Slot // see checksumReport
	instanceFrom  paxos.Slot // where the current instance of the state machine was restored or recovered to
	convicted     bool       // see checksumReport
	doubtSlot     paxos.Slot // if not 0, the member wants to take part in a comparison from this slot on
	nextRequest   time.Time  // earliest time to ask for that comparison
	requestPeriod time.Duration

	checksumming bool
	interrupt    context.CancelFunc // ends the last checksum
	rest         time.Duration      // after the last checksum
	restUntil    time.Time
	allRestedAt  time.Time // as far as the reports tell
	startedAt    time.Time // when the last checksum, or this process, started
	applied      uint64    // commands that the state machine has applied
	lastApplied  uint64    // at the last checksum

	comparisons []*comparison // the most recent ones, by ascending slot
	judgedAt    [paxos.MaxAddress + 1]paxos.Slot
	divergent   paxos.Addresses
	disputed    paxos.Addresses // disagree, and nobody can tell who is right
}

// stateChecksum is the result of checksumming a state.
type stateChecksum struct {
	slot   paxos.Slot
	report checksumReport
	err    error
}

const (
	compareEntry = "compare"

	// maxComparisons is how many comparisons stay open for late reports. A member that is still
	// checksumming skips a request, so the latest comparison need not be the most complete.
	maxComparisons = 4
	// restFactor keeps comparisons below a tenth of a member's time.
	restFactor = 10
	// minRequestPeriod limits how often one member asks for a comparison.
	minRequestPeriod = 5 * paxos.LeaderTimeout
)

func newDivergenceDetector(ctx *nodeContext, o *Options, disk paxos.DiskID, s standing, background taskRunner,
	propose func(batch.Command)) *divergenceDetector {
	d := &divergenceDetector{nodeContext: ctx, interval: cmp.Or(o.CompareEvery, DefaultCompareEvery), disk: disk,
		standing: s, background: background, propose: propose, interrupt: func() {}}
	d.since = 1 // the node that bootstraps the cluster applies all slots itself
	// A restart replays old reports from the log. They must not undo the saved standing.
	d.judgedAt[d.self] = s.slot
	if s.quarantined {
		d.divergent = paxos.AddressesOf(d.self)
	}
	return d
}

func (d *divergenceDetector) isQuarantined() bool { return d.standing.quarantined }

// takeUnsaved returns the member's standing if it has changed, and must be made durable.
func (d *divergenceDetector) takeUnsaved() (s standing, changed bool) {
	changed, d.unsaved = d.unsaved, false
	return d.standing, changed
}

// observeRestart is called when the node has recovered the state below slot from its own log.
func (d *divergenceDetector) observeRestart(slot paxos.Slot) {
	d.since, d.instanceFrom = slot, slot
	d.doubt(slot)
}

// observeSnapshot is called when the state below slot has been replaced by a peer's snapshot.
func (d *divergenceDetector) observeSnapshot(from paxos.Address, slot paxos.Slot) {
	d.since = slot
	d.lastPanic = 0
	d.applied = 0
	d.lastApplied = 0
	d.instanceFrom, d.convicted = slot, false
	if slot > 1 { // otherwise it is the cluster's initial state, which is right by definition
		d.standing.source = from
		// After a restart, the snapshot may be older than the last verdict.
		d.standing.slot = max(d.standing.slot, slot)
		d.judgedAt[d.self] = d.standing.slot
		d.unsaved = true
		d.doubt(slot)
	}
}

// observePanic is called when Apply has panicked. Perhaps it did so only here.
func (d *divergenceDetector) observePanic(slot paxos.Slot) {
	d.lastPanic = slot
	d.doubt(slot + 1)
}

func (d *divergenceDetector) observeApplied(commands uint64) { d.applied = commands }

func (d *divergenceDetector) doubt(slot paxos.Slot) {
	if d.interval > 0 {
		d.doubtSlot = slot
	}
}

// wantsState reports whether the member takes part in a comparison that the next slots may ask for.
// It computes one checksum at a time, and none while it catches up on old requests.
func (d *divergenceDetector) wantsState(r *paxos.Replica) bool {
	caughtUp := r == nil || r.NextSlot <= r.Slot+paxos.CatchupBatch
	rested := !d.checksumming && !d.now.Before(d.restUntil)
	return caughtUp && rested
}

// startChecksum checksums a state in the background.
func (d *divergenceDetector) startChecksum(state capturedState) {
	d.checksumming = true
	d.startedAt = d.now.Add(-state.cost)
	d.lastApplied = d.applied

	// These fields are copied now, because a snapshot or a panic may change them before the
	// checksum is ready.
	report := checksumReport{disk: d.disk, source: d.standing.source, since: d.since, lastPanic: d.lastPanic,
		convicted: d.convicted}
	ctx, interrupt := context.WithCancel(context.Background())
	d.interrupt = interrupt
	d.background(func() input {
		defer state.view.close()
		sum := crc32.New(castagnoli)
		err := state.view.WriteSnapshot(contextWriter{ctx, sum})
		report.sum = sum.Sum32()
		return input{event: stateChecksum{state.slot, report, err}}
	})
}

// publishChecksum proposes this member's report.
func (d *divergenceDetector) publishChecksum(c stateChecksum) {
	d.checksumming = false
	c.report.took = d.now.Sub(d.startedAt)
	d.rest = restFactor * c.report.took
	d.restUntil = d.now.Add(d.rest)
	if c.err != nil {
		d.log.Warn("cannot checksum the state", "slot", c.slot-1, "reason", c.err)
		return
	}
	d.propose(batch.Mark(formatReport(c.slot, d.self, c.report)))
}

// handleControlEntry records a report, and ignores all other entries.
func (d *divergenceDetector) handleControlEntry(text string) {
	slot, from, report, ok := parseReport(text)
	if !ok {
		return
	}
	// A member that is much slower, or was suspended meanwhile, must not stop the others'
	// comparisons.
	rest := min(restFactor*report.took, max(2*d.rest, d.longestWait()))
	d.allRestedAt = latest(d.allRestedAt, d.now.Add(rest))

	i, found := slices.BinarySearchFunc(d.comparisons, slot, func(c *comparison, slot paxos.Slot) int {
		return cmp.Compare(c.slot, slot)
	})
	if !found {
		d.comparisons = slices.Insert(d.comparisons, i, &comparison{slot: slot, openedAt: d.now})
	}
	d.comparisons[i].add(from, report)
	if len(d.comparisons) > maxComparisons {
		d.comparisons = slices.Delete(d.comparisons, 0, 1)
	}
}

// requestComparison asks for a comparison if one is due.
func (d *divergenceDetector) requestComparison(leading bool) {
	if d.startedAt.IsZero() {
		d.startedAt = d.now
	}

	periodElapsed := d.interval > 0 && d.now.Sub(d.startedAt) >= d.interval
	inDoubt := d.doubtSlot != 0 || d.standing.quarantined
	switch {
	case d.checksumming, d.now.Before(latest(d.restUntil, d.allRestedAt)):
	case leading && periodElapsed && d.applied != d.lastApplied:
		d.startedAt = d.now
		d.propose(batch.Mark(compareEntry))
	case inDoubt && !d.now.Before(d.nextRequest):
		// Each request makes all members checksum their states, and a quarantine may last for long,
		// so the requests back off.
		d.requestPeriod = min(max(2*d.requestPeriod, d.scaled(minRequestPeriod)), d.longestWait())
		d.nextRequest = d.now.Add(d.requestPeriod)
		d.propose(batch.Mark(compareEntry))
	}
}

func (d *divergenceDetector) longestWait() time.Duration {
	if d.interval > 0 {
		return d.interval
	}
	return DefaultCompareEvery
}

// evaluate draws conclusions from the comparisons that have new reports, or have timed out.
func (d *divergenceDetector) evaluate(members paxos.Addresses) {
	wasDivergent, wasListed := d.divergent, d.divergent|d.disputed
	for _, c := range d.comparisons {
		if v, ok := c.evaluate(members, d.now.Sub(c.openedAt) > d.longestWait()/3); ok {
			d.applyVerdict(c, v, members)
		}
	}

	// A removed member reports no more, and would otherwise be listed for ever.
	d.divergent &= members.With(d.self)
	d.disputed &= members

	// The lists shrink one report at a time after a repair, which is no reason for another error.
	if d.divergent&^wasDivergent != 0 || d.disputed&^wasListed != 0 {
		d.log.Error("members hold different states: check for different binaries, nondeterminism or bad memory",
			"slot", d.comparedSlot(), "differ", d.divergent.String(), "undecided", d.disputed.String())
	}
}

func (d *divergenceDetector) applyVerdict(c *comparison, v verdict, members paxos.Addresses) {
	for _, a := range (v.right | v.wrong | v.undecided).List() {
		if c.slot < d.judgedAt[a] || a == d.self && d.isAboutFormerState(c) {
			continue
		}
		one := paxos.AddressesOf(a)
		d.judgedAt[a] = c.slot
		d.disputed = d.disputed&^one | v.undecided&one
		if !v.undecided.Has(a) {
			d.divergent = d.divergent&^one | v.wrong&one
		}
		if a == d.self && !v.undecided.Has(a) {
			d.setStanding(c.slot, v.wrong.Has(a))
		}
	}

	tookPart := c.reportOf(d.self).disk == d.disk && c.slot >= d.doubtSlot
	// The doubt remains until a majority has compared a state that is recent enough, and until a
	// state from a peer's snapshot is confirmed. Until then the member keeps asking.
	if tookPart && 2*(c.reported&members).Len() > members.Len() && d.standing.source == 0 {
		d.doubtSlot = 0
		if !d.standing.quarantined {
			d.requestPeriod = 0
		}
	}
}

// isAboutFormerState reports whether this member's report describes a state that it no longer has.
// Slots alone do not tell: a member that has restarted can install a snapshot from before its
// reports, and then finds them in the log.
func (d *divergenceDetector) isAboutFormerState(c *comparison) bool {
	report := c.reportOf(d.self)
	predatesSnapshot := d.standing.source != 0 && report.source != d.standing.source
	return report.disk != d.disk || c.slot < d.standing.slot || predatesSnapshot
}

// setStanding records whether this member's state below slot was found to be wrong.
func (d *divergenceDetector) setStanding(slot paxos.Slot, wrong bool) {
	s := &d.standing
	// A verdict on a state from before the last restart or snapshot says nothing about this
	// instance, which may have got it right.
	d.convicted = wrong && slot > d.instanceFrom
	unconfirmed := s.quarantined || s.source != 0
	switch {
	case wrong && !s.quarantined:
		d.log.Error("quarantined: this member votes, but serves no requests, does not lead and sends no snapshots; "+
			"restart it, and if that does not help, remove it from the cluster, and only then have it join with "+
			"an empty data directory", "slot", slot-1)
		s.quarantined = true
		s.slot = slot
		d.unsaved = true
	case !wrong && unconfirmed:
		if s.quarantined {
			d.log.Info("quarantine lifted: this member's state matches the other replicas", "slot", slot-1)
		}
		*s, d.unsaved = standing{slot: slot}, true
	}

	// The state was right after the last panic, so that panic must not be blamed for a later
	// difference.
	if !wrong && d.lastPanic < slot {
		d.since = max(d.since, slot)
		d.lastPanic = 0
	}
}

// comparedSlot returns the last slot that the latest comparison covers, or 0.
func (d *divergenceDetector) comparedSlot() paxos.Slot {
	if n := len(d.comparisons); n > 0 {
		return d.comparisons[n-1].slot - 1
	}
	return 0
}

func (d *divergenceDetector) fillStatus(s *Status) {
	s.Compared = d.comparedSlot()
	s.Quarantined = d.standing.quarantined
	if differ := d.divergent | d.disputed; differ != 0 {
		s.Differ = differ.List()
	}
}
