package fullsim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/journal"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/server/simhook"
)

// A server is an operating system process that runs a member. It implements sched.Simulator.
type server struct {
	w       *world
	node    *node
	binary  uint64 // see node
	oldest  uint64
	started time.Duration

	member  *member.Member // nil until Start has returned
	probe   simhook.Probe
	receive func(from paxos.Address, frame []byte) // nil while the member is not connected

	configured      paxos.Addresses              // the nodes in its Options.Members
	listed, learned [paxos.MaxAddress + 1]string // see canDial

	goroutines    []*process
	loop          *process   // the event loop, after its first iteration
	blocked       []*process // goroutines in Block
	callers       []*process // clients and operators in Block
	snapshotTasks int        // goroutines that wait before they read a snapshot
	flushing      *logWrites // what a goroutine syncs for the event loop, or nil
	openFiles     int
	machines      int // instances of the state machine that are not closed

	// The event loop pays for processor time when it wakes up, and after each iteration.
	inputs, inputBytes int
	debt               time.Duration
	turns, stepsInTurn int
	idleTurns          int // iterations without an input, since the last periodic check
	betweenTurns       bool
	inTurn             bool          // it has taken its inputs; false during the first iteration
	turnAt             time.Duration // when it last did

	checkedSlot       paxos.Slot                          // at which the state machine was last checked
	checkedCheckpoint paxos.Slot                          // the slot of the last checkpoint that was checked
	removedAt         time.Duration                       // when the member was first seen to be removed, or 0
	watched           member.Status                       // the last that Watch yielded
	leader            paxos.Address                       // the last Status.Leader that was checked, other than 0
	watcherIsBusy     bool                                // with that status
	taskHasReturned   bool                                // the last task of WhileLeading, by itself
	taskExpired       bool                                // it has ended with the context of WhileLeading
	token             paxos.Ballot                        // the ballot for which leaderTask was started
	leaderTask        context.Context                     // belongs to the running task of WhileLeading, or is nil
	senders           paxos.Addresses                     // the senders of the frames that wait for the event loop
	heardAt           [paxos.MaxAddress + 1]time.Duration // when the event loop last got a frame from each peer
	echoes            []echo

	facts
	addresses map[paxos.Address]string // its Options.Members

	totalCalls, pendingBytes, inboxBytes int // see noteInput

	// See memoryBound.
	measuredAt                 int // Result.Bytes at the last measurement
	recoveredBytes             int // the memory after the start
	turnBytes                  int // the frames of the last iteration of the event loop
	largestFrame, largestBatch int

	stages          stageSet      // after the last iteration of the event loop
	pinnedAt        time.Duration // when it was last seen to keep its log for a peer
	lastRestore     restore       // zero once the member has caught up
	needsSnapshotAt time.Duration // when it began to wait for a snapshot, or 0

	mayStop  bool // a fault has given the member a reason to stop by itself
	stopping bool // the member has stopped, or is to be closed
	closing  bool // Close is running, and file operations take no time
	dead     bool
}

// facts are what the simulator has seen of a server. Its status, its log messages and its
// checkpoints are compared with them.
type facts struct {
	status        member.Status   // after the last iteration of the event loop
	announced     paxos.Addresses // the argument of the last SetMembers
	checkedVoters paxos.Voters    // those of server.checkedCheckpoint
	freshAt       time.Duration   // the start of the latest call of Read that has succeeded

	appliedSlot  paxos.Slot    // the replica's next slot after the last iteration
	appliedAt    time.Duration // when the iteration began that reached it
	replayedSlot paxos.Slot    // a slot that took so long that a restart must not apply it again
	doubtedSlot  paxos.Slot    // the member must ask for a comparison from this slot on

	applyingAt  time.Duration // when the running call to the state machine began to wait, or 0
	longestWait time.Duration // of such calls that have ended
	slowWaits   int           // those that a fault has delayed

	checkpointAt, checksumAt time.Duration // when the last of each began
	comparesSlowly           bool          // a checksum has taken over a second, so the next may come late

	segmentBytes    int // the size of the records in the current segment
	logBytes        int // the size of the records since the last checkpoint
	logBytesBefore  int // logBytes when that was written
	earlierLogBytes int // Status.LogBytes before the last iteration
	forkedAt        int // earlierLogBytes when the last checkpoint began

	reads, panics, syncs uint64
	restores, failures   int
}

// epoch is an arbitrary time.
var epoch = time.Unix(1e9, 0).UTC()

func (s *server) Now() time.Time { return epoch.Add(s.w.now) }

func (s *server) Go(f func()) {
	s.w.alive()
	s.goroutines = slices.DeleteFunc(s.goroutines, func(p *process) bool { return p.dead })
	s.goroutines = append(s.goroutines, s.w.spawn(s, f))
}

func (s *server) Block(ready func() bool, deadline time.Time) {
	w, p, until := s.w, s.w.running, never
	if !deadline.IsZero() {
		until = deadline.Sub(epoch)
	}
	waiting := &s.blocked
	if p.owner == nil {
		waiting = &s.callers
	}
	idleBefore := w.idleTime()
	for !s.dead && !ready() {
		wakeAt := until
		if c := p.call; c != nil && c.deadline <= w.now {
			c.deadline, c.expired = never, true
			c.cancel(context.DeadlineExceeded)
			continue
		} else if c != nil {
			wakeAt = min(until, c.deadline)
		}
		if until <= w.now {
			break
		}
		if c := p.call; c != nil && c.expired && c.method != "WhileLeading" { // that waits for its task
			w.violate(propertyResponses, "%s at %v blocks although its context has ended", c.method, s.node.id)
		}
		p.ready, *waiting = ready, append(*waiting, p)
		if w.waitUntil(wakeAt); p.ready == nil {
			break
		}
		p.ready, *waiting = nil, slices.DeleteFunc(*waiting, func(q *process) bool { return q == p })
	}
	if w.alive(); s.dead {
		panic(errDisconnected)
	}
	if p.call != nil {
		p.call.idle += w.idleTime() - idleBefore
	}
	if p == s.loop && s.betweenTurns && !deadline.IsZero() { // without one, it only waits for its clients
		s.betweenTurns = false
		s.beforeTurn()
	}
}

// poll resumes the waiting processes whose conditions hold.
func (s *server) poll(waiting *[]*process) {
	kept := (*waiting)[:0]
	for _, p := range *waiting {
		if p != s.w.running && p.ready() {
			p.ready = nil
			s.w.schedule(&p.event, s.w.now)
		} else {
			kept = append(kept, p)
		}
	}
	*waiting = kept
}

// beforeTurn takes the time that the event loop needs for its inputs.
func (s *server) beforeTurn() {
	w := s.w
	cost := w.TurnTime + time.Duration(s.inputs)*w.InputTime + time.Duration(float64(s.inputBytes)*w.ByteTime)
	large := s.inputBytes > 50_000
	if w.stats.Inputs += s.inputs; s.inputs == 0 {
		s.idleTurns++
	}
	s.inputs, s.inputBytes, s.turnBytes = 0, 0, s.inputBytes
	w.work(cost)
	if large && s.snapshotTasks > 0 && w.random.IntN(2) == 0 {
		// The frame may be the last chunk of a snapshot: race it against storing another one.
		s.wakeTasks()
		w.work(w.upTo(50 * time.Millisecond))
	}
	for _, n := range w.nodes {
		if s.senders.Has(n.id) {
			s.heardAt[n.id] = w.now
		}
	}
	w.checkObservers(s)
	for _, p := range s.callers {
		p.call.takenAt = cmp.Or(p.call.takenAt, w.now)
	}
	s.senders, s.inboxBytes, s.inTurn, s.turnAt = 0, 0, true, w.now
}

// maxStepsPerTurn bounds one iteration of the event loop. An endless one never returns to the
// scheduler, and so would escape maxEvents.
const maxStepsPerTurn = 1_000_000

func (s *server) afterStep() {
	if !s.node.foreign {
		s.w.observeStep(s.node)
	}
	if s.stepsInTurn++; s.stepsInTurn > maxStepsPerTurn {
		s.w.violate(propertyProgress, "livelock: an iteration of the event loop of %v does not end", s.node.id)
		s.w.waitUntil(never)
	}
}

func (s *server) afterTurn() {
	w := s.w
	w.alive()
	if s.inTurn && w.now-s.turnAt > w.leaderTimeout()/2 {
		w.slowUntil = max(w.slowUntil, w.now)
	}
	s.loop, s.betweenTurns, s.inTurn = w.running, true, false
	s.turns, s.stepsInTurn = s.turns+1, 0
	w.stats.Turns++
	if s.node.foreign {
		w.checkStranger(s)
	} else {
		w.checkTurn(s)
		w.observeStages(s)
	}
	debt := s.debt
	s.debt = 0
	w.work(debt)
}

func (s *server) beforeSnapshotTask() {
	if s.snapshotTasks++; s.snapshotTasks > 1 {
		s.w.stats.Beside++
	}
	s.w.running.snapshotTask = true
	s.w.wait(s.node.snapshotsStalledUntil - s.w.now)
	s.w.sleep(s.w.upTo(s.w.StateTime))
	if s.node.disk.raceArmed {
		s.w.sleep(3 * time.Second) // so that the write-ahead log starts a segment meanwhile
	}
	s.snapshotTasks--
}

func (s *server) wakeTasks() {
	for _, p := range s.goroutines {
		p.wake(0)
	}
}

// run is the server's main function. It starts the member, and closes it when that has stopped or
// the operator says so.
func (s *server) run() {
	w, n, o := s.w, s.node, s.node.options()
	o.Machine = func() paxos.Machine { return w.newMachine(s, s.binary) }
	o.Log = slog.New(warningChecker{s, w.logger.Handler()})
	o.Connect = func(receive func(paxos.Address, []byte)) (member.Network, error) {
		s.receive = receive
		return endpoint{s}, nil
	}
	for a, address := range o.Members {
		s.configured, s.listed[a] = s.configured.With(a), address
	}
	if n.foreign {
		o.Machine = NewMachine
	}
	if n.mistake != nil {
		n.mistake(&o)
	}
	m, probe, err := startMember(o, &simhook.Env{Simulator: s, Files: n.disk, Disk: n.disk.id, Record: s.record,
		LowLimits: w.LowLimits,
		AfterStep: s.afterStep, AfterTurn: s.afterTurn, BeforeSnapshotTask: s.beforeSnapshotTask,
		BeginFlush: s.beginFlush})
	if err != nil {
		s.checkReleased()
		s.exit(err.Error())
		return
	}
	s.member, s.probe = m, probe
	w.checkRecovered(n)
	s.doubtedSlot, s.addresses = n.disk.synced.Slot, o.Members
	for _, vote := range n.disk.synced.Accepted.All() {
		s.recoveredBytes += len(vote.Proposal.Input) + 256
	}
	w.checkAddresses(s)
	if w.Watchers && !n.foreign {
		for _, observe := range []func(*server, time.Duration) bool{w.watchStatus, w.runLeaderTasks} {
			w.goDo(func() { // its context ends a few times
				for range w.random.IntN(3) {
					if n.server != s || !observe(s, 1+w.upTo(3*time.Second)) {
						return
					}
				}
				if n.server == s {
					observe(s, never)
				}
			})
		}
	}
	done := m.Done()
	w.succeeded["Done"]++
	s.Block(func() bool { return s.stopping || isClosed(done) }, time.Time{})
	reason := ""
	if isClosed(done) {
		if reason = m.Status().Error; reason == "" || m.Err() == nil {
			w.violate(propertyShutdown, "%v has stopped, but Status has error %q and Err is %v", n.id, reason, m.Err())
		}
		w.checkStopped(s)
	}
	s.close()
	s.exit(reason)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// checkStopped checks the error and the status of a member that has stopped by itself.
func (w *world) checkStopped(s *server) {
	err, status := s.member.Err(), s.member.Status()
	_, isVersion := errors.AsType[*batch.ErrVersion](err)
	known := errors.Is(err, member.ErrDisk) || errors.Is(err, member.ErrClusterExists) || isVersion ||
		errors.Is(err, errMachine) || strings.Contains(status.Error, errMachine.Error())
	// A snapshot file that cannot be read makes the state machine's Restore fail.
	if !known && !(strings.Contains(status.Error, "cannot restore") && s.hasFailedIO()) {
		w.violate(propertyEnded, "%v has stopped with an undocumented error: %v", s.node.id, err)
	}
	if status.Leads || status.Waiting != 0 {
		w.violate(propertyStatus, "%v has stopped, but leads or has waiting commands: %+v", s.node.id, status)
	}
}

// close closes the member, and checks that it leaves nothing behind.
func (s *server) close() {
	w, n, m := s.w, s.node, s.member
	s.stopping = true
	w.checkReportedVotes(n)
	// Closing the write-ahead log takes a real mutex, which no suspended goroutine may hold.
	s.closing = true
	w.waitFor(func() bool { return n.disk.inFlight == 0 })
	stopped := m.Err()
	if err := m.Close(); err != nil && !s.mayStop {
		w.violate(propertyShutdown, "Close of %v failed without a fault: %v", n.id, err)
	}
	w.succeeded["Close"]++
	w.checkReportedVotes(n)
	if !isClosed(m.Done()) || m.Err() == nil {
		w.violate(propertyShutdown, "after Close of %v, Done is open or Err is nil", n.id)
	}
	w.succeeded["Err"]++
	_, invokeErr := m.Invoke(context.Background(), "late")
	_, readErr := m.Read(context.Background(), "late")
	_, snapshotErr := m.Snapshot(context.Background())
	for _, err := range []error{invokeErr, readErr, snapshotErr, m.Remove(context.Background(), n.id)} {
		if !errors.Is(err, m.Err()) || errors.Is(err, member.ErrUnknown) {
			w.violate(propertyShutdown, "a call at %v returned %v after Close", n.id, err)
		}
	}
	if stopped != nil && m.Err() != stopped || m.Close() != nil {
		w.violate(propertyShutdown, "Close of %v has changed Err to %v, or fails when it is repeated", n.id, m.Err())
	}
	s.checkReleased()
	if len(s.callers) > 0 {
		w.violate(propertyResponses, "%v is closed, but %d calls got neither a result nor an error", n.id,
			len(s.callers))
	}
}

// checkReleased checks that the member has no goroutine, file, state machine or connection left.
func (s *server) checkReleased() {
	s.w.wait(time.Microsecond) // for goroutines that are returning
	others := slices.ContainsFunc(s.goroutines, func(p *process) bool { return !p.dead && p != s.w.running })
	if others || s.openFiles != 0 || s.machines != 0 || s.receive != nil {
		s.w.violate(propertyShutdown,
			"%v has stopped with %d open files and %d open state machines (goroutines left: %t, connected: %t)",
			s.node.id, s.openFiles, s.machines, others, s.receive != nil)
	}
}

// exit ends the process. If the member has failed for a reason that a fault explains, the operator
// removes the cause and restarts it.
func (s *server) exit(reason string) {
	w, n := s.w, s.node
	delay := time.Duration(0)
	if reason != "" {
		w.print("%v exits: %s", n.id, reason)
		delay = max(0, n.disk.fullUntil-w.now) + 100*time.Millisecond
		switch {
		case n.mayRefuse:
			n.refused = true
		case s.mayStop:
		case n.mayBeOutdated && s.binary < w.allowedVersions:
			n.binary = w.newestBinary
		case s.oldest > w.slots[n.disk.synced.Slot].version: // its checkpoint predates the upgrade
			n.oldest = 0
		default:
			w.violate(propertyEnded, "%v has stopped: %s", n.id, reason)
		}
	}
	w.at(w.now, func() {
		if n.server == s {
			n.crash(false)
			n.holdDown(delay)
		}
	})
}

// kill ends all goroutines, and resets the connections of callers.
func (s *server) kill() {
	s.dead = true
	for _, p := range s.goroutines {
		p.kill()
	}
	for _, p := range s.callers {
		p.ready = nil
		s.w.schedule(&p.event, s.w.now)
	}
	s.blocked, s.callers = nil, nil
}

// record starts a journal in memory. Like a file, it survives the end of the process.
func (s *server) record(h journal.Header) (*journal.Recorder, error) {
	j := &journalFile{name: fmt.Sprint(s.node.id, "-", s.node.starts), w: s.w}
	s.w.journals = append(s.w.journals, j)
	return journal.New(j, h, 0)
}

type journalFile struct {
	w     *world
	name  string
	bytes []byte
}

func (j *journalFile) Write(b []byte) (int, error) {
	j.w.alive()
	j.bytes = append(j.bytes, b...)
	return len(b), nil
}

func (j *journalFile) Truncate(size int64) error {
	j.w.alive()
	j.bytes = j.bytes[:size]
	return nil
}

func (j *journalFile) Close() error { return nil }
