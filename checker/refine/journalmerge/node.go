package journalmerge

import (
	"bytes"
	"slices"
	"time"

	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// This file reads the journals of one node for the merge, and hands out only the steps that have
// really happened. A node has one journal for each lifetime, which is one run of its process.
//
// A step has happened for certain once an fsync follows it. The steps after a journal's last fsync
// may have been undone by the crash. The disk at the node's next start shows which of them were.

// A node reads the journals of one node, and yields their events in order.
type node struct {
	replayer                        // executes the steps, and holds the node's state and disk
	lifetimes       []lifetime      // those not yet opened
	path            string          // the journal that was opened last
	size            int64           // its size at that time
	reader          *journal.Reader // nil between journals
	start           *journal.Record // the first record of the open journal, until it is consumed
	ended           string          // why the recording ended before the process did, or empty
	ignored         []string        // a sentence for each torn end of a journal
	next            []event         // the next events, which are known to have happened
	clockCorrection time.Duration   // the correction for its clock skew

	lifetimeIndex int                       // the number of its lifetimes that have been merged to their end
	heardFrom     [paxos.MaxAddress + 1]int // the highest lifetimeIndex of each node that it has heard from
}

// event is a step of a node, or the end of a lifetime.
type event struct {
	journal.Record
	key key          // identifies the received message, if any
	end *lifetimeEnd // nil for a step

	otherRoles string // the path of its journal, if a release with other roles wrote it
}

// A lifetimeEnd is the end of a lifetime that another one follows.
type lifetimeEnd struct {
	crash  bool             // false if not even the start of the process was durable
	lost   []journal.Record // the steps that did not reach the disk, and so did not happen
	unsent []paxos.Envelope // their messages
}

// peek returns the next event, or nil at the end of the journals.
func (n *node) peek() (*event, error) {
	for len(n.next) == 0 {
		if more, err := n.fill(); !more || err != nil {
			return nil, err
		}
	}
	return &n.next[0], nil
}

// fill reads further events, if there are any. All earlier events must have been merged, so that
// the node and its disk are up to date.
func (n *node) fill() (more bool, err error) {
	if n.reader == nil {
		return n.openNextJournal()
	}
	// otherRoles is the journal's path if a release with another protocol has written it.
	otherRoles := ""
	if n.reader.Header().Roles != journal.RolesVersion {
		otherRoles = n.path
	}
	steps, durable, err := n.readBatch()
	if err != nil {
		return false, err
	}
	if durable {
		n.enqueue(steps, otherRoles)
		return true, nil
	}
	// The journal has ended, so these steps have no fsync after them.
	if torn := n.reader.Ignored(); torn != "" {
		n.ignored = append(n.ignored, torn)
	}
	if err, n.reader = n.reader.Close(), nil; err != nil {
		return false, err
	}
	if restarted, err := n.openNextJournal(); !restarted {
		n.enqueue(steps, otherRoles) // without a restart, nothing shows that they were lost
		return len(steps) > 0, err
	}
	disk, err := n.diskAfter(steps)
	if err != nil {
		return false, err
	}
	if n.lacksWrites(steps, disk) {
		n.ended = "its disk has writes that its journal lacks, " + lostEndCause
		n.enqueue(steps, otherRoles)
		err, n.reader = n.reader.Close(), nil
		return len(steps) > 0, err
	}
	happened, undone, unsent := n.splitAtCrash(steps, disk)
	n.enqueue(happened, otherRoles)
	lost := slices.DeleteFunc(undone, func(r journal.Record) bool { return r.IsCall() }) // calls are no steps
	end := &lifetimeEnd{crash: n.node != nil || len(happened) > 0, lost: lost, unsent: unsent}
	n.next = append(n.next, event{end: end})
	return true, nil
}

// diskAfter returns the contents of the disk that shows which of the last steps of a lifetime were
// durable: the same disk at its next start, or else the one that replaced it. The next journal has
// just been opened.
func (n *node) diskAfter(steps []journal.Record) (*paxos.Durable, error) {
	// The field Disk is the disk's ID. Only the record of a start has Durable, the disk's contents.
	disk := n.disk.Disk
	if len(steps) > 0 && steps[0].Durable != nil {
		disk = steps[0].Durable.Disk
	}
	i := slices.IndexFunc(n.lifetimes, func(l lifetime) bool { return l.disk == disk })
	if i < 0 || n.start.Durable.Disk == disk {
		return n.start.Durable, nil
	}
	_, start, err := readStart(n.lifetimes[i].path)
	return start.Durable, err
}

// openNextJournal opens the next journal, if there is one.
func (n *node) openNextJournal() (more bool, err error) {
	if len(n.lifetimes) == 0 || n.ended != "" {
		return false, nil
	}
	n.path, n.lifetimes = n.lifetimes[0].path, n.lifetimes[1:]
	if n.reader, err = journal.Open(n.path); err != nil {
		return false, err
	}
	n.reader.IncludeCalls()
	n.size = n.reader.Size()
	start, err := n.reader.Next()
	n.start = &start
	return err == nil, err
}

// readBatch reads the steps up to the next fsync. durable is false if the journal ends before one.
func (n *node) readBatch() (steps []journal.Record, durable bool, err error) {
	if n.start != nil {
		steps, n.start = append(steps, *n.start), nil
	}
	for {
		r, more, err := readRecord(n.reader)
		if !more || r.Synced || r.Ended != "" {
			n.ended = r.Ended
			return steps, r.Synced, err
		}
		r.Message = bytes.Clone(r.Message)
		steps = append(steps, r)
	}
}

func (n *node) enqueue(steps []journal.Record, otherRoles string) {
	for _, r := range steps {
		e := event{Record: r, otherRoles: otherRoles}
		if r.Message != nil {
			e.key = keyOf(r.From, n.self, r.Message)
		}
		n.next = append(n.next, e)
	}
}
