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
	// expressTimeout stands in for a deadline, because no command overtakes the proposed work.
	expressTimeout = 2 * longQueue
	// groupGrowth lets a group of cheap commands catch up with their arrivals in a few rounds.
	groupGrowth = 8
)

// An expressLane lets the commands of light members overtake a long queue, by rule 5. Otherwise an
// import at one member would stop every other caller who states no deadline.
//
// Invariant: one group of one member overtakes at a time. That member's next group waits until the
// cost has been paid for.
type expressLane struct {
	group   []*call.Call // until they have their responses
	from    paxos.NodeID
	members [paxos.MaxAddress + 1]lastGroup
}

type lastGroup struct {
	size     int
	chosenAt time.Time
	took     time.Duration // its Apply
}

// nextSize lets a member's groups grow as long as they take less than a batch.
func (g lastGroup) nextSize() int {
	return max(1, int(time.Duration(g.size)*batchTime/max(g.took, batchTime/groupGrowth)))
}

// mayOvertake reports whether a queue is long, and its oldest command can wait. The length alone
// would mislead after a costly command.
func (s *Scheduler) mayOvertake(queue []*call.Call) bool {
	if float64(len(queue)) <= s.window.commandsIn(longQueue) {
		return false
	}
	oldest := slices.MinFunc(queue, byArrival)
	return oldest.Track == call.InOrder && s.env.Since(oldest.AdmittedAt) > longQueue/2
}

// dropAnswered forgets the commands that have ended.
func (e *expressLane) dropAnswered() {
	e.group = slices.DeleteFunc(e.group, func(c *call.Call) bool { return !c.IsPending() })
}

// choose begins the next group if one is due.
func (e *expressLane) choose(queue []*call.Call, now time.Time) {
	if len(e.group) > 0 {
		return
	}
	var queued [paxos.MaxAddress + 1]int
	others := -1 // the members besides the heaviest, who divide the share
	for _, c := range queue {
		if queued[c.From]++; queued[c.From] == 1 {
			others++
		}
	}
	light := slices.Max(queued[:]) / lightFactor

	for _, c := range queue {
		last := e.members[c.From]
		isDue := queued[c.From] <= light && now.Sub(last.chosenAt) >= time.Duration(others)*expressShare*last.took
		fits := len(e.group) == 0 || c.From == e.from && len(e.group) < last.nextSize()
		if isDue && fits && c.Track == call.InOrder {
			c.Track, e.from, e.group = call.Express, c.From, append(e.group, c)
		}
	}
	if len(e.group) > 0 {
		e.members[e.from] = lastGroup{size: len(e.group), chosenAt: now}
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
