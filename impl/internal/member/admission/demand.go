package admission

import "time"

// The leader's queue can be long for two reasons: commands keep arriving faster than they are
// served, or a single burst has arrived. Only in the first case does it help to skip commands that
// would barely meet their deadlines. The Scheduler tells the cases apart by the counts in this
// file.

// demandTimeouts is how long the counts are remembered, as a multiple of the callers' timeout.
// Workers whose calls end together also return together, so a single wait may see many arrivals and
// hardly any response.
const demandTimeouts = 2

// A demand counts the commands that have recently entered the queue, and those that were answered.
type demand struct {
	arrivals, responses float64
	fadedAt             time.Time
	urgentAt            time.Time // when a deadline was last near, or callers were giving up
}

// fade lets the earlier counts weigh less, and drops them if no deadline has been near for a while.
// timeout is the shortest timeout of the calls that have had to wait, or 0.
func (d *demand) fade(timeout time.Duration, now time.Time) {
	memory := max(demandTimeouts*timeout.Seconds(), recentTime.Seconds())
	kept := memory / (memory + now.Sub(d.fadedAt).Seconds())
	if now.Sub(d.urgentAt) > latencyMemory {
		kept = 0 // thousands of cheap calls would hide the beginning of an overload by costly ones
	}
	d.arrivals, d.responses, d.fadedAt = kept*d.arrivals, kept*d.responses, now
}

// arrivalsDuring returns how many commands usually arrive while so many others are answered.
func (d *demand) arrivalsDuring(responses uint64) int {
	return int(float64(responses) * d.arrivals / max(d.responses, 1))
}
