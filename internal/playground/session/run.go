package session

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
	"multipaxos/impl/play"
	"multipaxos/impl/play/registers"
	"multipaxos/impl/trace"
)

// The limits keep the page responsive, and its picture legible.
const (
	maxMoves  = 5000
	maxFlight = 200 // with this many messages in flight, the only moves are to deliver and to drop them
	maxNodes  = 7
)

// A limitError ends a command that would exceed a limit.
type limitError string

func (e limitError) Error() string { return string(e) }

// A run is a cluster after some moves, and all that was observed on the way. It is the
// [play.Observer] of its world.
type run struct {
	world play.World
	moves []string
	steps []Step // one for each move

	messages trace.Ledger[paxos.Envelope]
	alarms   map[nodeTimer]alarm
	alarmID  uint64
	cuts     [][2]string
	before   map[paxos.Address]nodeSummary // each node before its next step
	queries  map[paxos.Address]string      // the query of each node's last read

	firstSlot paxos.Slot   // the slots below it set up the cluster
	frontier  paxos.Slot   // some node has executed the slots below it
	voters    paxos.Voters // as that node knew them
	votes     map[castVote]paxos.Addresses
	chosen    map[paxos.Slot][]paxos.Proposal // more than one only with a bug

	validator  *refine.Validator // nil once it has stopped
	validation Check
	history    history
	violations []violation // the first of each rule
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

type castVote struct {
	slot paxos.Slot
	vote paxos.Vote
}

type violation struct {
	rule, text string
	move       int
}

func newRun() *run {
	r := &run{
		alarms:    map[nodeTimer]alarm{},
		before:    map[paxos.Address]nodeSummary{},
		queries:   map[paxos.Address]string{},
		votes:     map[castVote]paxos.Addresses{},
		chosen:    map[paxos.Slot][]paxos.Proposal{},
		firstSlot: 1,
	}
	r.world.Observe(r)
	return r
}

// replay returns the run of moves that were made before.
func replay(moves []string) *run {
	r := newRun()
	r.redo(moves)
	return r
}

func (r *run) redo(moves []string) {
	for _, move := range moves {
		_ = r.command("quietly " + move) // it can only fail by a violation, which the run records
	}
}

// command plays one command. After a limitError, only r.moves is valid.
func (r *run) command(line string) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case limitError:
			err = p
		default:
			panic(p)
		}
	}()
	defer r.world.Output() // the page has its own words
	return r.world.Command(line)
}

// base returns the number of moves that define and bootstrap the cluster.
func (r *run) base() int {
	if len(r.moves) > 1 && r.moves[1] == "bootstrap" {
		return 2
	}
	return 1
}

// Begin implements [play.Observer].
func (r *run) Begin(h trace.Header) {
	if len(h.Nodes) > maxNodes {
		panic(limitError(fmt.Sprintf("the playground draws at most %d nodes, not %d", maxNodes, len(h.Nodes))))
	}
	var err error
	if r.validator, err = refine.NewWith(h, func() paxos.Machine { return registers.Registers{} }); err != nil {
		r.stopValidator(Check{State: Unknown, Text: err.Error()})
	}
}

// Move implements [play.Observer].
func (r *run) Move(command string) {
	words := strings.Fields(command)
	verb := words[0]
	switch {
	case len(r.moves) >= maxMoves:
		panic(limitError(fmt.Sprintf("a run has at most %d moves", maxMoves)))
	case len(r.world.Flight) >= maxFlight && verb != "deliver" && verb != "drop":
		panic(limitError(fmt.Sprintf("%d messages are in flight: deliver or drop some first", len(r.world.Flight))))
	}
	r.moves = append(r.moves, command)
	r.steps = append(r.steps, Step{Position: len(r.moves), Text: narrateMove(words)})

	switch verb {
	case "cut":
		r.cuts = append(r.cuts, [2]string(words[1:]))
	case "heal":
		r.cuts = slices.DeleteFunc(r.cuts, func(link [2]string) bool { return link == [2]string(words[1:]) })
	case "read": // a trace has no queries
		var node paxos.Address
		_ = node.UnmarshalText([]byte(words[1])) // the world has parsed both
		r.queries[node], _ = strconv.Unquote(strings.Join(words[2:], " "))
	case "inject":
		r.stopValidator(Check{State: Unknown,
			Text: "The scenario injects a message that no node has sent, so the run cannot be validated."})
	}
}

// Event implements [play.Observer].
func (r *run) Event(e *trace.Event, alarms []paxos.Alarm) {
	r.validate(e)

	about, _ := r.messages.Fate(e) // it fails only for an injected message
	for _, m := range e.Sent {
		_ = r.messages.Send(m.ID, m.Envelope, true) // the world numbers them in order
	}
	for _, a := range alarms {
		r.alarmID++
		r.alarms[nodeTimer{e.Node, a.Timer}] = alarm{r.alarmID, a.After}
	}

	responses := r.trackCalls(e)
	r.trackDecisions(e)
	if r.moves[len(r.moves)-1] == "bootstrap" {
		r.firstSlot = r.frontier
	} else {
		r.narrate(&r.steps[len(r.steps)-1], e, about, responses)
	}
	r.before[e.Node] = summarize(&e.State)
}

// Violation implements [play.Observer].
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

// trackCalls adds the event's call and responses to the history, and returns the answered calls.
func (r *run) trackCalls(e *trace.Event) (answered []*call) {
	switch {
	case e.Read != 0:
		r.history.begin(trace.Request{Seq: e.Read}, e.Node, r.queries[e.Node])
	case e.Command != nil && e.Action != trace.Cancel:
		r.history.begin(trace.Request{Client: e.Command.Client, Seq: e.Command.Seq}, e.Node, e.Command.Input)
	}

	// A command takes effect before the response of the same step.
	if replica := e.State.Replica; replica != nil {
		for slot := max(r.before[e.Node].slot, replica.First); slot < replica.Slot; slot++ {
			p, _ := replica.Decisions.Get(slot)
			r.history.noteExecuted(trace.Request{Client: p.ClientID, Seq: p.Seq})
		}
	}

	for _, a := range e.Answers {
		if a.ClientID == 0 {
			a.Output, _ = paxos.Query(e.State.Replica.Machine, r.queries[e.Node])
		}
		if c := r.history.end(trace.Request{Client: a.ClientID, Seq: a.Seq}, a.Output, len(r.moves)); c != nil {
			answered = append(answered, c)
			if c.output != a.Output {
				r.Violation(sameResponse, fmt.Sprintf("%s gets %q, and then %q", c.caller(), c.output, a.Output))
			}
		}
	}
	return answered
}

// trackDecisions notes which values are chosen: those that a majority has voted for in one ballot,
// even if no node knows that yet, and those that a Decision announces.
func (r *run) trackDecisions(e *trace.Event) {
	if replica := e.State.Replica; replica != nil && replica.Slot > r.frontier {
		r.frontier, r.voters = replica.Slot, slices.Clone(replica.Voters)
	}
	for _, m := range e.Sent {
		if d, ok := m.Message.(paxos.Decision); ok {
			r.choose(d.Slot, d.Proposal)
		}
	}

	if e.Message == nil {
		return
	}
	accept, ok := e.Message.Message.(paxos.Accept)
	if !ok || !hasVoted(&e.State, accept) || !r.voters.Votes(e.Node, r.world.Members[e.Node-1].Disk.Disk, accept.Slot) {
		return
	}
	cast := castVote{accept.Slot, paxos.Vote{BallotNum: accept.BallotNum, Proposal: accept.Proposal}}
	r.votes[cast] = r.votes[cast].With(e.Node)
	if r.votes[cast].Len() >= r.majority(accept.Slot) {
		r.choose(accept.Slot, accept.Proposal)
	}
}

// majority returns the size of a majority in a slot. Voters.IsQuorum may have a bug.
func (r *run) majority(slot paxos.Slot) int { return r.voters.Members(slot).Len()/2 + 1 }

func (r *run) choose(slot paxos.Slot, p paxos.Proposal) {
	if !slices.Contains(r.chosen[slot], p) {
		r.chosen[slot] = append(r.chosen[slot], p)
	}
}

// hasVoted reports whether a node holds the vote that m asks for.
func hasVoted(s *trace.State, m paxos.Accept) bool {
	if s.Acceptor == nil {
		return false
	}
	vote, _ := s.Acceptor.Accepted.Get(m.Slot)
	return vote == paxos.Vote{BallotNum: m.BallotNum, Proposal: m.Proposal}
}
