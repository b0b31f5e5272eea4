package counterexample

// This file turns the steps of a behavior into the moves of a scenario, which the playground plays.
//
// The specification allows more than a cluster does: any candidate may lead without being followed,
// a model may begin with messages in flight, and a message can be received any number of times. The
// moves make up for that with campaigns, calls and duplicates.

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/internal/projection"
	"multipaxos/checker/internal/stategraph"
	"multipaxos/checker/model"
	"multipaxos/checker/tlc/replay"
	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/impl/paxos"
)

// moves returns the moves that play a behavior. An error says why the playground cannot.
func moves(m *replay.Model, b *replay.Behaviour) ([]string, error) {
	if m.Founder != 0 && m.Voters != nil {
		return nil, errors.New("its model begins after a bootstrap, which the playground would repeat")
	}
	c := converter{behavior: b, events: b.Events(m), founder: m.Founder, calls: map[uint64]int{}}
	c.config.Clients = m.Clients
	for _, n := range m.Nodes {
		c.config.Nodes = append(c.config.Nodes, int(n))
	}

	c.add("cluster %d founders=%d checkpoint=%d window=%d alpha=%d sessions=%d",
		len(m.Nodes), len(m.FirstMembers), m.CheckpointEvery, m.Window, m.Alpha, m.MaxSessions)
	if m.Founder == 0 {
		c.add("bootstrap clean")
	}
	for _, n := range m.Nodes {
		isFirstMember := len(m.FirstMembers) == 0 || slices.Contains(m.FirstMembers, n)
		if m.Founder != 0 || !isFirstMember {
			c.start(n)
		} else if slices.Contains(m.Joining, n) {
			return nil, fmt.Errorf("its model begins in the middle of a bootstrap, which N%d has yet to join", n)
		}
	}

	for i, e := range c.events {
		if err := c.convert(i, e); err != nil {
			return nil, fmt.Errorf("step %d, %s: %w", i+1, e.Action, err)
		}
	}
	return c.moves, nil
}

// A converter collects the moves for the steps of one behavior, in order.
type converter struct {
	behavior *replay.Behaviour
	events   []replay.Event
	config   model.Config
	founder  uint64         // the node that starts as the Seed, or 0
	calls    map[uint64]int // the number of calls at each node since it started
	moves    []string
}

func (c *converter) add(format string, args ...any) {
	c.moves = append(c.moves, fmt.Sprintf(format, args...))
}

// nodeMoves has the move for each action whose only parameter is its node.
var nodeMoves = map[string]string{
	"Read":                       `read N%d "get x"`,
	"FireReplicaCampaign":        "campaign N%d now",
	"FireReplicaSendAsk":         "fire N%d Replica Retransmit",
	"FireReplicaAskMissing":      "fire N%d Replica CatchupTimeout",
	"FireReplicaWriteCheckpoint": "fire N%d Replica CheckpointTimeout",
	"FireScoutSendPrepare":       "fire N%d Scout Retransmit",
	"FireLeaderSendActive":       "fire N%d Leader Heartbeat",
	"FireBootstrapSendJoin":      "fire N%d Bootstrap",
}

// restarts has the move that stops a node, for each action that restarts one.
var restarts = map[string]string{"CrashRestart": "crash", "WipeRestart": "wipe", "ReturnRestart": "swap"}

// convert adds the moves for e, which is step i.
func (c *converter) convert(i int, e replay.Event) error {
	switch {
	case e.Message != "":
		return c.convertMessage(i, e)
	case e.Node == 0:
		return errors.New("TLC has not named its node, and the code does not take such a step")
	case nodeMoves[e.Action] != "" && e.Slot == 0:
		c.add(nodeMoves[e.Action], e.Node)
	case restarts[e.Action] != "":
		if e.Action == "WipeRestart" && e.Node == c.founder {
			c.founder = 0
		}
		c.add("%s N%d", restarts[e.Action], e.Node)
		c.start(e.Node)
	case e.Action == "Invoke" && e.Client != 0:
		c.invoke(e.Node, e.Client, e.Seq)
	case e.Action == "Cancel" && e.Client != 0:
		c.add("abandon N%d c%d#%d", e.Node, e.Client, e.Seq)
	case e.Action == "FireRequesterSendInvoke" && e.Client != 0:
		c.add("fire N%d Requester c%d#%d", e.Node, e.Client, e.Seq)
	case e.Action == "FireCommanderSendAccept" && e.Slot != 0:
		c.add("fire N%d Commander slot=%d", e.Node, e.Slot)
	case e.Action == "Remove" && e.Member != 0:
		c.add("remove N%d N%d", e.Node, e.Member)
	default:
		return errors.New("the playground has no such move, or TLC has not named its parameters")
	}
	return nil
}

func (c *converter) start(node uint64) {
	c.calls[node] = 0
	if node == c.founder {
		c.add("start N%d seed", node)
	} else {
		c.add("start N%d", node)
	}
}

func (c *converter) invoke(node, client, seq uint64) {
	c.calls[node]++
	c.add("invoke N%d c%d#%d %q", node, client, seq, inputOf(client, seq))
}

// inputOf gives a command of the specification an input, by whose amount the reader can tell it.
func inputOf(client, seq uint64) string {
	return fmt.Sprintf("add x %d%s", seq, strings.Repeat("0", int((client-1)%9)))
}

// convertMessage adds the moves for a step that receives or loses a message. An initial message is
// in flight when the model begins. No node has sent it, so it must be injected. Join is the
// exception, because a node sends that as it starts.
func (c *converter) convertMessage(i int, e replay.Event) error {
	m, err := c.parse(e.Message)
	if err != nil {
		return err
	}
	words := selectMessage(&m)
	isInitial := m.Type != model.Join && slices.Contains(c.behavior.First.Msgs, e.Message)
	if e.Action == "Lose" {
		if !isInitial {
			c.add("drop %s", words)
		}
		return nil
	}

	if m.Type == model.Propose && c.sendsPrepare(i) {
		c.add("campaign N%d now", e.Node)
	}
	client, seq := uint64(m.Proposal.ClientID), uint64(m.Proposal.Seq)
	isOwnCall := m.Type == model.Propose && client != 0 && m.From == m.To && m.Slot == c.calls[e.Node]+1
	switch {
	case isInitial && isOwnCall: // unlike an injected message, a call can be validated
		c.invoke(e.Node, client, seq)
	case isInitial && client != 0:
		c.add("inject %s %q", words, inputOf(client, seq))
		return nil
	case isInitial:
		c.add("inject %s", words)
		return nil
	case slices.ContainsFunc(c.events[i+1:], func(later replay.Event) bool { return later.Message == e.Message }):
		c.add("duplicate %s nth=1", words) // the delivery uses up one copy
	}
	c.add("deliver %s nth=1", words)
	return nil
}

// parse reads a message, which a behavior holds as a TLA+ value.
func (c *converter) parse(text string) (model.Message, error) {
	value, err := tlavalue.Parse(text)
	if err != nil {
		return model.Message{}, err
	}
	return stategraph.ParseMessage(&c.config, value)
}

// sendsPrepare reports whether step i adds a Prepare to the network.
func (c *converter) sendsPrepare(i int) bool {
	before := c.behavior.First.Msgs
	if i > 0 {
		before = c.behavior.Steps[i-1].State.Msgs
	}
	return slices.ContainsFunc(c.behavior.Steps[i].State.Msgs, func(text string) bool {
		m, err := c.parse(text)
		return err == nil && m.Type == model.Prepare && !slices.Contains(before, text)
	})
}

// selectMessage returns the words by which a move selects a message. They leave out inputs and
// disks, which have other values in the playground than in the specification.
func selectMessage(from *model.Message) string {
	link := fmt.Sprintf("N%d->N%d ", from.From, from.To)
	switch m := projection.MessageOf(from).(type) {
	case paxos.Propose:
		return link + fmt.Sprintf("Propose slot=%d %s", m.Slot, selectProposal(m.Proposal))
	case paxos.Accept:
		return link + fmt.Sprintf("Accept slot=%d bal=%v %s", m.Slot, m.BallotNum, selectProposal(m.Proposal))
	case paxos.Decision:
		return link + fmt.Sprintf("Decision slot=%d %s", m.Slot, selectProposal(m.Proposal))
	case paxos.Promise:
		return link + fmt.Sprintf("Promise bal=%v accepted=%s", m.BallotNum, selectVotes(m.AcceptedProposals))
	case paxos.Join:
		return link + "Join"
	case paxos.Welcome:
		return link + fmt.Sprintf("Welcome slot=%d", m.Slot)
	case paxos.Told:
		return link + fmt.Sprintf("Told number=%d slot=%d", m.Number, m.Slot)
	default:
		return link + fmt.Sprint(m)
	}
}

// selectProposal returns the words of a proposal without its input or disk.
func selectProposal(p paxos.Proposal) string {
	switch {
	case p.ClientID != 0:
		return fmt.Sprintf("c%d#%d@%v", p.ClientID, p.Seq, p.Caller)
	case p.Disk != 0:
		return fmt.Sprintf("admit %v", p.Caller)
	}
	return p.String()
}

// selectVotes returns the words of a list of votes. If a vote has an input or a disk, they quote
// only the beginning of the list.
func selectVotes(votes paxos.Slots[paxos.Vote]) string {
	var items []string
	for slot, vote := range votes.All() {
		p := vote.Proposal
		items = append(items, fmt.Sprintf("%d:%v %s", slot, vote.BallotNum, selectProposal(p)))
		if p.ClientID != 0 || p.Disk != 0 {
			return "{" + strings.Join(items, ", ")
		}
	}
	return "{" + strings.Join(items, ", ") + "}"
}
