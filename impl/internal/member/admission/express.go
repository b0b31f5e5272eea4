package admission

import (
	"slices"
	"time"

	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/paxos"
)

// A bulk import at one member can fill the leader's queue with seconds of work, and stop every
// other caller who states no deadline. This file lets the commands of a light member, which has far
// fewer commands in the queue, overtake that work in small groups (rule 5 in doc.go).

const (
	// expressShare gives the overtaking commands a sixteenth of the state machine's time. The backlog
	// thus keeps nine tenths of its rate, although their cost is known only afterwards.
	expressShare = 16
	// longQueue is the work in a queue that is worth overtaking.
	longQueue = 500 * time.Millisecond
	// lightFactor is how many times fewer commands a light member has in the queue than the heaviest.
	lightFactor = 4
	// expressTimeout counts as the timeout of overtaking commands, so that the leader proposes less
	// far ahead. No command can overtake the work that is already proposed.
	expressTimeout = 2 * longQueue
	// groupGrowth lets a group of cheap commands catch up with their arrivals in a few rounds.
	groupGrowth = 8
)

// An expressLane chooses the commands that overtake.
//
// Invariant: one group of one member overtakes at a time. That member's next group begins no sooner
// after it than expressShare times what the state machine took for the group.
type expressLane struct {
	group   []*call.Call // the overtaking commands, until they have their responses
	from    paxos.NodeID // the Call.From of the group
	members [paxos.MaxAddress + 1]lastGroup
}

// A lastGroup describes the latest group of a member.
type lastGroup struct {
	size     int
	chosenAt time.Time
	took     time.Duration // the time that the state machine took to apply the group
}

// nextSize lets a member's groups grow until one takes batchTime to apply.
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
	otherMembers := -1 // the members besides the heaviest, who divide the share
	for _, c := range queue {
		if queued[c.From]++; queued[c.From] == 1 {
			otherMembers++
		}
	}
	maxLight := slices.Max(queued[:]) / lightFactor

	for _, c := range queue {
		last := e.members[c.From]
		isDue := queued[c.From] <= maxLight &&
			now.Sub(last.chosenAt) >= time.Duration(otherMembers)*expressShare*last.took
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
