package admission

import (
	"time"

	"multipaxos/impl/internal/member/call"
)

// Urgent commands, whose deadline is near, overtake older ones in the leader's queue. If they
// always did, callers without a deadline would starve. So the two kinds take turns of about equal
// time (rule 4 in doc.go). Each command is charged its expected time in the state machine or on a
// link.

// minCharge is the least charge. It ends a turn of cheap commands after a batch of a useful size.
const minCharge = batchTime / 64

// maxLinkCharge caps the charge for a command's size while the links show no queue, so that a turn
// can have several large commands.
const maxLinkCharge = batchTime / 5

// A cost is the recent time of Apply per command. The Scheduler has one for each call.Track.
type cost struct{ commands, took float64 }

// add records a sample. Earlier samples fade with the number and the duration of later commands.
func (c *cost) add(commands int, took time.Duration) {
	kept := max(1-float64(commands)/costSamples-float64(took)/float64(recentTime), 0)
	c.commands, c.took = kept*c.commands+float64(commands), kept*c.took+float64(took)
}

// A turn is a run of consecutive commands that are all urgent, or all not. Turns are measured in
// time, because alternating by count would limit cheap commands to the rate of costly ones.
type turn struct {
	isUrgent bool
	spent    time.Duration
}

// costOf returns the expected time of Apply for a command.
func (s *Scheduler) costOf(track call.Track) time.Duration {
	if c := s.costs[track]; c.commands > 0 {
		return time.Duration(c.took / c.commands)
	}
	return time.Duration(float64(time.Second) / s.window.commandsIn(time.Second))
}

// charge adds a command to a turn, or begins the next one with it.
func (s *Scheduler) charge(t *turn, c *call.Call) {
	if isUrgent := c.Track == call.Urgent; isUrgent != t.isUrgent {
		*t = turn{isUrgent: isUrgent}
	}
	onLink := time.Duration(c.Size()) * time.Second / slowestLink
	if onLink > maxLinkCharge && !s.window.MayBeLate(s.window.Links()) {
		onLink = maxLinkCharge
	}
	t.spent = min(t.spent+max(s.costOf(c.Track), onLink, minCharge), time.Hour)
}

// isUrgentNext reports whether an urgent command should follow if commands of both kinds wait.
func (s *Scheduler) isUrgentNext(t turn) bool {
	// A turn ends after its last command, so one costly command always fills it.
	isOver := t.spent >= max(batchTime, s.costOf(call.Urgent)/2, s.costOf(call.InOrder)/2)
	if isOver {
		return !t.isUrgent
	}
	return t.isUrgent
}
