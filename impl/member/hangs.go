package member

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/internal/member/apply"
	"multipaxos/impl/internal/server/sched"
)

// A call that never returns writes no log message of its own. The usual cause is a deadlock: the
// application holds a lock that Apply needs and waits for a command, or Apply calls the member. The
// event loop cannot report that, since it may be the one that hangs, in View or in Network.Send. So
// a goroutine watches the status, from Start until Close has waited for the state machine.

// hangTimeouts is how many leader timeouts lie between two looks at the status.
const hangTimeouts = 5

// reportHangs warns once of each job (a series of calls to the state machine) and of each turn of
// the event loop that it sees twice. A process that was suspended therefore gets the time to finish
// them. A restore that has read more of its snapshot counts as a new job.
func (m *Member) reportHangs() {
	var timer sched.Timer
	var job, turn sighting
	var restored uint64
	period := hangTimeouts * m.core.options.leaderTimeout()
	for !timer.Sleep(m.sched, m.closed, m.sched.Now().Add(period)) {
		m.mu.Lock()
		jobStart, turnStart, hasStopped := m.status.appliedAt, m.turnStart, m.err != nil
		m.mu.Unlock()

		if hasStopped && !m.runsJob.Load() {
			return
		}
		if total := m.core.dir.RestoredBytes(); total != restored {
			restored, job = total, sighting{}
		}
		if job.isSecond(jobStart) && m.runsJob.Load() {
			m.warnOfHang("a call to the state machine has not returned: it may be waiting for a lock, or for this member",
				jobStart, (*apply.Job).Run)
		}
		if turn.isSecond(turnStart) {
			m.warnOfHang("the event loop is blocked, so this member does not vote: the stack shows in which call",
				turnStart, (*Member).runLoop, (*Member).startLoop)
		}
	}
}

// A sighting counts how often in a row the same operation was in progress.
type sighting struct {
	start time.Time
	count int
}

// isSecond reports whether the operation that began at start is now seen for the second time. A
// zero start means that there is no operation.
func (s *sighting) isSecond(start time.Time) bool {
	if !start.Equal(s.start) {
		*s = sighting{start: start}
	}
	s.count++
	return s.count == 2 && !start.IsZero()
}

// warnOfHang logs a message with the stacks of the goroutines that are in one of the functions.
func (m *Member) warnOfHang(message string, since time.Time, functions ...any) {
	var stack string
	if m.sched.Simulator == nil { // a simulated run must log the same bytes each time
		stack = busyStacks(functions)
	}
	m.log.Warn(message, "for", m.sched.Now().Sub(since), "stack", stack)
}

// busyStacks returns the stacks of the goroutines that are in one of the functions. It leaves out
// the sleeping event loops of other members in this process.
func busyStacks(functions []any) string {
	const maxDump, maxResult = 16 << 20, 16 << 10
	dump := make([]byte, maxDump)
	dump = dump[:runtime.Stack(dump, true)]

	var result []string
	for stack := range strings.SplitSeq(string(dump), "\n\n") {
		isIn := func(f any) bool {
			return strings.Contains(stack, runtime.FuncForPC(reflect.ValueOf(f).Pointer()).Name()+"(")
		}
		if slices.ContainsFunc(functions, isIn) && !isIn((*sched.Timer).Sleep) {
			result = append(result, stack)
		}
	}
	return fmt.Sprintf("%.*s", maxResult, strings.Join(result, "\n\n"))
}
