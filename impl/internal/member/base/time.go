package base

import (
	"time"

	"multipaxos/impl/paxos"
)

// The members agree on these delays. Like those of package paxos, they assume the default leader
// timeout, and Env.Scaled converts them to the one in use.
const (
	// ProbeInterval is how often a member pings its peers while it depends on their responses.
	ProbeInterval = paxos.LeaderTimeout / 2
	// ContactTimeout is how long a response or a heartbeat counts as a sign of life.
	ContactTimeout = 5 * paxos.LeaderTimeout / 2
	// GreetingInterval is how often nodes greet and ping each other in any case.
	GreetingInterval = 5 * paxos.LeaderTimeout
	// CheckpointTimeout is how long a checkpoint may occupy the state machine before it counts as
	// stuck.
	CheckpointTimeout = 50 * paxos.LeaderTimeout
)

// Earliest returns the earlier of two times.
func Earliest(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// Latest returns the later of two times.
func Latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
