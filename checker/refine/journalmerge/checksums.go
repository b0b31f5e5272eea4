package journalmerge

import (
	"fmt"
	"maps"
	"slices"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// checksumReport begins the control entry in which a member of any release reports the checksum of
// its state below a slot.
const checksumReport = "state %d N%d %x"

// compareChecksums returns the fields of a Result that are about the members' checksums.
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

type checksum struct {
	node paxos.Address
	sum  uint32
}

// checksums returns the reports in the log, by the first slot that they do not cover.
func (c *clients) checksums() map[paxos.Slot][]checksum {
	reports := map[paxos.Slot][]checksum{}
	for _, decided := range slices.Sorted(maps.Keys(c.decided)) {
		commands, _ := batch.Decode(c.decided[decided].Input) // only a batch can hold a report
		for _, command := range commands {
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
