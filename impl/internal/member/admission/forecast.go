package admission

import (
	"time"

	"multipaxos/impl/internal/member/call"
)

// A call that has 50 ms left, and needs 200 ms once it leaves its queue, would only waste capacity.
// A queue passes over such a call: it serves the others first (rule 2 in doc.go). This file
// measures how long calls need after leaving a queue, and predicts which of them will be late.

const (
	// safetyDeviations is the margin that TCP gives a round trip. Under overload each call leaves at
	// the last moment, so without a margin half of them would be late.
	safetyDeviations = 4
	// transitTime is for the way from a remote caller and back, which no latency here includes.
	transitTime = 100 * time.Millisecond
	// latencySamples is about how many responses the mean latency covers. It spans several batches,
	// because the responses of one batch are all alike.
	latencySamples = 64
	// latencyMemory is about the longest time that the mean covers. If responses are rare, the mean
	// would otherwise lag behind a growing queue for many deadlines.
	latencyMemory = 2 * recentTime
)

// An average is a moving mean of durations, and of their differences from it.
type average struct{ mean, deviation time.Duration }

func (a *average) add(sample time.Duration, weight float64) {
	difference := sample - a.mean
	a.mean += time.Duration(weight * float64(difference))
	a.deviation += time.Duration(weight * float64(difference.Abs()-a.deviation))
}

// A recentMinimum is the least duration in this period of latencyMemory and the one before.
type recentMinimum struct {
	last, current time.Duration
	startedAt     time.Time
}

func (m *recentMinimum) add(sample time.Duration, now time.Time) {
	switch age := now.Sub(m.startedAt); {
	case age > 2*latencyMemory:
		*m = recentMinimum{sample, sample, now}
	case age > latencyMemory:
		*m = recentMinimum{m.current, sample, now}
	default:
		m.current = min(m.current, sample)
	}
}

func (m *recentMinimum) value() time.Duration { return min(m.last, m.current) }

// A forecast tells whether a call that leaves its queue now gets its response in time.
type forecast struct {
	responses uint64
	latency   average // from leaving to the response
	least     recentMinimum

	// These describe the last response.
	leftAt, respondedAt time.Time
	lastLatency         time.Duration
}

func (f *forecast) observeResponse(leftAt, now time.Time) {
	f.responses++
	// The calls of a batch share their times. Unlike Equal, == is cheap, and a miss does no harm.
	if f.responses > 1 && leftAt == f.leftAt && now == f.respondedAt {
		f.latency.add(f.lastLatency, 1.0/latencySamples)
		return
	}
	byCount, byAge := 1.0/latencySamples, float64(now.Sub(f.respondedAt))/float64(latencyMemory)
	weight := min(max(byCount, byAge), 1)
	f.leftAt, f.respondedAt, f.lastLatency = leftAt, now, now.Sub(leftAt)
	f.least.add(f.lastLatency, now)
	f.latency.add(f.lastLatency, weight)
}

// safeLatency returns the time that is almost always enough.
func (f *forecast) safeLatency() time.Duration {
	return f.latency.mean + safetyDeviations*f.latency.deviation + transitTime
}

// isTooLate reports whether to pass over a call that needs the given latency, in a queue of the
// given length. A call is too late if less than that latency remains. It is also too late if it
// lacks the margin of safeLatency, and the queue is so long that a new call would be late as well.
func (f *forecast) isTooLate(c *call.Call, waited, timeout, latency time.Duration, length int) bool {
	mayWait, isAtRisk := timeout-latency, waited+f.safeLatency() > timeout
	// The responses during the call's wait show how fast the queue moves.
	wouldWait := float64(waited) * float64(length) / float64(1+f.responses-c.ResponsesBefore)
	return waited > mayWait || isAtRisk && wouldWait > float64(mayWait)
}
