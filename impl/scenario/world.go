package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/impl/trace/ballots"
	"multipaxos/internal/system/stall"
)

// This file has the cluster on which a scenario is played, and runs one step of a node.
//
// A scenario is a script that decides everything: no message arrives and no timer fires until a
// line, or move, says so. So the World has no clock and no random choices. It only keeps the nodes'
// disks, their pending timers and the messages in flight. After each step, it prints the effects,
// and checks the safety rules. The moves are in commands.go, the network in network.go, and the
// timers in timers.go.

// World is the cluster of a scenario: nodes, their disks and timers, and the messages in flight.
type World struct {
	Members []*Member        // Members are in the order of their IDs, from N1.
	Flight  []paxos.Envelope // Flight holds the messages in flight, in the order in which they were sent.

	config      paxos.Config          // the configuration of every node
	release     int                   // the release that has stored the scenario, or 0; see release.go
	machine     string                // the name of the state machine
	submitted   *submitted            // nil unless the World plays a whole scenario
	sent        []paxos.Envelope      // all messages so far
	sentLog     eventLog              // their texts, up to the last expectation about them
	states      map[paxos.Slot]string // the last snapshot seen of the state before each slot
	answers     eventLog              // responses so far, such as `c1#1 slot=2 "x=1"`
	printed     *strings.Builder      // output of the current block; nil between blocks
	deferred    error                 // see deferViolation
	quiet       bool                  // nothing is printed
	started     bool                  // some node has run
	steps       int                   // the steps of the current line so far
	isSmallLine bool                  // the current line has too little work to reach maxSteps
	reads       uint64                // the number of the last read
	reached     paxos.Slot            // some node has executed all slots below this one
	watch       stall.Watch           // how long a step may take
	cuts        []trace.Link          // the links that are cut, each from its lower node
	ballots     ballots.Record        // all promises and votes so far
	words       ballots.Words         // the promises and votes that each disk must keep
	conflict    paxos.Slot            // the first slot with two values, or 0
	chosen      chosenLog             // the values that a majority has voted for

	injectedNodes map[string]bool // the nodes that injected messages name, which the cluster may lack

	history     // the clients' calls; see history.go
	observation // the trace, and the program that watches the run; see observe.go
}

// A Member is one machine of the cluster: its disk, and its node while that is up.
type Member struct {
	Address paxos.Address
	Disk    paxos.Durable
	Node    *paxos.Node   // Node is nil while the member is down.
	Alarms  []paxos.Timer // Alarms are its pending timers.

	otherDisks    []paxos.Durable // its other disks; the one that it had last is at the end
	disks         int             // number of disks that the member has had
	started       bool            // it has run before
	read          *Call           // its last read
	reachedAtRead paxos.Slot      // World.reached when that read began

	delays map[paxos.TimerKind]time.Duration // the time to which it has last set each kind of timer
}

// maxSteps limits the steps of each line of a scenario, in case its messages never stop.
const maxSteps = 5000

func (w *World) print(format string, args ...any) {
	if w.printed != nil && !w.quiet {
		fmt.Fprintf(w.printed, format+"\n", args...)
	}
}

// Output ends a block, which is a group of lines in a scenario, and returns what they have printed.
func (w *World) Output() string {
	defer func() { w.printed = nil }()
	if w.printed == nil || w.printed.Len() == 0 {
		return "ok\n"
	}
	return w.printed.String()
}

// format gives m an empty disk. Its ID, in hexadecimal, is the node ID and the number of the disk:
// 21 is the first disk of N2.
func (m *Member) format() {
	m.disks++
	m.Disk = paxos.Durable{Disk: paxos.DiskID(16*int(m.Address) + m.disks)}
}

func (w *World) member(name string) (*Member, error) {
	for _, m := range w.Members {
		if m.Address.String() == name {
			return m, nil
		}
	}
	if len(w.Members) == 0 {
		return nil, fmt.Errorf("no cluster is defined: start with %q", "cluster 3")
	}
	return nil, fmt.Errorf("unknown node %q: must be one of %v", name, w.config.Contacts)
}

// runningMember is like member, but fails if the member is down.
func (w *World) runningMember(name string) (*Member, error) {
	m, err := w.member(name)
	if err == nil && m.Node == nil {
		err = failf("%v is down", m.Address)
	}
	return m, err
}

// countStep enforces maxSteps. If a line with little work reaches the limit, its messages never
// settle, which is a failure of the protocol. Any other line may just be too large, and gets no
// verdict.
func (w *World) countStep() error {
	switch w.steps++; {
	case w.steps <= maxSteps:
		return nil
	case w.isSmallLine:
		return failf("the line exceeds the limit of %d steps", maxSteps)
	}
	return fmt.Errorf("the line exceeds the limit of %d steps: spread its work over several lines", maxSteps)
}

// hasLittleWork reports whether the messages in flight and the calls so far need fewer than
// maxSteps, even if each call is proposed again.
func (w *World) hasLittleWork() bool {
	const stepsPerNode = 10 // for one message or call; an Accept, an Accepted and a Decision are 3
	return (1+len(w.Flight)+len(w.calls))*len(w.Members)*stepsPerNode < maxSteps
}

// Step runs one step of m and carries out its effects: writes, timers, responses and messages.
func (w *World) Step(m *Member, run func(out *paxos.Out)) (err error) {
	return w.step(m, &trace.Cause{}, run)
}

// step is Step with the cause for the trace. If cause has no action after run, there is no event.
func (w *World) step(m *Member, cause *trace.Cause, run func(out *paxos.Out)) error {
	if err := w.countStep(); err != nil {
		return err
	}
	var out paxos.Out
	if err := w.runGuarded(m, run, &out); err != nil {
		return err
	}
	w.recordStep(m, *cause, &out)

	for _, write := range out.Writes {
		m.Disk.Apply(write)
		w.print("  write %v", write)
	}
	m.Alarms = slices.DeleteFunc(m.Alarms, m.hasStoppedRole)
	for _, a := range out.Alarms {
		m.Alarms = append(m.Alarms, a.Timer)
		m.delays[a.Timer.Kind] = a.After
	}
	w.noteExecuted(m)

	w.deferViolation(w.checkState(m))
	conflict := w.recordBallots(m, cause, out.Messages)
	staleRead := w.respond(m, out.Answers)
	w.send(out.Messages)
	return cmp.Or(staleRead, conflict)
}

// deferViolation keeps a violation for the end of the move, so that a scenario can go on to show
// the consequences.
func (w *World) deferViolation(err error) { w.deferred = cmp.Or(w.deferred, err) }

// noteExecuted notes the slots that m is the first node to execute, and the voters that result.
func (w *World) noteExecuted(m *Member) {
	r := m.Node.Replica
	if r == nil || r.Slot <= w.reached {
		return
	}
	for slot := max(w.reached, r.First); slot < r.Slot; slot++ {
		p, _ := r.Decisions.Get(slot)
		w.witnessDecision(slot, p)
	}
	w.reached, w.ballots.Voters = r.Slot, slices.Clone(r.Voters)
}

// respond notes the responses of a step. It fails if a read misses a slot that was executed before.
func (w *World) respond(m *Member, answers []paxos.Answer) (err error) {
	for _, a := range answers {
		isRead := a.ClientID == 0 && m.read != nil
		if isRead {
			a.Output = m.read.applyTo(m.Node.Replica.Machine)
		}
		answer := describeResponse(a)
		if isRead {
			a.Seq = m.read.Request.Seq // a faulty node may have given the read another number
		}
		w.print("  answer %s", answer)
		w.answers.add(answer)
		if a.ClientID == 0 && a.Slot < m.reachedAtRead {
			err = w.violatef("ReadsSeeAll",
				"%v reads the state before slot %d, though slot %d was executed before the read began",
				m.Address, a.Slot, m.reachedAtRead-1)
		}
		w.deferViolation(w.endCall(a))
	}
	return err
}

// checkState fails if m has executed the same slots as another node, with a different result.
func (w *World) checkState(m *Member) error {
	r := m.Node.Replica
	if r == nil {
		return nil
	}
	if w.states == nil {
		w.states = map[paxos.Slot]string{}
	}
	state := r.Machine.Snapshot()
	first, seen := w.states[r.Slot]
	w.states[r.Slot] = state // report each difference once
	if seen && first != state {
		return w.violatef("SameState", "replicas diverge after slot %d: one had the state %q, and %v has %q",
			r.Slot-1, first, m.Address, state)
	}
	return nil
}

// runGuarded runs a step. A step that panics or does not return crashes the node.
func (w *World) runGuarded(m *Member, run func(out *paxos.Out), out *paxos.Out) error {
	var panicked any
	// Do gives up if its counter of progress stands still for too long, and this one never moves.
	err := w.watch.Do(new(atomic.Uint64), func() {
		defer func() { panicked = recover() }()
		run(out)
	})
	switch {
	case err != nil:
		err = w.violatef("Termination", "%v: %v", m.Address, err)
	case panicked != nil:
		err = w.violatef("NoPanic", "%v panicked: %v", m.Address, panicked)
	default:
		return nil
	}
	w.crash(m)
	return err
}

// crash stops m, if it is up.
func (w *World) crash(m *Member) {
	if m.Node != nil {
		m.Node, m.Alarms = nil, nil
		for _, c := range w.calls {
			c.waitsAt &^= paxos.AddressesOf(m.Address)
		}
		w.record(func(r *trace.Recorder) { r.Crash(w.now(), m.Address, "") })
	}
}

// send puts messages in flight.
func (w *World) send(messages []paxos.Envelope) {
	w.sent = append(w.sent, messages...)
	for _, e := range messages {
		w.print("  %v", e)
		w.lastID++
		w.putInFlight(e, w.lastID)
	}
}

// start starts m from its disk. With seed, a node that has never been in a cluster creates one.
func (w *World) start(m *Member, seed bool) error {
	if m.Node != nil {
		return failf("%v is already running", m.Address)
	}
	if seed {
		w.announceMove("start %v seed", m.Address)
	} else {
		w.announceMove("start %v", m.Address)
	}
	w.started, m.started = true, true
	w.print("%v starts", m.Address)
	cause := trace.Cause{Action: trace.Start, Durable: &m.Disk}
	return w.step(m, &cause, func(out *paxos.Out) { m.Node = paxos.NewNode(&w.config, m.Address, m.Disk, seed, out) })
}
