package admission

import (
	"slices"
	"time"

	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/paxos"
)

const (
	// expressShare gives the overtaking commands a sixteenth of the state machine's time. The backlog
	// thus keeps nine tenths of its rate, although their cost is known only afterwards.
	expressShare = 16
	// longQueue is the work in a queue that is worth overtaking.
	longQueue = 500 * time.Millisecond
	// lightFactor is how many times fewer commands a light member has in the queue than the heaviest.
	lightFactor = 4
	// groupGrowth lets a group of cheap commands catch up with their arrivals in a few rounds.
	groupGrowth = 8
)

// An expressLane lets the commands of light members overtake a long queue, by rule 5. Otherwise an
// import at one member would stop every other caller who states no deadline.
//
// Invariant: one group overtakes at a time, and the next waits until its cost has been paid for.
type expressLane struct {
	group    []*call.Call // the last one, until it has its responses
	size     int
	chosenAt time.Time
	took     time.Duration // its Apply
}

// mayOvertake reports whether a queue is long, and can wait. Its length alone would mislead after a
// costly command.
func (s *Scheduler) mayOvertake(queue []*call.Call) bool {
	return float64(len(queue)) > s.window.commandsIn(longQueue) && queue[0].Track == call.InOrder &&
		s.env.Since(queue[0].AdmittedAt) > longQueue/2
}

// dropAnswered forgets the commands that have ended.
func (e *expressLane) dropAnswered() {
	e.group = slices.DeleteFunc(e.group, func(c *call.Call) bool { return !c.Pending })
}

// choose begins the next group if it is due.
func (e *expressLane) choose(queue []*call.Call, now time.Time) {
	if len(e.group) > 0 || now.Sub(e.chosenAt) < expressShare*e.took {
		return
	}
	var queued [paxos.MaxAddress + 1]int
	for _, c := range queue {
		queued[c.From]++
	}
	light := slices.Max(queued[:]) / lightFactor

	// A group grows as long as it takes less than a batch.
	limit := max(1, int(float64(e.size)*float64(batchTime)/float64(max(e.took, batchTime/groupGrowth))))
	for _, c := range queue {
		if len(e.group) < limit && queued[c.From] <= light && c.Track == call.InOrder {
			c.Track = call.Express
			e.group = append(e.group, c)
		}
	}
	if len(e.group) > 0 {
		e.size, e.took, e.chosenAt = len(e.group), 0, now
	}
}

// advance moves the group to the front of the queue, and keeps the order otherwise.
func (e *expressLane) advance(queue []*call.Call) {
	if len(e.group) == 0 {
		return
	}
	var front []*call.Call
	rest := queue[:0]
	for _, c := range queue {
		if c.Track == call.Express {
			front = append(front, c)
		} else {
			rest = append(rest, c)
		}
	}
	copy(queue[len(front):], rest)
	copy(queue, front)
}
