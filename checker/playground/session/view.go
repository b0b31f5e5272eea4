package session

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/tracepage/narrate"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario"
	"multipaxos/impl/trace"
)

// A View is all that the page draws. web/types.d.ts repeats these types for the scripts.
type View struct {
	Run      string `json:"run"`      // the moves, one in each line
	Start    int    `json:"start"`    // the lowest Position; the page calls the next move step 1
	Position int    `json:"position"` // the number of moves
	End      int    `json:"end"`      // the highest Position, after all that was undone
	Previous int    `json:"previous"` // the Position before the reader's last move
	Whole    string `json:"whole"`    // Run, and the moves that were undone
	Own      bool   `json:"own"`      // a node's messages to itself arrive at once
	Guide    Guide  `json:"guide"`
	Machine  string `json:"machine"` // registers, bank or kv

	Nodes       []Node      `json:"nodes"`
	Messages    []Message   `json:"messages"`
	Cuts        [][2]string `json:"cuts"`
	Slots       []Slot      `json:"slots"`
	Calls       []Call      `json:"calls"`
	NextRequest string      `json:"nextRequest"` // for a new command, such as "c2#1"
	Commands    int         `json:"commands"`    // the number of commands so far
	Steps       []Step      `json:"steps"`

	Spec     Check     `json:"spec"`
	Safety   Check     `json:"safety"`
	History  Check     `json:"history"`
	Findings []Finding `json:"findings"`
}

// A view has only the latest slots, calls and steps, so that its size does not grow with the run.
const (
	shownSlots  = 8
	shownRounds = 6
	shownCalls  = 24
	shownSteps  = 50
)

// A Node is a member of the cluster.
type Node struct {
	Name     string  `json:"name"`
	Role     string  `json:"role"`     // down, joining, learner, follower, candidate, leader or deposed
	Ballot   string  `json:"ballot"`   // that of a candidate or leader
	Promised string  `json:"promised"` // empty if the node has promised nothing
	Promises int     `json:"promises"` // the number that a candidate has
	Majority int     `json:"majority"` // the number that it needs
	Follows  string  `json:"follows"`
	State    string  `json:"state"` // that of the state machine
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
	Ballot   string `json:"ballot"`
	Value    string `json:"value"`
	Votes    []Vote `json:"votes"` // those that a Promise reports
	Sent     int    `json:"sent"`  // the position of the step that sent it
}

// A Call is a client's command or read. Its times are positions.
type Call struct {
	Client      string `json:"client"` // empty for a read
	Node        string `json:"node"`
	Input       string `json:"input"`
	Output      string `json:"output"`
	Began       int    `json:"began"`
	Ended       int    `json:"ended"` // 0 while there is no response
	Retry       string `json:"retry"` // the arguments with which "invoke NODE" repeats a waiting command
	Lost        bool   `json:"lost"`  // no node works on the call, as after a crash, so it gets no response
	Unexplained bool   `json:"unexplained"`
}

func (s *Session) view() *View {
	r := s.run
	calls, _ := r.world.Calls()
	next := nextRequest(calls)
	v := &View{
		Run: strings.Join(r.moves, "\n"), Start: s.start, Position: len(r.moves),
		End: len(r.moves) + len(s.undone), Previous: r.previousChoice(s.network),
		Whole: strings.Join(slices.Concat(r.moves, s.undone), "\n"), Own: s.network.deliversOwn, Machine: r.machine,
		Cuts: slices.Clone(r.cuts), Slots: r.slots(), Steps: r.latestSteps(s.network),
		NextRequest: fmt.Sprintf("c%d#%d", next.Client, next.Seq),
		Spec:        r.specCheck(), Safety: r.safetyCheck(), History: r.historyCheck(), Findings: r.findings(),
	}
	if s.script != nil {
		v.Guide = s.script.guide(r)
	}
	for _, m := range r.world.Members {
		v.Nodes = append(v.Nodes, r.node(m))
	}
	for id, e := range r.messages.All() {
		v.Messages = append(v.Messages, r.message(id, e))
	}
	for i, c := range calls {
		if !c.IsRead() {
			v.Commands++
		}
		if i >= len(calls)-shownCalls {
			call := r.call(c)
			call.Lost = !c.Answered && r.isLost(c, calls[i+1:])
			v.Calls = append(v.Calls, call)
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

func (r *run) message(id uint64, e paxos.Envelope) Message {
	v := Message{ID: id, From: e.From.String(), To: e.To.String(), Type: narrate.TypeOf(e.Message),
		Slot: uint64(slotOf(e.Message)), Contents: narrate.Contents(e.Message), Sent: r.sentAt[id]}
	switch m := e.Message.(type) {
	case paxos.Propose:
		v.Value = narrate.Label(m.Proposal)
	case paxos.Prepare:
		v.Ballot = ballotText(m.BallotNum)
	case paxos.Promise:
		v.Ballot = ballotText(m.BallotNum)
		for slot, vote := range m.AcceptedProposals.All() {
			v.Votes = append(v.Votes, voteOf(slot, vote, nil))
		}
	case paxos.Accept:
		v.Ballot, v.Value = ballotText(m.BallotNum), narrate.Label(m.Proposal)
	case paxos.Accepted:
		v.Ballot = ballotText(m.BallotNum)
	case paxos.Preempted:
		v.Ballot = ballotText(m.PreemptedBy)
	case paxos.Decision:
		v.Value = narrate.Label(m.Proposal)
	case paxos.Active:
		v.Ballot = ballotText(m.BallotNum)
	}
	return v
}

// describeState returns a state machine's entries. Of the bank and the key-value store, it returns
// only those that some call has named, or else the first.
func (r *run) describeState(m paxos.Machine) string {
	if r.machine == "registers" {
		return cmp.Or(m.Snapshot(), "x=0")
	}
	calls, _ := r.world.Calls()
	var first string
	var named []string
	for entry := range strings.FieldsSeq(m.Snapshot()) {
		key, _, isEntry := strings.Cut(entry, "=")
		if !isEntry {
			continue
		}
		first = cmp.Or(first, entry)
		if slices.ContainsFunc(calls, func(c *scenario.Call) bool {
			return slices.Contains(strings.Fields(c.Input), key)
		}) {
			named = append(named, entry)
		}
	}
	return cmp.Or(strings.Join(named, " "), first, "empty")
}

func (r *run) node(m *scenario.Member) Node {
	v := Node{Name: m.Address.String(), Role: "down", Promised: ballotText(m.Disk.BallotNum)}
	n := m.Node
	if n == nil {
		return v
	}

	for _, t := range m.Alarms {
		if action, _ := trace.TimerAction(n, t); action == "" {
			continue // its role has stopped
		}
		a := r.alarms[nodeTimer{m.Address, t}]
		v.Timers = append(v.Timers, Timer{a.id, timerLabel(n, t), a.after.Milliseconds()})
	}
	if n.Replica == nil {
		v.Role = "joining"
		return v
	}

	v.Follows, v.State = n.Replica.Leader.String(), r.describeState(n.Replica.Machine)
	v.CanRead = n.Replica.Reading == 0
	if n.Acceptor == nil {
		v.Role = "learner"
		return v
	}

	v.Promised, v.CanLead = ballotText(n.Acceptor.BallotNum), !n.Leader.Leads()
	switch {
	case n.Leader.Active && !n.Leader.Leads():
		v.Role = "deposed"
	case n.Leader.Active:
		v.Role, v.Ballot = "leader", ballotText(n.Leader.BallotNum)
	case n.Leader.Scout != nil:
		v.Role, v.Ballot = "candidate", ballotText(n.Leader.Scout.BallotNum)
		v.Promises, v.Majority = n.Leader.Scout.Promised.Len(), r.world.Majority(n.Replica.Slot)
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
	"ReplicaFillGap":         "Fill a gap in the log",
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
	return cmp.Or(timerLabels[action], t.Kind.String())
}

func (r *run) call(c *scenario.Call) Call {
	v := Call{Node: c.Node.String(), Input: narrate.Shorten(c.Input), Output: narrate.Shorten(c.Output),
		Began: r.calledAt[c.Request], Ended: r.answeredAt[c.Request], Unexplained: c.Unexplained}
	if !c.IsRead() {
		v.Client = fmt.Sprintf("c%d", c.Request.Client)
	}
	if !c.IsRead() && !c.Answered {
		// A command's words are joined by single spaces, so a run of spaces needs escapes.
		input := strings.ReplaceAll(fmt.Sprintf("%q", c.Input), "  ", ` \x20`)
		v.Retry = fmt.Sprintf("%s#%d %s", v.Client, c.Request.Seq, input)
	}
	return v
}

// isLost reports whether no node works on a read, or on a command whose client has made no later
// call.
func (r *run) isLost(c *scenario.Call, later []*scenario.Call) bool {
	if c.IsRead() {
		n := r.world.Members[c.Node-1].Node
		return n == nil || n.Replica == nil || n.Replica.Reading == 0 || r.lastRead(c.Node) != c
	}
	isOfClient := func(other *scenario.Call) bool { return other.Request.Client == c.Request.Client }
	worksOnIt := func(m *scenario.Member) bool {
		return m.Node != nil && slices.ContainsFunc(m.Alarms, func(t paxos.Timer) bool {
			action, timer := trace.TimerAction(m.Node, t)
			return action == "RequesterSendInvoke" && timer.Request == c.Request
		})
	}
	return !slices.ContainsFunc(later, isOfClient) && !slices.ContainsFunc(r.world.Members, worksOnIt)
}

// nextRequest returns the first request of a new client, so that it supersedes no other.
func nextRequest(calls []*scenario.Call) trace.Request {
	next := trace.Request{Client: 1, Seq: 1}
	for _, c := range calls {
		next.Client = max(next.Client, c.Request.Client+1)
	}
	return next
}
