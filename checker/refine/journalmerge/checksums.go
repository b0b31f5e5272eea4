package journalmerge

import (
	"fmt"
	"maps"
	"slices"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// A replay uses the checker's own state machine, so it cannot show that the real members had equal
// states. But members put checksums of their states into the replicated log. This file finds those
// reports among the decisions, and compares the reports that are about the same slot.

// checksumReport begins the log entry in which a member of any release reports the checksum of its
// state. The numbers are the first slot that the state does not cover, the member and the checksum.
const checksumReport = "state %d N%d %x"

// compareChecksums returns the last slot after which several members have reported a checksum, and
// those members. If two checksums of one slot differ, it returns an error instead.
func (c *clients) compareChecksums() (last paxos.Slot, members paxos.Addresses, diverged error) {
	reports := c.checksums()
	for _, slot := range slices.Sorted(maps.Keys(reports)) {
		var agree paxos.Addresses
		first := reports[slot][0]
		for _, r := range reports[slot] {
			if r.sum != first.sum {
				return 0, 0, fmt.Errorf("%v and %v had different states after slot %d: "+
					"their checksums are %08x and %08x",
					first.node, r.node, slot-1, first.sum, r.sum)
			}
			agree = agree.With(r.node)
		}
		if agree.Len() > 1 {
			last, members = slot-1, agree
		}
	}
	return last, members, nil
}

// A checksum is one member's report of its state.
type checksum struct {
	node paxos.Address
	sum  uint32
}

// checksums returns the reports in the log, by the first slot that they do not cover. c.decided has
// the decision of each slot, which is usually a batch of several commands.
func (c *clients) checksums() map[paxos.Slot][]checksum {
	reports := map[paxos.Slot][]checksum{}
	for _, decided := range slices.Sorted(maps.Keys(c.decided)) {
		commands, _ := batch.Decode(c.decided[decided].Input) // only a batch can hold a report
		for _, command := range commands {
			// Only a mark is a report: an entry that a member has written, and not a client.
			if command != batch.Mark(command.Input) {
				continue
			}
			var slot paxos.Slot
			var report checksum
			_, err := fmt.Sscanf(command.Input, checksumReport, &slot, &report.node, &report.sum)
			if err == nil && slot > 0 && report.node <= paxos.MaxAddress {
				reports[slot] = append(reports[slot], report)
			}
		}
	}
	return reports
}
