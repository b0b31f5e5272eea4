package env

import (
	"math"
	"time"

	"multipaxos/impl/internal/fullsim/plan"
)

// A Phase is a part of a store's work in which it writes to the disk.
type Phase string

// The phases. A snapshot is exported by its sender, and transferred and restored by its receiver.
const (
	CommitPhase   Phase = "commit"
	ExportPhase   Phase = "export"
	TransferPhase Phase = "transfer"
	RestorePhase  Phase = "restore"
)

// A PhaseFault is a StoreCrash, StoreError or StoreFull fault that waits for a phase.
type PhaseFault struct {
	Kind  plan.Kind
	Phase Phase
	For   time.Duration // how long the disk stays full

	Overtakes bool // see overtakesLog
}

// takePhaseFault returns the fault that waits for a phase, which must then strike, or nil.
func (d *Disk) takePhaseFault(phase Phase) *PhaseFault {
	w, f := d.w, d.Node.PhaseFault
	if f == nil || f.Phase != phase {
		return nil
	}
	d.Node.PhaseFault = nil
	w.Stats.Did[f.Kind]++
	w.Logf("%s strikes the %s at %v", f.Kind, phase, d.Node)
	return f
}

// overtakesLog reports whether a commit is to become durable before the log's fsync in flight, and
// the power then to fail. Otherwise a disk performs its operations in order.
func (d *Disk) overtakesLog() bool {
	f := d.Node.PhaseFault
	return f != nil && f.Overtakes && d.inFlight > 0 && d.takePhaseFault(CommitPhase) != nil
}

// enterPhase lets the fault strike that waits for a phase.
func (d *Disk) enterPhase(phase Phase) {
	w, f := d.w, d.Node.PhaseFault
	if f == nil || f.Overtakes || d.takePhaseFault(phase) == nil {
		return
	}

	// Faults that skip operations reach the later steps of the phase, and the record after it.
	switch {
	case f.Kind == plan.StoreFull:
		d.FullUntil = max(d.FullUntil, w.Now+max(f.For, 1))
	case f.Kind == plan.StoreError:
		d.IOFault = &Trigger{Skip: max(0, d.random.IntN(6)-2)}
	case d.random.IntN(2) == 0:
		d.PowerFault = &Trigger{Skip: d.random.IntN(4)}
	default:
		d.killSoon()
	}
}

// killSoon kills the process within about two fsyncs. The power may fail once the next one has
// started, which exposes what that has read without syncing it.
func (d *Disk) killSoon() {
	w, s := d.w, d.Node.Server
	w.At(w.Now+w.UpTo(2*w.SyncTime), func() {
		if n := s.Node; n.Server == s {
			n.Crash(false)
			n.HoldDown(time.Millisecond)
			if w.OneIn(2) {
				d.PowerFault = &Trigger{Skip: d.random.IntN(16)}
			}
		}
	})
}

// snapshotPhase returns the phase in which a member with a store writes the file of a snapshot.
func (d *Disk) snapshotPhase() Phase {
	if d.Node.Server.Stages.Has(plan.Fetching) {
		return TransferPhase
	}
	return ExportPhase
}

// FreeSpace is as in disk.Dir. In half of the runs it hides a lack of room, as if another process
// took that just after the call, so that the writes fail.
func (d *Disk) FreeSpace() (uint64, error) {
	w := d.w
	if d.Node == nil || w.Now >= max(d.FullUntil, d.TightUntil) || w.Seed%2 == 0 {
		return math.MaxInt64, nil
	}
	d.Node.Server.noteFailure()
	return 0, nil
}

// OverwriteStores gives all directories of stores the same contents, or deletes them if image is
// nil. The node must have lost power. undo brings them back.
func (d *Disk) OverwriteStores(image *StoreImage) (undo func()) {
	original := d.stores
	d.stores = nil
	if image != nil {
		for _, dir := range original {
			d.stores = append(d.stores,
				&StoreDir{Disk: d, Number: dir.Number, Current: *image, Durable: *image, Synced: true})
		}
	}
	return func() { d.stores = original }
}
