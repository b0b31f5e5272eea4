package oracle

import (
	"strings"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// snapshotFiles checks that a checkpoint refers to the file with its own state. A restart would
// find that out too, but the next checkpoint usually comes first.
type snapshotFiles struct {
	checker
	inspections int
	servers     perServer[paxos.Slot] // the slot of the last checkpoint
}

// maxInspections limits the cost, since each inspection reads the whole data directory.
const maxInspections = 10

func newSnapshotFiles(c checker) {
	o := &snapshotFiles{checker: c}
	c.world.On.TurnEnded.Do(o.turnEnded)
}

func (o *snapshotFiles) turnEnded(s *env.Server) {
	d, last := s.Node.Disk, o.servers.of(s)
	isNew := d.Synced.Slot != *last
	*last = d.Synced.Slot
	if !isNew || d.Damaged || o.inspections == maxInspections || !hasSnapshotFile(d) {
		return
	}

	o.inspections++
	report, err := disk.Inspect(d.Clone())
	if err != nil || len(report.Damage) > 0 {
		o.violate(propertyDurability, "the data directory of %v is damaged after a checkpoint: %v %v", s.Node, err,
			report.Damage)
	}
	found := &report.Durable
	if found.Slot == d.Synced.Slot && checksumOf(found.State.Machine) != checksumOf(d.Synced.State.Machine) {
		o.violate(propertyDurability, "%v would recover another state than that of its checkpoint of slot %d", s.Node,
			found.Slot)
	}
}

func hasSnapshotFile(d *env.Disk) bool {
	for name := range d.Sizes {
		if strings.HasPrefix(name, "state-") {
			return true
		}
	}
	return false
}

// checksumOf returns the checksum of a snapshot, or of the one that a reference stands for.
func checksumOf(machine string) uint32 {
	if _, sum, isReference := disk.Kept(machine); isReference {
		return sum
	}
	return journal.SumText(machine)
}
