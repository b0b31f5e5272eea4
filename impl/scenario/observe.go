package scenario

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file lets a program, such as the playground, watch a scenario while it is played.
//
// A World is the cluster of a scenario. If it has an Observer, it records its run as a trace, and
// passes each event on. A line of a scenario is a move, and one move may deliver many messages. The
// World can also report the run as single moves, such as the delivery of one message. Playing those
// moves repeats the run exactly.

// An Observer follows a World. It sees the run as the events of a trace.
type Observer interface {
	// Begin is called when the cluster is defined.
	Begin(h trace.Header)

	// Event is called for each event. The alarms are the timers that a step has set.
	Event(e *trace.Event, alarms []paxos.Alarm)

	// Violation is called when a step breaks a safety rule.
	Violation(rule, text string)
}

// A MoveObserver also sees each line as a series of single moves. That costs more, because a move
// must tell its message from all others in flight.
type MoveObserver interface {
	Observer

	// Move is called before a single move, with a line that makes this move and no other. The line
	// "settle", for example, makes a single move for each message that it delivers.
	Move(line string)
}

// observation is the state of a World that only an Observer needs.
type observation struct {
	// TraceTo, if it is set before the first move, receives the text of an observed run's trace.
	// The caller must end and close the Recorder.
	TraceTo  io.Writer
	Recorder *trace.Recorder

	observer Observer
	mover    MoveObserver  // the observer, if it wants to see the moves
	alarms   []paxos.Alarm // the timers that the step being recorded has set
	ids      []uint64      // the ID of each message of World.Flight
	lastID   uint64        // the ID of the last message that was sent
	compound bool          // the current move consists of several steps
}

// Observe sets the Observer of a new World. Only moves may change the World from then on.
func (w *World) Observe(o Observer) {
	w.observer = o
	w.mover, _ = o.(MoveObserver)
}

// SelectMessage returns the words by which a move selects the message in flight with the given ID,
// and no other. They leave out what the message carries, so that they also apply to a run in which
// a bug has changed that. The result is empty if there is no such message.
func (w *World) SelectMessage(id uint64) string {
	if i := slices.Index(w.ids, id); i >= 0 {
		return w.selectMessageAt(i)
	}
	return ""
}

// selectMessageAt is SelectMessage for the message at index i of World.Flight.
func (w *World) selectMessageAt(i int) string {
	words := strings.Fields(w.Flight[i].String())
	end := 2 // the link and the type
	for end < len(words) && isIdentifying(words[end]) {
		end++
	}
	words = words[:end]

	matching := w.matchingMessages(words, 0)
	if len(matching) > 1 {
		words = append(words, fmt.Sprintf("nth=%d", slices.Index(matching, i)+1))
	}
	return strings.Join(words, " ")
}

// isIdentifying reports whether a field tells a message from others of its type.
func isIdentifying(field string) bool {
	key, _, _ := strings.Cut(field, "=")
	return key == "slot" || key == "bal" || key == "by" || key == "number"
}

// SelectTimer returns the words by which "fire" selects a pending timer of m, and no other.
func (w *World) SelectTimer(m *Member, t paxos.Timer) string {
	role, _ := m.roleName(t.Role)
	words := fmt.Sprintf("%s %v", role, t.Kind)
	if len(m.matchingTimers(strings.Fields(words))) > 1 {
		words += " nth=1" // the matching timers are equal, so any of them will do
	}
	return fmt.Sprintf("%v %s", m.Address, words)
}

// reportsMoves reports whether the next step is a move of its own, and somebody wants to know.
func (w *World) reportsMoves() bool { return w.mover != nil && !w.compound }

// announceMove announces a move to the MoveObserver, unless it is part of a compound move.
func (w *World) announceMove(format string, args ...any) {
	if w.reportsMoves() {
		w.mover.Move(fmt.Sprintf(format, args...))
	}
}

// compoundMove runs several steps, and announces only the given line for all of them.
func (w *World) compoundMove(line string, steps func() error) error {
	w.announceMove("%s", line)
	w.compound = true
	defer func() { w.compound = false }()
	return steps()
}

// beginTrace starts recording for the Observer, if there is one.
func (w *World) beginTrace() {
	if w.observer == nil {
		return
	}
	c := &w.config
	w.Recorder = trace.NewRecorder(w.TraceTo, trace.Header{
		Nodes: c.Contacts, Founders: c.Members, Quorum: len(c.Members)/2 + 1, Machine: "registers",
		CheckpointEvery: c.CheckpointEvery, Window: cmp.Or(c.Window, paxos.DefaultWindow), Alpha: c.Alpha, Config: c.ID,
		Sessions: c.Sessions, CatchupWindow: c.CatchupWindow,
		Run: map[string]string{trace.ScenarioKey: "true"},
	})
	w.Recorder.Observe(func(e *trace.Event) { w.observer.Event(e, w.alarms) })
	w.observer.Begin(w.Recorder.Header())
}

// now returns the time of the next event. Scenarios have no clock, but the pages of a trace need
// one to relate calls to events. So in a trace that is written, each event takes a millisecond.
func (w *World) now() time.Duration {
	if w.TraceTo == nil || w.Recorder == nil {
		return 0
	}
	return time.Duration(w.Recorder.Seq()+1) * time.Millisecond
}

// record calls the function if the run is recorded.
func (w *World) record(event func(r *trace.Recorder)) {
	if w.Recorder != nil {
		event(w.Recorder)
	}
}

// recordStep records a step of m, unless its cause names no action. The messages of the step get
// the IDs after w.lastID.
func (w *World) recordStep(m *Member, cause trace.Cause, out *paxos.Out) {
	if w.Recorder == nil || cause.Action == "" {
		return
	}
	w.alarms = out.Alarms
	w.Recorder.Step(w.now(), m.Node, cause, out, w.lastID+1, len(out.Messages))
	w.alarms = nil
}

// violatef returns the error of a broken safety rule, and tells the Observer.
func (w *World) violatef(rule, format string, args ...any) error {
	err := failure{text: fmt.Sprintf(format, args...), rule: rule}
	if w.observer != nil {
		w.observer.Violation(rule, err.Error())
	}
	return err
}
