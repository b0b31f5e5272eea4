package divergence

import (
	"cmp"
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// In a comparison, each member checksums its state at the same slot, and reports the checksum
// through the log. A slow member's report may arrive after later comparisons have begun. This file
// decides how long a comparison is kept for such reports.

// reach is how many comparisons a member may be behind the others when it begins a checksum, or may
// skip before it does.
const reach = 4

// A window holds the comparisons that may still get a report.
//
// Those are not only the latest ones, because a checksum may outlast any number of comparisons. But
// a member computes one checksum at a time, so it has begun the current one at about the time of
// its last report. The comparisons of that time are kept for it. If it has begun later, as after a
// restart, one report may be lost, and the next one counts.
type window struct {
	comparisons []*comparison             // sorted by slot
	opened      int                       // total number of comparisons opened
	reportedAt  [paxos.MaxAddress + 1]int // the value of opened at each node's last report

	hasNewReports bool // a report has arrived since the last trim
}

func (w *window) addReport(slot paxos.Slot, from paxos.NodeID, r checksumReport, now time.Time) {
	i, found := slices.BinarySearchFunc(w.comparisons, slot, func(c *comparison, slot paxos.Slot) int {
		return cmp.Compare(c.slot, slot)
	})
	if !found {
		w.opened++
		w.comparisons = slices.Insert(w.comparisons, i, &comparison{slot: slot, number: w.opened, openedAt: now})
	}
	w.comparisons[i].add(from, r)
	w.reportedAt[from] = w.opened
	w.hasNewReports = true
}

// comparedSlot returns the last slot that the latest comparison covers, or 0.
func (w *window) comparedSlot() paxos.Slot {
	if n := len(w.comparisons); n > 0 {
		return w.comparisons[n-1].slot - 1
	}
	return 0
}

// trim drops the comparisons that expect no more reports. They must have been evaluated.
func (w *window) trim() {
	if !w.hasNewReports {
		return
	}
	w.hasNewReports = false
	recent := w.comparisons[max(0, len(w.comparisons)-reach)].slot
	w.comparisons = slices.DeleteFunc(w.comparisons, func(c *comparison) bool {
		isNear := func(at int) bool { return at-reach < c.number && c.number <= at+reach }
		return c.slot < recent && !slices.ContainsFunc(w.reportedAt[:], isNear)
	})
}
