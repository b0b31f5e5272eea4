package env

import "time"

// A Timeline records when the cluster was last disturbed, and how long it has been idle.
type Timeline struct {
	PendingFaults int // faults that have not ended, or not even begun
	ActiveFaults  int // faults that affect the cluster until their duration has passed
	Holds         int // faults that wait, and do not affect it meanwhile
	Disruptions   int // counts the harmful faults and the ends of processes

	DisturbedAt time.Duration // when a fault last affected the cluster
	ChangedAt   time.Duration // when a process last started, a leader was elected, or a frame was refused
	ElectedAt   time.Duration // when a leader last was
	SlowUntil   time.Duration // when the last piece of work ends that may outlast a member's timeouts
	EchoesUntil time.Duration // when the last echo arrives

	busyUntil time.Duration
	idleTotal time.Duration // before busyUntil
}

// Disturb waits for d, during which a fault affects the cluster.
func (w *World) Disturb(d time.Duration) {
	w.ActiveFaults++
	w.Wait(d)
	w.ActiveFaults--
	w.DisturbedAt = w.Now
}

// Hold waits for d, as an operator who takes their time.
func (w *World) Hold(d time.Duration) {
	w.Holds++
	w.Wait(d)
	w.Holds--
}

// CalmSince reports whether no fault has affected the cluster since a time.
func (t *Timeline) CalmSince(at time.Duration) bool {
	return t.ActiveFaults == 0 && (t.DisturbedAt == 0 || t.DisturbedAt < at)
}

// idleTime returns the total time in which no frame was in flight, and no disk, event loop or state
// machine worked. Only a timer can end such a time.
func (w *World) idleTime() time.Duration { return w.idleTotal + max(0, w.Now-w.busyUntil) }

// noteWork records that something is in progress until a time.
func (w *World) noteWork(until time.Duration) {
	w.noteBusy(until)
	if until-w.Now > w.ShortestTimeout()/4 {
		w.SlowUntil = max(w.SlowUntil, until)
	}
}

// noteBusy is like noteWork, for work that excuses no timeout however long it takes.
func (w *World) noteBusy(until time.Duration) {
	w.idleTotal = w.idleTime()
	w.busyUntil = max(w.busyUntil, until)
}

// work suspends the running process for d, which is not idle time.
func (w *World) work(d time.Duration) {
	if d > 0 {
		w.noteWork(w.Now + d)
	}
	w.Wait(d)
}
