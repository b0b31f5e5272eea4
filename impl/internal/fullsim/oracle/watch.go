package oracle

import (
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/member"
)

// Watch checks that Member.Watch yields each change in order, and ends with the member.
type Watch struct {
	checker
	watchers perServer[watcher]
}

type watcher struct {
	last      member.Status
	busyUntil time.Duration // with that status
	isOpen    bool          // the running call has yielded it
}

func newWatch(c checker) *Watch {
	o := &Watch{checker: c}
	c.world.On.TurnBegan.Do(o.checkReacted)
	return o
}

// Yielded checks a status, with which the caller will be busy for some time.
func (o *Watch) Yielded(s *env.Server, status member.Status, busy time.Duration) {
	w := o.watchers.of(s)
	if w.last.Error != "" || status.Slot < w.last.Slot {
		o.violate(propertyStatus, "Watch at %v yields slot %d after slot %d and error %q", s.Node, status.Slot,
			w.last.Slot, w.last.Error)
	}
	if w.isOpen && status.Error == "" && status.Leads == w.last.Leads && !hasChanged(&w.last, &status) {
		o.violate(propertyStatus, "Watch at %v yields a status without a change: %+v", s.Node, status)
	}
	*w = watcher{status, o.world.Now + busy, true}
}

// Ended is called when the sequence has ended.
func (o *Watch) Ended(c *env.Call) {
	w := o.watchers.of(c.Server)
	if w.last.Error == "" && !c.Expired {
		o.violate(propertyStatus, "Watch at %v has ended without the member's error", c.Node)
	}
	w.isOpen = false
	w.last.Error = "" // the next call may yield it again
}

func (o *Watch) checkReacted(s *env.Server) {
	w := o.watchers.of(s)
	if !o.observersRan(s) || w.busyUntil >= o.world.Now {
		return
	}
	a, b := &w.last, &s.Status
	leadsHasChanged := a.Leads != b.Leads && s.Member.Status().Leads == b.Leads // it may have expired since the turn
	if leadsHasChanged || hasChanged(a, b) {
		o.violate(propertyStatus, "Watch at %v has not reported a change from %+v to %+v", s.Node, *a, *b)
	}
}

// hasChanged compares the fields that Watch follows, except for Leads and Error.
func hasChanged(a, b *member.Status) bool {
	flags := func(s *member.Status) [5]bool {
		return [...]bool{s.Votes, s.Joined, s.Removed, s.Learner, s.Quarantined}
	}
	return a.Slot != b.Slot || a.Leader != b.Leader || a.Ballot != b.Ballot || flags(a) != flags(b) ||
		!slices.Equal(a.Members, b.Members)
}
