package session

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"multipaxos/checker/playground/limits"
	"multipaxos/checker/refine"
	"multipaxos/checker/tracepage/narrate"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario"
	"multipaxos/impl/trace"
)

// The limits keep the page responsive, and its picture legible.
const (
	maxMoves  = limits.Moves
	maxFlight = 200 // with this many messages in flight, the only moves are to deliver and to drop them
	maxNodes  = limits.Nodes
)

// A limitError ends a command that would exceed a limit.
type limitError string

func (e limitError) Error() string { return string(e) }

// A run is a cluster after some moves, and all that was observed on the way. It is the
// [scenario.Observer] of its world.
type run struct {
	world      scenario.World
	moves      []string
	maxMoves   int
	messages   trace.Ledger[paxos.Envelope]
	cuts       [][2]string
	violations []violation // the first of each rule

	// A draft only tries moves out. It keeps none of the fields below.
	isDraft bool

	steps      []Step // one for each move
	narrator   narrate.Narrator
	lanes      []Lane
	sentAt     map[uint64]int // the position at which each message was sent
	calledAt   map[trace.Request]int
	answeredAt map[trace.Request]int
	alarms     map[nodeTimer]alarm
	alarmID    uint64

	machine   string
	firstSlot paxos.Slot // the slots below it set up the cluster
	lastSlot  paxos.Slot // the highest with an Accept or a Decision

	validator  *refine.Validator // nil once it has stopped
	validation Check
}

type nodeTimer struct {
	node  paxos.Address
	timer paxos.Timer
}

// An alarm is one setting of a timer.
type alarm struct {
	id    uint64
	after time.Duration
}

type violation struct {
	rule, text string
	move       int
}

func newRun() *run {
	r := &run{
		alarms:     map[nodeTimer]alarm{},
		sentAt:     map[uint64]int{},
		calledAt:   map[trace.Request]int{},
		answeredAt: map[trace.Request]int{},
		maxMoves:   maxMoves,
		machine:    "registers",
		firstSlot:  1,
	}
	r.narrator.ReadOutput = r.readOutput
	r.world.Observe(r)
	return r
}

func newDraft() *run {
	r := newRun()
	r.isDraft = true
	return r
}

// lastRead returns the last read at a node, or an empty call.
func (r *run) lastRead(node paxos.Address) *scenario.Call {
	calls, _ := r.world.Calls()
	for _, c := range slices.Backward(calls) {
		if c.IsRead() && c.Node == node {
			return c
		}
	}
	return new(scenario.Call)
}

func (r *run) readOutput(e *trace.Event) string {
	output, _ := paxos.Query(e.State.Replica.Machine, r.lastRead(e.Node).Input)
	return output
}

// replay returns the run of moves that were made before.
func replay(moves []string) *run {
	r := newRun()
	r.redo(moves)
	return r
}

func (r *run) redo(moves []string) {
	for _, move := range moves {
		r.makeMove(move)
	}
}

// makeMove makes one move, and reports whether that was possible.
func (r *run) makeMove(move string) bool {
	before := len(r.moves)
	_ = r.command(move) // the run records a violation
	return len(r.moves) > before
}

// command plays one command. After a limitError, only r.moves is valid.
func (r *run) command(line string) error {
	_, err := r.commandWithOutput("quietly " + line)
	return err
}

func (r *run) commandWithOutput(line string) (output string, err error) {
	defer func() {
		output = r.world.Output()
		switch p := recover().(type) {
		case nil:
		case limitError:
			err = p
		default:
			panic(p)
		}
	}()
	return "", r.world.Command(line)
}

// base returns the number of moves that define and bootstrap the cluster.
func (r *run) base() int {
	n := 1
	for n < len(r.moves) && slices.Contains([]string{"machine", "bootstrap"}, verbOf(r.moves[n])) {
		n++
	}
	return n
}

// Begin implements [scenario.Observer].
func (r *run) Begin(h trace.Header) {
	if len(h.Nodes) > maxNodes {
		panic(limitError(fmt.Sprintf("the playground draws at most %d nodes, not %d", maxNodes, len(h.Nodes))))
	}
	if r.isDraft {
		return
	}
	r.lanes = slices.Repeat([]Lane{{Down: true}}, len(h.Nodes))
	r.steps[0].Lanes = r.lanes

	var err error
	if r.validator, err = refine.NewWith(h, r.world.NewMachine); err != nil {
		r.stopValidator(Check{State: Unknown, Text: err.Error()})
	}
}

// Move implements [scenario.Observer].
func (r *run) Move(command string) {
	words := strings.Fields(command)
	verb := words[0]
	switch {
	case len(r.moves) >= r.maxMoves:
		panic(limitError(fmt.Sprintf("a run has at most %d moves", r.maxMoves)))
	case len(r.world.Flight) >= maxFlight && verb != "deliver" && verb != "drop":
		panic(limitError(fmt.Sprintf("%d messages are in flight: deliver or drop some first", len(r.world.Flight))))
	}
	r.moves = append(r.moves, command)
	r.steps = append(r.steps, Step{Position: len(r.moves), Text: describeMove(words), Lanes: r.lanes})

	switch verb {
	case "cut":
		r.cuts = append(r.cuts, [2]string(words[1:]))
	case "heal":
		r.cuts = slices.DeleteFunc(r.cuts, func(link [2]string) bool { return link == [2]string(words[1:]) })
	case "machine":
		r.machine = words[1]
	case "inject":
		r.stopValidator(Check{State: Unknown,
			Text: "The scenario injects a message that no node has sent, so the run cannot be validated."})
	}
}

// Event implements [scenario.Observer].
func (r *run) Event(e *trace.Event, alarms []paxos.Alarm) {
	about, _ := r.messages.Fate(e) // it fails only for an injected message
	for _, m := range e.Sent {
		_ = r.messages.Send(m.ID, m.Envelope, true) // the world numbers them in order
	}
	if r.isDraft {
		return
	}

	r.validate(e)
	r.describe(e, about)
	r.trackPositions(e)
	for _, a := range alarms {
		r.alarmID++
		r.alarms[nodeTimer{e.Node, a.Timer}] = alarm{r.alarmID, a.After}
	}
	if r.moves[len(r.moves)-1] == "bootstrap" && e.State.Replica != nil {
		r.firstSlot = max(r.firstSlot, e.State.Replica.Slot)
	}
}

// trackPositions notes when messages are sent, and when calls begin and end.
func (r *run) trackPositions(e *trace.Event) {
	now := len(r.moves)
	for _, m := range e.Sent {
		r.sentAt[m.ID] = now
		if _, isRequest := m.Message.(paxos.Propose); !isRequest {
			r.lastSlot = max(r.lastSlot, slotOf(m.Message))
		}
	}

	request := trace.Request{Seq: e.Read}
	if e.Command != nil {
		request = trace.Request{Client: e.Command.Client, Seq: e.Command.Seq}
	}
	r.calledAt[request] = cmp.Or(r.calledAt[request], now)
	for _, a := range e.Answers {
		request := trace.Request{Client: a.ClientID, Seq: a.Seq}
		if a.ClientID == 0 {
			request = r.lastRead(e.Node).Request
		}
		r.answeredAt[request] = cmp.Or(r.answeredAt[request], now)
	}
}

// Violation implements [scenario.Observer].
func (r *run) Violation(rule, text string) {
	if !slices.ContainsFunc(r.violations, func(v violation) bool { return v.rule == rule }) {
		r.violations = append(r.violations, violation{rule, text, len(r.moves)})
	}
}

// validate passes an event to the validator, which stops at the first wrong step.
func (r *run) validate(e *trace.Event) {
	if r.validator == nil {
		return
	}
	if verdict := r.validator.Step(e); verdict != nil {
		r.stopValidator(Check{State: Failed, Position: len(r.moves), Text: explainVerdict(verdict)})
		r.steps[len(r.steps)-1].Wrong = true
	}
}

func (r *run) stopValidator(result Check) {
	if r.validation.State == "" {
		r.validator, r.validation = nil, result
	}
}
