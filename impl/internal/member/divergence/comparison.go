package divergence

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// In a comparison, each member checksums its state at the same slot, and reports the checksum
// through the log. This file judges the reports. For example, if two of three members have computed
// the same checksum independently, their state is right, and a third with another checksum is
// wrong.

// A checksumReport is what a member tells the others about its state in one comparison. Older
// binaries report only the checksum.
type checksumReport struct {
	sum  uint32
	disk paxos.DiskID
	// source is the member from whose snapshot the state descends, until a comparison has confirmed
	// the state. A copy is no independent evidence that the source is right.
	source paxos.NodeID
	// The member has applied all slots from since on itself, and Apply last panicked in lastPanic.
	// Zero means unknown and never, respectively.
	since, lastPanic paxos.Slot
	// convicted says that an earlier comparison found this very instance of the state machine
	// wrong.
	convicted bool
	// took is how long the member needed for the checksum.
	took time.Duration
	// quarantined says that the member is out of service.
	quarantined bool
}

// quarantinedSuffix may follow peermsg.ReportFormat.
const quarantinedSuffix = " quarantined"

func formatReport(slot paxos.Slot, from paxos.NodeID, r checksumReport) string {
	text := fmt.Sprintf(peermsg.ReportFormat, uint64(slot), uint8(from), r.sum, uint64(r.disk), uint8(r.source),
		uint64(r.since), uint64(r.lastPanic), r.convicted, int64(r.took))
	if r.quarantined {
		text += quarantinedSuffix
	}
	return text
}

func parseReport(text string) (slot paxos.Slot, from paxos.NodeID, r checksumReport, ok bool) {
	if !strings.HasPrefix(text, "state ") {
		return 0, 0, r, false
	}
	n, _ := fmt.Sscanf(text, peermsg.ReportFormat, &slot, &from, &r.sum, &r.disk, &r.source, &r.since, &r.lastPanic,
		&r.convicted, &r.took)
	r.quarantined = strings.Contains(text, quarantinedSuffix)
	validNodes := from > 0 && max(from, r.source) <= paxos.MaxAddress
	const throughChecksum = 3 // A report in a stored log may end there.
	return slot, from, r, n >= throughChecksum && slot > 0 && validNodes
}

// A comparison collects the reports about the state after the slots below slot.
//
// Invariants:
//   - A member has one report.
//   - Only members count toward a majority. Learners are judged by it.
//   - Before the comparison is closed, only a majority yields a verdict, because a missing report
//     could still change any other.
type comparison struct {
	slot     paxos.Slot
	number   int // see window.opened
	openedAt time.Time
	reported paxos.Addresses
	reports  map[paxos.NodeID]checksumReport

	changed bool // there are reports that evaluate has not seen
	closed  bool // evaluate no longer waits for missing reports
}

// A verdict divides the members that have reported. It may leave some out, if they agree but are
// too few.
type verdict struct{ right, wrong, undecided paxos.Addresses }

func (c *comparison) add(from paxos.NodeID, r checksumReport) {
	if c.reports == nil {
		c.reports = map[paxos.NodeID]checksumReport{}
	}
	c.reports[from] = r
	c.reported = c.reported.With(from)
	c.changed = true
}

// evaluate returns the verdict, unless nothing has changed since the last call.
//
// A state is right if all members have it, or if a majority has computed it independently. Then all
// others are wrong, those of learners too. Members that were found wrong cannot confirm each other.
// Without such a majority, a state is wrong only if Apply panicked on the way to it, in a slot
// where a member with another state did not, or if it was found wrong before. Any other
// disagreement is undecided, because blaming the correct replica would make the operator destroy
// the last good copy.
func (c *comparison) evaluate(members paxos.Addresses, timedOut bool) (v verdict, ok bool) {
	reported := c.reported & members
	if !c.closed && (timedOut || reported == members) {
		c.closed, c.changed = true, true
	}
	if !c.changed {
		return v, false
	}

	c.changed = false
	for _, a := range reported.List() {
		group := c.agreeWith(a, reported)
		prevails := group == members || 2*c.countIndependent(group, reported) > members.Len()
		if prevails && !c.allConvicted(group) {
			right := c.agreeWith(a, c.reported)
			return verdict{right: right, wrong: c.reported &^ right}, true
		}
	}

	if !c.closed {
		return v, true
	}

	for _, a := range reported.List() {
		// If a member of the same group did not panic either, the panic is not the cause.
		if group := c.agreeWith(a, reported); c.panickedAlone(a, reported&^group) && !c.panickedAlone(a, group) {
			v.wrong |= group
		}
	}

	for _, a := range reported.List() {
		if group := c.agreeWith(a, reported); group != reported && c.allConvicted(group) {
			v.wrong |= group
		}
	}

	rest := reported &^ v.wrong
	for _, a := range rest.List() {
		if c.agreeWith(a, rest) != rest {
			v.undecided = rest
		}
	}
	return v, true
}

// agreeWith returns the members among candidates that have the same checksum as a.
func (c *comparison) agreeWith(a paxos.NodeID, candidates paxos.Addresses) paxos.Addresses {
	return base.Filter(candidates, func(b paxos.NodeID) bool { return c.reports[b].sum == c.reports[a].sum })
}

func (c *comparison) allConvicted(group paxos.Addresses) bool {
	return !slices.ContainsFunc(group.List(), func(a paxos.NodeID) bool { return !c.reports[a].convicted })
}

// countIndependent counts the members of group that cannot owe their state to another of the group,
// or to a member that has not reported.
func (c *comparison) countIndependent(group, reported paxos.Addresses) (n int) {
	for _, a := range group.List() {
		if source := c.reports[a].source; source == 0 || (reported &^ group).Has(source) {
			n++
		}
	}
	return n
}

// panickedAlone reports whether one of others has applied, without a panic, the slot in which Apply
// last panicked at a.
func (c *comparison) panickedAlone(a paxos.NodeID, others paxos.Addresses) bool {
	slot := c.reports[a].lastPanic
	for _, b := range others.List() {
		if r := c.reports[b]; r.since != 0 && r.since <= slot && r.lastPanic < slot {
			return true
		}
	}
	return false
}
