package admission

import "time"

// demandTimeouts is the memory of a demand. Workers whose calls end together also return together,
// so a single wait may see many arrivals and hardly any response.
const demandTimeouts = 2

// A demand compares the recent arrivals at a queue with its responses, while deadlines are near.
type demand struct {
	arrivals, responses float64
	fadedAt, urgentAt   time.Time
}

// fade lets the earlier counts weigh less. timeout is that of the calls at risk, or 0.
func (d *demand) fade(timeout time.Duration, now time.Time) {
	memory := max(demandTimeouts*timeout.Seconds(), recentTime.Seconds())
	kept := memory / (memory + now.Sub(d.fadedAt).Seconds())
	if now.Sub(d.urgentAt) > latencyMemory {
		kept = 0 // thousands of cheap calls would hide the beginning of an overload by costly ones
	}
	d.arrivals, d.responses, d.fadedAt = kept*d.arrivals, kept*d.responses, now
}

// arrivalsDuring returns how many calls usually arrive in the time of so many responses.
func (d *demand) arrivalsDuring(responses uint64) int {
	return int(float64(responses) * d.arrivals / max(d.responses, 1))
}
