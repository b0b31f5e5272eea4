package admission

import (
	"cmp"
	"math"
	"time"

	"multipaxos/impl/internal/member/call"
)

// A proposed command cannot be taken back, and every later call waits for it. If ten seconds of
// work are proposed, a new command with a timeout of one second fails. This file limits the
// lookahead: the commands that the leader has proposed, but its state machine has not yet applied
// (rule 6 in doc.go).
//
// The path is the time for the round trips and fsyncs of a command in an idle cluster. A burst is
// the commands that arrive together, before the cost of any of them is known.

const (
	// backlogsPerTimeout limits the proposed work to a third of a call's timeout. That leaves time
	// to spare if the work costs more than the mean.
	backlogsPerTimeout = 3

	// firstBurst is how many commands may be proposed at once without any sign of their cost.
	firstBurst = 64
	// localPath is the path at which firstBurst doubles. The allowance grows with the square of the
	// path, because on long links a further round trip would itself make callers late.
	localPath = 6 * time.Millisecond
	// burstGrowth is how many more may follow each applied command. A cheap burst needs few rounds.
	burstGrowth = 3
)

// HasRoom reports whether the leader may propose another batch. hasBacklog is true if decisions are
// waiting for the state machine. applying is how long the state machine's current or just finished
// job has taken, or 0. It raises the limit, so that the commands arriving during a long Apply are
// decided when that ends.
func (s *Scheduler) HasRoom(inFlight [call.NumTracks]int, hasBacklog bool, applying time.Duration) bool {
	commands := inFlight[call.InOrder] + inFlight[call.Urgent] + inFlight[call.Express]
	s.burst = min(s.burst, commands)
	if commands < minCommands || s.env.NoLoadControl {
		return true
	}

	ahead := s.window.path + applying
	if timeout := s.timeouts.Shortest(s.env.Now); timeout > 0 {
		bearable := max((timeout-transitTime)/backlogsPerTimeout, batchTime)
		if s.workOf(inFlight) > ahead+bearable {
			return false
		}
	}
	if (hasBacklog || s.areCallersGivingUp()) && commands >= s.window.busyCommands(ahead+backlogTime) {
		return false
	}
	return s.burst < s.window.burstCommands()
}

// BatchCommands returns how many commands fill the next batch. It must follow HasRoom.
func (s *Scheduler) BatchCommands() int {
	return min(s.window.batchCommands(), max(s.window.burstCommands()-s.burst, 1))
}

// countBurst adds a proposed command to the current burst, or begins a new burst with it. Commands
// that pile up slowly behind a costly one are no burst.
func (s *Scheduler) countBurst(c *call.Call) {
	if c.AdmittedAt.Sub(s.burstAt) > backlogTime {
		s.burst, s.burstAt = 0, c.AdmittedAt
	}
	s.burst++
}

// observeOvertaking notes the timeouts of the commands that can meet their near deadlines only by
// overtaking older ones. If all can be served in order, a shorter lookahead would only cost
// capacity.
func (s *Scheduler) observeOvertaking(urgent []*call.Call, oldest *call.Call) {
	inOrder := s.env.Since(oldest.AdmittedAt) + s.forecast.least.value()
	for _, c := range urgent {
		if timeout := c.DueAt.Sub(c.AdmittedAt); !c.DueAt.IsZero() && timeout < inOrder {
			s.timeouts.Add(timeout, s.env.Now)
		}
	}
}

// ObserveQueryTimeout takes the timeout of a query, at any member, that has had to wait. A query
// can wait for twice as much proposed work as a command, as it spends no time in the leader's queue.
func (s *Scheduler) ObserveQueryTimeout(timeout time.Duration) {
	if timeout > s.window.path { // otherwise others would pay for a query that is late anyway
		s.timeouts.Add(2*min(timeout, time.Hour)-transitTime, s.env.Now)
	}
}

func (s *Scheduler) workOf(commands [call.NumTracks]int) (work time.Duration) {
	for track, n := range commands {
		work += time.Duration(n) * s.costOf(call.Track(track))
	}
	return work
}

// busyCommands returns how many proposed commands keep the state machine busy for some time, even if
// all are as cheap as the cheapest recent ones. At the mean cost, a row of cheap commands would leave
// the state machine and the links idle.
func (w *Window) busyCommands(d time.Duration) int {
	cheap := float64(d / cmp.Or(w.cheapest.value(), initialCost))
	return int(min(max(cheap, minCommands+w.commandsIn(d)), math.MaxInt32))
}

// burstCommands returns how many commands of a burst may be in flight. The limit grows with the
// commands that were just applied, because a thousand that arrive at once may cost far more than
// the few before them.
func (w *Window) burstCommands() int {
	if w.env.NoLoadControl {
		return math.MaxInt32
	}
	distance := float64(w.path) / float64(localPath)
	return int(min(firstBurst*(1+distance*distance)+burstGrowth*w.justApplied, math.MaxInt32))
}

// countApplied adds to justApplied. The count fades only here, so it outlasts a pause or a slow
// command.
func (w *Window) countApplied(commands uint64) {
	memory := float64(w.path + backlogTime)
	w.justApplied = w.justApplied*memory/(memory+float64(w.env.Since(w.appliedAt))) + float64(commands)
	w.appliedAt = w.env.Now
}
