package session

import (
	"cmp"
	"fmt"
	"slices"

	"multipaxos/checker/tracepage/narrate"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// A Step describes a move, in words and for the diagram of time.
type Step struct {
	Position int      `json:"position"`
	Text     string   `json:"text"`
	Node     string   `json:"node"`
	Action   string   `json:"action"` // that of its last event
	Slot     uint64   `json:"slot"`   // the slot that it is about, or 0
	Handlers []string `json:"handlers"`
	Wrong    bool     `json:"wrong"` // the validator rejects it

	Minor bool `json:"minor"` // the network has made it; the page shows it with the move before
	Idle  bool `json:"idle"`  // it is not worth a sentence, unless the reader has asked for it

	Lanes   []Lane   `json:"lanes"`             // each node after the step
	Message *Message `json:"message,omitempty"` // the one that it delivers or loses
	Fate    string   `json:"fate"`              // "arrived", or the reason for the loss as in a trace
	Vote    string   `json:"vote"`              // the value for which its node votes

	envelope paxos.Envelope
	blocked  bool // its message could not have arrived
}

// A Lane is a node's state in the diagram of time. Its ballots are empty if they do not apply.
type Lane struct {
	Down  bool   `json:"down"`
	Votes bool   `json:"votes"`
	Asks  string `json:"asks"`
	Leads string `json:"leads"`
}

func laneOf(e *trace.Event) Lane {
	s := &e.State
	lane := Lane{Down: !e.IsStep(), Votes: s.Acceptor != nil}
	if s.Scout != nil {
		lane.Asks = ballotText(s.Scout.BallotNum)
	}
	if s.Leader != nil && s.Leader.Active {
		lane.Leads = ballotText(s.Leader.BallotNum)
	}
	return lane
}

// describeMove returns the sentence of a move that its events do not describe.
func describeMove(words []string) string {
	switch words[0] {
	case "cluster", "machine":
		return "The nodes are down, and their disks are empty."
	case "bootstrap":
		return "The cluster is ready."
	case "cut":
		return fmt.Sprintf("The link between %s and %s is cut.", words[1], words[2])
	case "heal":
		return fmt.Sprintf("The link between %s and %s works again.", words[1], words[2])
	case "swap":
		return words[1] + " stops, and gets an earlier disk back."
	case "defer":
		if words[2] == "on" {
			return words[1] + " will not ask for a vote yet."
		}
		return words[1] + " may ask for a vote."
	}
	return "Nothing happens."
}

// describe adds an event to the step of its move. about is the message that it concerns.
func (r *run) describe(e *trace.Event, about paxos.Envelope) {
	step, verb := &r.steps[len(r.steps)-1], verbOf(r.moves[len(r.moves)-1])
	text := r.narrator.Describe(e)
	if e.Node != 0 {
		r.lanes = slices.Clone(r.lanes) // earlier steps share the old one
		r.lanes[e.Node-1] = laneOf(e)
		step.Lanes = r.lanes
	}
	if verb == "bootstrap" || verb == "swap" {
		return
	}

	step.Text, step.Action, step.Handlers = text, e.Action, r.narrator.Handlers()
	if e.Node != 0 {
		step.Node = e.Node.String()
	}
	if e.Action == trace.Crash && verb != "crash" && verb != "wipe" {
		step.Text = fmt.Sprintf("%v panics in this step, and is down.", e.Node)
	}

	isSilent := len(e.Sent)+len(e.Answers) == 0 && e.IsStep()
	step.Idle = isSilent && verb == "fire"
	if about.Message != nil && e.Action != trace.Duplicate {
		id, fate := e.ID, e.Text
		if e.Message != nil {
			id, fate = e.Message.ID, "arrived"
		}
		step.Message, step.Fate, step.envelope = new(r.message(id, about)), fate, about
		step.Slot, step.blocked = step.Message.Slot, fate == trace.CutOff || fate == trace.Crashed
		_, executes := about.Message.(paxos.Decision)
		step.Idle = isSilent && about.From == about.To && !executes
	}

	for _, m := range e.Sent {
		step.Slot = cmp.Or(step.Slot, uint64(slotOf(m.Message)))
	}
	if accept, ok := about.Message.(paxos.Accept); ok && e.State.Acceptor != nil {
		if vote, _ := e.State.Acceptor.Accepted.Get(accept.Slot); vote.BallotNum == accept.BallotNum {
			step.Vote = narrate.Label(vote.Proposal)
		}
	}
}

// isMinor reports whether the network makes such a move by itself.
func (s *Step) isMinor(n network) bool {
	if s.Message == nil {
		return false
	}
	if s.Fate == "arrived" {
		return n.deliversOwn && s.envelope.From == s.envelope.To
	}
	_, isHeartbeat := s.envelope.Message.(paxos.Active)
	return n.dropsBlocked && s.blocked || n.dropsHeartbeats && isHeartbeat
}

// latestSteps returns the last step, the last one of the reader, and earlier ones that are not
// idle.
func (r *run) latestSteps(n network) (steps []Step) {
	hasMajor := false
	for _, step := range slices.Backward(r.steps[r.base()-1:]) {
		if len(steps) == shownSteps {
			break
		}
		step.Minor = step.isMinor(n)
		step.Idle = !step.Wrong && (step.Idle || step.Minor && step.Message.Type == "Active")
		if len(steps) == 0 || !step.Idle || !step.Minor && !hasMajor {
			steps = append(steps, step)
		}
		hasMajor = hasMajor || !step.Minor
	}
	slices.Reverse(steps)
	return steps
}

// previousChoice returns the position before the reader's last move.
func (r *run) previousChoice(n network) int {
	i := len(r.steps) - 1
	for i > 0 && r.steps[i].isMinor(n) {
		i--
	}
	return i
}
