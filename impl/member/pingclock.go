package member

import "time"

// A pingClock numbers pings by the time at which they are sent. A response therefore dates itself,
// however late it arrives.
type pingClock struct {
	first uint64    // the number of the first ping; it differs between processes
	epoch time.Time // when that was sent
}

// number returns the sequence number for a ping that is sent now.
func (c *pingClock) number(now time.Time) uint64 {
	if c.epoch.IsZero() {
		c.epoch = now
	}
	return c.first + uint64(now.Sub(c.epoch))
}

// sentAt returns when a ping was sent. ok is false if its number cannot be from this clock.
func (c *pingClock) sentAt(seq uint64, now time.Time) (t time.Time, ok bool) {
	elapsed := seq - c.first
	if c.epoch.IsZero() || elapsed > uint64(now.Sub(c.epoch)) {
		return t, false
	}
	return c.epoch.Add(time.Duration(elapsed)), true
}
