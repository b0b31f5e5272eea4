package sim

import (
	"time"

	"multipaxos/impl/paxos"
)

// A timeline says how far a run has come, and what is still to happen. Time is virtual: the clock
// jumps to the due time of each event, so a minute of a run takes no real minute.
type timeline struct {
	now   time.Duration
	queue queue // the pending events
	acts  int   // how many events and faults the Scheduler has chosen

	phase      phase
	healedAt   time.Duration // when the phase recovering began
	healedStep int           // Stats.Steps at that time

	scheduleEnd uint64 // see Result.ScheduleEnd
}

// A phase is a part of a run. A run begins with injecting, and ends with recovering. In between, a
// run with a Scheduler may pass through either probing or draining. A Scheduler chooses the events
// and faults in place of the clock and of chance.
type phase uint8

const (
	injecting  phase = iota // clients work, under random faults or under the Scheduler
	probing                 // a probe, the check of progress, decides the faults and the calls
	draining                // the schedule is over, and clients make their remaining calls
	recovering              // all faults have ended, and one more client calls at each node
)

// isHealed reports whether all faults have ended.
func (t *timeline) isHealed() bool { return t.phase == recovering }

// An event is something that happens at a point of virtual time. Its kind says which of the other
// fields it uses.
type event struct {
	kind     eventKind
	delayed  bool         // a slow receiver has already delayed this message
	node     paxos.NodeID // the node whose timer fires, or that restarts
	boots    uint32       // how often that node had started when it set the timer
	owner    int          // the index of the client, the long fault or the flap
	id       uint64       // a message's ID, or a generation that tells current events from old ones
	timer    paxos.Timer
	envelope paxos.Envelope
}

type eventKind uint8

const (
	messageEvent   eventKind = iota // a message arrives
	timerEvent                      // a node's timer fires
	clientEvent                     // a client wakes up, to make a call or to retry one
	nemesisEvent                    // a random fault may strike
	restartEvent                    // a crashed node starts
	healEvent                       // the partitions end
	longFaultEvent                  // a long fault begins, cuts or restores its links, or ends
	deadlineEvent                   // a probe stops its event loop, to look at the cluster
	flapEvent                       // a probe breaks or repairs a node
	freeEvent                       // no event, but an unused entry of the queue
)
