package env

import (
	"cmp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"multipaxos/impl/internal/fullsim/plan"
)

// A Trigger selects the file operation that a fault strikes.
type Trigger struct {
	Skip int // how many it lets pass

	// ByPlace counts only the first operation from each place in the code. Most operations append
	// to the log, and would shield the code that runs once in a run.
	ByPlace      bool
	RepeatsUntil time.Duration // until then, an error recurs at the same place
	Awaits       Operation     // delays the count until such an operation

	seen []place
}

// An Operation is a kind of file operation that is too rare to be struck by chance.
type Operation int

// The kinds of Operation.
const (
	AnyOperation   Operation = iota
	SmallFileWrite           // a write to a file that is no log, head or snapshot
	FileRead
)

// observe is called before an operation of the given kind. The trigger may be nil.
func (t *Trigger) observe(op Operation) {
	if t != nil && t.Awaits == op {
		t.Awaits = AnyOperation
	}
}

// A place is the top of a call stack.
type place [10]uintptr

// fires is called in each operation. The trigger may be nil.
func (t *Trigger) fires() bool {
	if t == nil || t.Awaits != AnyOperation {
		return false
	}
	if !t.ByPlace {
		t.Skip--
		return t.Skip < 0
	}

	var here place
	runtime.Callers(3, here[:])
	if !slices.Contains(t.seen, here) {
		t.seen = append(t.seen, here)
	}
	return slices.Index(t.seen, here) == t.Skip
}

// Erase deletes the data directory.
func (d *Disk) Erase() {
	d.files = nil
	d.stores = nil
	d.Erased = true
	d.Damaged = true
}

// provokeRace wakes the tasks that store snapshots when the event loop starts a segment.
func (d *Disk) provokeRace() {
	server := d.Node.Server
	if d.w.Running != server.loop || server.snapshotTasks == 0 || !d.RaceArmed && d.random.IntN(2) == 0 {
		return
	}
	d.racing = d.RaceArmed
	server.wakeTasks()
}

// endRace handles a race in which no task used the disk. The power fails soon, or in a later race.
func (d *Disk) endRace() {
	d.racing = false
	if d.random.IntN(2) == 0 {
		d.RaceArmed = false
		d.w.Stats.Did[plan.Race]++
		d.w.At(d.w.Now+time.Duration(1+d.random.IntN(100))*time.Millisecond, d.Node.PowerCycle)
	}
}

// losePower changes the files as a power failure may. Of the bytes that were not durable, any
// sectors may survive, and the file may have its new length or a shorter one.
func (d *Disk) losePower() {
	for _, f := range d.files {
		if f.oldName != "" && d.random.IntN(2) == 0 {
			f.name = f.oldName
		}
		f.oldName = ""
	}
	for _, f := range d.files {
		if f.removed && d.random.IntN(4) == 0 && d.find(f.name) == nil {
			f.removed = false
		}
		if !f.removed && f.durable < f.size {
			d.MayBeTorn = true
			f.rewrite(f.durable, func(b []byte) []byte { return d.tear(b, f.durable) })
		}
		f.durable = f.size
	}
	d.files = slices.DeleteFunc(d.files, func(f *file) bool { return f.removed })
	d.loseStorePower()
	d.idleAt = 0
	d.BusyUntil = 0
	d.PowerFault = nil
	d.racing = false
}

// tear returns what remains of unsynced bytes at an offset.
func (d *Disk) tear(b []byte, offset int) []byte {
	if d.random.IntN(2) == 0 {
		b = b[:d.random.IntN(len(b)+1)]
	}
	for at := 0; at < len(b); {
		next := min(len(b), at+sector-(offset+at)%sector)
		if d.random.IntN(4) == 0 {
			clear(b[at:next])
		}
		at = next
	}
	return b
}

// Damage applies a Flip, Truncate or Unlink fault to the synced part of a random file. It returns
// the file's name, or "" if there is none.
func (d *Disk) Damage(kind plan.Kind) string {
	files := slices.DeleteFunc(slices.Clone(d.files), func(f *file) bool {
		return f.removed || f.durable == 0 || strings.HasSuffix(f.name, ".new")
	})
	if kind == plan.Truncate && !d.isClosed {
		// A missing end of the newest segment looks like a torn write. So it does in the one
		// before, while a power failure may undo the rename of the newest.
		for i, f := range slices.Backward(files) {
			if f.isSegment() {
				files = slices.Delete(files, i, i+1)
				if f.oldName == "" {
					break
				}
			}
		}
	}
	if kind == plan.Unlink {
		files = slices.DeleteFunc(files, d.isUnrecorded)
	}
	if len(files) == 0 {
		return ""
	}

	f := files[d.random.IntN(len(files))]
	// Prefer the newest file of a kind, since older ones are seldom in use.
	if prefix := []string{"", "", "log-", "state-", "state-"}[d.random.IntN(5)]; prefix != "" {
		for _, newer := range files {
			if strings.HasPrefix(newer.name, prefix) {
				f = newer
			}
		}
	}
	d.damageFile(f, kind)
	return f.name
}

// DamageSnapshots applies a Flip, Truncate or Unlink fault to each finished snapshot file, also to
// one that is removed, but may still be open.
func (d *Disk) DamageSnapshots(kind plan.Kind) {
	for _, f := range slices.Clone(d.files) {
		if strings.HasPrefix(f.name, "state-") && !strings.HasSuffix(f.name, ".new") && f.durable > 0 {
			d.damageFile(f, kind)
		}
	}
}

// isUnrecorded reports whether f is a segment that the head file does not durably name yet. Its
// Sync has not returned, so nothing depends on it, and its loss cannot be detected.
func (d *Disk) isUnrecorded(f *file) bool {
	number := func(name string) (n int) {
		_, digits, _ := strings.Cut(name, "-")
		digits, _, _ = strings.Cut(digits, "-")
		n, _ = strconv.Atoi(digits) // 0 for an unfinished file
		return n
	}
	return f.isSegment() && slices.ContainsFunc(d.files, func(head *file) bool {
		isHead := strings.HasPrefix(head.name, "head-") || strings.HasPrefix(head.name, "closed-")
		return isHead && number(cmp.Or(head.oldName, head.name)) < number(f.name)
	})
}

func (d *Disk) damageFile(f *file, kind plan.Kind) {
	at := d.random.IntN(f.durable)
	switch d.random.IntN(3) { // the middle of a large file is mostly padding
	case 0:
		at %= 2000
	case 1:
		at = f.durable - 1 - at%100
	}

	d.Damaged = true
	f.corrupt = true
	switch kind {
	case plan.Unlink:
		d.files = slices.DeleteFunc(d.files, func(g *file) bool { return g == f })
	case plan.Truncate:
		f.contents = f.prefix(at)
		f.durable = at
	default:
		d.flipBit(f, at)
	}
}

func (d *Disk) flipBit(f *file, at int) {
	f.rewrite(at, func(b []byte) []byte {
		b[0] ^= 1 << d.random.IntN(8)
		return b
	})
}

// DamageLastRecord flips a bit near the end of the write-ahead log, where damage is easily taken
// for a torn write.
func (d *Disk) DamageLastRecord() {
	for _, f := range slices.Backward(d.files) {
		if f.isSegment() && f.durable > 0 {
			d.Damaged = true
			d.flipBit(f, f.durable-1-d.random.IntN(min(f.durable, 100)))
			return
		}
	}
}

// DamageReplacement flips a bit in the last record that has replaced a vote by one for another
// proposal, and reports whether there is one. The loss of any other record leaves no wrong vote.
func (d *Disk) DamageReplacement() bool {
	for _, f := range slices.Backward(d.files) {
		if !f.removed && 0 < f.replacesAt && f.replacesAt < f.durable {
			d.Damaged = true
			d.flipBit(f, f.replacesAt+d.random.IntN(min(f.durable-f.replacesAt, 30)))
			return true
		}
	}
	return false
}

// DamageAtRandom applies any kind of damage.
func (d *Disk) DamageAtRandom() {
	d.Damage([]plan.Kind{plan.Flip, plan.Flip, plan.Truncate, plan.Unlink}[d.random.IntN(4)])
}
