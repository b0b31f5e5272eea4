package admission

import "time"

// A handler's timeout of 10 s says nothing about a client that hangs up after 1 s. A caller hangs
// up if it cancels well before its deadline, or without having stated one. After several hang-ups,
// a Queue presumes that its other callers will wait only as long (rule 3 in doc.go).

const (
	// hangUpWeight is how many callers must wait longer, and be served, to outweigh one hang-up.
	// Holding calls back for a smaller minority would save little.
	hangUpWeight = 4
	// minHangUps keeps a stray cancellation from changing anything.
	minHangUps = 4
	// hangUpSamples is about how many hang-ups the mean wait and the evidence cover.
	hangUpSamples = 16
	// hangUpMemory lets a presumption last from one peak of a load to the next.
	hangUpMemory = time.Minute
)

// A patience learns how long callers really wait.
type patience struct {
	wait     average // how long callers have waited before they hung up
	samples  int
	evidence int // weighted hang-ups, less the callers that have waited longer for a response
	hungUpAt time.Time
}

func (p *patience) observeHangUp(waited time.Duration, now time.Time) {
	if p.evidence == 0 || now.Sub(p.hungUpAt) > hangUpMemory {
		*p = patience{wait: average{mean: waited}}
	}
	p.samples = min(p.samples+1, hangUpSamples)
	p.wait.add(waited, 1/float64(p.samples))
	p.evidence, p.hungUpAt = min(p.evidence+hangUpWeight, hangUpSamples*hangUpWeight), now
}

func (p *patience) observeServed(waited time.Duration) {
	if p.evidence > 0 && waited > p.wait.mean {
		p.evidence--
	}
}

// isPresumed reports whether so many callers have hung up that the others are expected to as well.
func (p *patience) isPresumed(now time.Time) bool {
	return p.evidence >= minHangUps*hangUpWeight && now.Sub(p.hungUpAt) <= hangUpMemory
}

// timeout returns a time for which most callers wait.
func (p *patience) timeout() time.Duration { return max(p.wait.mean-p.wait.deviation, p.wait.mean/2) }

// longest returns the wait after which a caller is evidently more patient than those who hang up.
func (p *patience) longest() time.Duration {
	return p.wait.mean + safetyDeviations*p.wait.deviation + ReviewInterval
}

// longestWithin is like longest, for a caller who has stated a timeout. Callers who are passed over
// hang up late, which can raise longest beyond that timeout. So the call keeps half of its time,
// unless the usual hang-up comes about then, or later.
func (p *patience) longestWithin(timeout time.Duration) time.Duration {
	afterMostHangUps := p.wait.mean * 3 / 2
	return max(timeout/2, afterMostHangUps)
}
