package session

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
	"multipaxos/impl/play"
	"multipaxos/impl/trace"
)

// A View is all that the page draws. web/types.d.ts repeats these types for the scripts.
type View struct {
	Run      string `json:"run"`      // the moves, one in each line
	Base     int    `json:"base"`     // the number of moves before the one that the page calls step 1
	Start    int    `json:"start"`    // the lowest Position
	Position int    `json:"position"` // the number of moves
	End      int    `json:"end"`      // the highest Position, after all that was undone
	Followed int    `json:"followed"` // the number of moves that agree with the script

	Nodes       []Node      `json:"nodes"`
	Messages    []Message   `json:"messages"`
	Cuts        [][2]string `json:"cuts"`
	Slots       []Slot      `json:"slots"`
	Calls       []Call      `json:"calls"`
	NextRequest string      `json:"nextRequest"` // for a new command, such as "c1#2"
	Commands    int         `json:"commands"`    // the number of commands so far
	Steps       []Step      `json:"steps"`

	Spec     Check     `json:"spec"`
	Safety   Check     `json:"safety"`
	History  Check     `json:"history"`
	Findings []Finding `json:"findings"`
}

// A view has only the latest slots, calls and steps, so that its size does not grow with the run.
const (
	shownSlots = 12
	shownCalls = 24
	shownSteps = 50
)

// A Node is a member of the cluster.
type Node struct {
	Name     string  `json:"name"`
	Role     string  `json:"role"`     // down, joining, learner, follower, candidate or leader
	Ballot   string  `json:"ballot"`   // that of a candidate or leader
	Promised string  `json:"promised"` // empty if the node has promised nothing
	Promises int     `json:"promises"` // the number that a candidate has
	Majority int     `json:"majority"` // the number that it needs
	Follows  string  `json:"follows"`
	State    string  `json:"state"`    // the snapshot of the state machine
	Executed uint64  `json:"executed"` // the last slot that it has executed
	CanLead  bool    `json:"canLead"`
	CanRead  bool    `json:"canRead"`
	Timers   []Timer `json:"timers"`
}

// A Timer is a pending timer. Its ID changes each time that it is set.
type Timer struct {
	ID     uint64 `json:"id"`
	Label  string `json:"label"`
	Millis int64  `json:"millis"` // the delay with which it was set
}

// A Message is a message in flight. Its copies share its ID.
type Message struct {
	ID       uint64 `json:"id"`
	From     string `json:"from"`
	To       string `json:"to"`
	Type     string `json:"type"`
	Slot     uint64 `json:"slot"` // 0 unless it is about one slot
	Contents string `json:"contents"`
}

// A Slot is a column of the grid.
type Slot struct {
	Number uint64   `json:"number"`
	Votes  []Vote   `json:"votes"`  // one for each node
	Chosen []string `json:"chosen"` // more than one only with a bug
}

// A Vote is what a node holds for a slot.
type Vote struct {
	Value    string `json:"value"`  // empty if it holds nothing
	Ballot   string `json:"ballot"` // empty if it has stored a decision without voting
	Chosen   bool   `json:"chosen"`
	Executed bool   `json:"executed"`
}

// A Call is a bar of the timeline.
type Call struct {
	Client      string `json:"client"` // empty for a read
	Node        string `json:"node"`
	Input       string `json:"input"`
	Output      string `json:"output"`
	Began       int64  `json:"began"`
	Ended       int64  `json:"ended"` // 0 while there is no response
	Retry       string `json:"retry"` // the arguments with which "invoke NODE" repeats a waiting command
	Unexplained bool   `json:"unexplained"`
}

// A Step describes a move.
type Step struct {
	Position int      `json:"position"`
	Text     string   `json:"text"`
	Node     string   `json:"node"`
	Handlers []string `json:"handlers"`
	Idle     bool     `json:"idle"`  // a timer fired, and nothing was sent
	Wrong    bool     `json:"wrong"` // the validator rejects it
}

func (s *Session) view() *View {
	r := s.run
	next := r.history.nextRequest()
	v := &View{
		Run: strings.Join(r.moves, "\n"), Base: r.base(), Start: s.start, Position: len(r.moves),
		End: len(r.moves) + len(s.undone), Followed: s.followed(),
		Cuts: slices.Clone(r.cuts), Slots: r.slots(), Steps: r.latestSteps(),
		NextRequest: fmt.Sprintf("c%d#%d", next.Client, next.Seq),
		Spec:        r.specCheck(), Safety: r.safetyCheck(), History: r.historyCheck(), Findings: r.findings(),
	}
	for _, m := range r.world.Members {
		v.Nodes = append(v.Nodes, r.node(m))
	}
	for id, e := range r.messages.All() {
		v.Messages = append(v.Messages, Message{ID: id, From: e.From.String(), To: e.To.String(),
			Type: typeOf(e.Message), Slot: uint64(slotOf(e.Message)), Contents: contents(e.Message)})
	}
	for i, c := range r.history.calls {
		if !c.isRead() {
			v.Commands++
		}
		if i >= len(r.history.calls)-shownCalls {
			v.Calls = append(v.Calls, r.call(c))
		}
	}

	if s.goal == progress { // it is too slow for every run
		if f, stuck := r.checkProgress(); stuck {
			v.Findings = append(v.Findings, f)
		}
	}
	for i := range v.Findings {
		v.Findings[i].Demands = demands[v.Findings[i].Rule]
	}
	return v
}

func slotOf(message paxos.Message) paxos.Slot {
	switch m := message.(type) {
	case paxos.Propose:
		return m.Slot
	case paxos.Accept:
		return m.Slot
	case paxos.Accepted:
		return m.Slot
	case paxos.Decision:
		return m.Slot
	}
	return 0
}

// latestSteps returns the last step, and those before it that are not idle.
func (r *run) latestSteps() (steps []Step) {
	for _, step := range slices.Backward(r.steps[r.base()-1:]) {
		if len(steps) == shownSteps {
			break
		}
		if len(steps) == 0 || !step.Idle || step.Wrong {
			steps = append(steps, step)
		}
	}
	slices.Reverse(steps)
	return steps
}

func (r *run) node(m *play.Member) Node {
	v := Node{Name: m.Address.String(), Role: "down", Promised: ballotText(m.Disk.BallotNum)}
	n := m.Node
	if n == nil {
		return v
	}

	for _, t := range m.Alarms {
		a := r.alarms[nodeTimer{m.Address, t}]
		v.Timers = append(v.Timers, Timer{a.id, timerLabel(n, t), a.after.Milliseconds()})
	}
	if n.Replica == nil {
		v.Role = "joining"
		return v
	}

	v.Follows, v.State = n.Replica.Leader.String(), n.Replica.Machine.Snapshot()
	v.Executed, v.CanRead = uint64(n.Replica.Slot-1), n.Replica.Reading == 0
	if n.Acceptor == nil {
		v.Role = "learner"
		return v
	}

	v.Promised, v.CanLead = ballotText(n.Acceptor.BallotNum), !n.Leader.Leads()
	switch {
	case n.Leader.Active:
		v.Role, v.Ballot = "leader", ballotText(n.Leader.BallotNum)
	case n.Leader.Scout != nil:
		v.Role, v.Ballot = "candidate", ballotText(n.Leader.Scout.BallotNum)
		v.Promises, v.Majority = n.Leader.Scout.Promised.Len(), r.majority(n.Replica.Slot)
	default:
		v.Role = "follower"
	}
	return v
}

func ballotText(b paxos.Ballot) string {
	if b == paxos.NullBallot {
		return ""
	}
	return b.String()
}

// timerLabels says what the timer of each action is for.
var timerLabels = map[string]string{
	"BootstrapSendJoin":      "Ask to join",
	"LeaderRepeatDecisions":  "Repeat a decision to itself",
	"LeaderSendActive":       "Send a heartbeat, if leading",
	"ReplicaAskMissing":      "Ask for a missed decision",
	"ReplicaCampaign":        "Start an election",
	"ReplicaFollowNext":      "Check on the leader",
	"ReplicaSendAsk":         "Repeat the read’s question",
	"ReplicaWriteCheckpoint": "Write a checkpoint",
	"ScoutSendPrepare":       "Repeat Prepare",
}

func timerLabel(n *paxos.Node, t paxos.Timer) string {
	action, timer := trace.TimerAction(n, t)
	switch action {
	case "CommanderSendAccept":
		return fmt.Sprintf("Repeat Accept for slot %d", timer.Slot)
	case "RequesterSendInvoke":
		return fmt.Sprintf("Repeat the command of client c%d", timer.Request.Client)
	}
	return timerLabels[action]
}

// slots returns the latest slots that are in use, or the first one if none is.
func (r *run) slots() (slots []Slot) {
	tables := make([]*paxos.Slots[paxos.Vote], len(r.world.Members))
	last := max(r.firstSlot+1, r.frontier) - 1
	for i, m := range r.world.Members {
		tables[i] = &m.Disk.Accepted
		if m.Node != nil && m.Node.Acceptor != nil {
			tables[i] = &m.Node.Acceptor.Accepted // with a bug, it may differ from the disk
		}
		last = max(last, tables[i].Last())
	}
	for _, e := range r.world.Flight {
		if accept, ok := e.Message.(paxos.Accept); ok {
			last = max(last, accept.Slot)
		}
	}
	for len(r.chosen[last+1]) > 0 { // with a bug, all its votes may be gone
		last++
	}

	for slot := max(r.firstSlot, last+1-min(last, shownSlots)); slot <= last; slot++ {
		column := Slot{Number: uint64(slot)}
		for _, p := range r.chosen[slot] {
			column.Chosen = append(column.Chosen, label(p))
		}
		for i, m := range r.world.Members {
			v := Vote{Executed: m.Node != nil && m.Node.Replica != nil && slot < m.Node.Replica.Slot}
			if vote, ok := tables[i].Get(slot); ok {
				v.Value, v.Ballot = label(vote.Proposal), ballotText(vote.BallotNum)
				v.Chosen = slices.Contains(r.chosen[slot], vote.Proposal)
			}
			column.Votes = append(column.Votes, v)
		}
		slots = append(slots, column)
	}
	return slots
}

func (r *run) call(c *call) Call {
	v := Call{Node: c.node.String(), Input: shorten(c.input), Output: shorten(c.output), Began: c.began, Ended: c.ended,
		Unexplained: c == r.history.unexplained}
	if !c.isRead() {
		v.Client = fmt.Sprintf("c%d", c.request.Client)
	}
	if !c.isRead() && c.ended == 0 {
		// A command's words are joined by single spaces, so a run of spaces needs escapes.
		input := strings.ReplaceAll(fmt.Sprintf("%q", c.input), "  ", ` \x20`)
		v.Retry = fmt.Sprintf("%s#%d %s", v.Client, c.request.Seq, input)
	}
	return v
}
