package divergence

import (
	"time"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// minRequestPeriod limits how often one member asks for a comparison.
const minRequestPeriod = 5 * paxos.LeaderTimeout

// A schedule decides when this member asks for a comparison, in which all members checksum their
// states at one slot. A member whose state is found wrong is quarantined: it serves no requests.
//
// The leader wants one periodically, unless the cluster is idle. Any member wants one when it has a
// reason to doubt its own state: after a restart, a panic in Apply or a failed checksum, until a
// snapshot that it has installed is confirmed, and while it is quarantined.
type schedule struct {
	env      *base.Env
	interval time.Duration // negative if only a quarantine starts comparisons

	periodStart       time.Time // when the last checksum or periodic request began, or else this process
	applied           uint64    // commands that the state machine has applied
	appliedAtChecksum uint64    // the value of applied at the last checksum

	doubtSlot   paxos.Slot    // if not 0, the member wants to take part in a comparison from this slot on
	nextRequest time.Time     // earliest time to ask for that comparison
	backoff     time.Duration // the wait after the last such request
}

// longestWait returns the interval, or its default if periodic comparisons are off.
func (s *schedule) longestWait() time.Duration {
	if s.interval > 0 {
		return s.interval
	}
	return DefaultInterval
}

// startFirstPeriod does nothing if a period has already started.
func (s *schedule) startFirstPeriod() {
	if s.periodStart.IsZero() {
		s.periodStart = s.env.Now
	}
}

// observeChecksum starts a new period, whoever has asked for the comparison.
func (s *schedule) observeChecksum(began time.Time) {
	s.periodStart = began
	s.appliedAtChecksum = s.applied
}

// doubt asks for comparisons until the state below slot, or a later one, has been compared.
func (s *schedule) doubt(slot paxos.Slot) {
	if s.interval > 0 {
		s.doubtSlot = slot
	}
}

// endDoubt undoes doubt. A quarantined member keeps asking, so it keeps its backoff too.
func (s *schedule) endDoubt(quarantined bool) {
	s.doubtSlot = 0
	if !quarantined {
		s.backoff = 0
	}
}

// postponeRequest makes the next request out of doubt wait for the shortest period.
func (s *schedule) postponeRequest() {
	s.nextRequest = s.env.Now.Add(s.env.Scaled(minRequestPeriod))
}

// takeDueRequest reports whether a request is due. If so, it schedules the next one.
func (s *schedule) takeDueRequest(leading, quarantined bool) bool {
	periodElapsed := s.interval > 0 && s.env.Since(s.periodStart) >= s.interval
	inDoubt := s.doubtSlot != 0 || quarantined
	switch {
	case leading && periodElapsed && s.applied != s.appliedAtChecksum:
		s.periodStart = s.env.Now
		return true
	case inDoubt && !s.env.Now.Before(s.nextRequest):
		// Each request makes all members checksum their states, and a quarantine may last for long,
		// so the requests back off.
		s.backoff = min(max(2*s.backoff, s.env.Scaled(minRequestPeriod)), s.longestWait())
		s.nextRequest = s.env.Now.Add(s.backoff)
		return true
	}
	return false
}
