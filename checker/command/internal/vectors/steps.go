package vectors

import (
	"cmp"
	"slices"
	"strings"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file lists the steps that the specification allows a node. A choice is stated even where it
// has no effect, or else its presence would tell a port what it has to work out.

// A step applies an operator to a node. testdata/Vectors.tla defines the operators.
type step struct {
	name          string
	config        *model.Config
	operator      string
	input, choice record
	pre           *model.Node
	post          model.Node // with the step's messages and answers
}

type record map[string]any

// message returns the message that s receives, or the zero value.
func (s *step) message() model.Message {
	m, _ := s.input["m"].(model.Message)
	return m
}

// cause returns the type of that message, or else the operator.
func (s *step) cause() string { return cmp.Or(s.message().Type.String(), s.operator) }

// spec is the Go specification, with the constants of a run.
type spec struct{ *model.Config }

func newSpec(h trace.Header) spec {
	c := &model.Config{Follow: true, Heartbeats: true, AnyPeer: true, EitherRestart: true,
		CheckpointEvery: int(h.CheckpointEvery), Window: int(h.Window),
		Alpha: cmp.Or(int(h.Alpha), model.Alpha), MaxSessions: cmp.Or(h.Sessions, model.MaxSessions)}
	c.Nodes = slices.Collect(model.Nodes(paxos.AddressesOf(h.Nodes...)).All)
	c.FirstMembers = slices.Collect(model.Nodes(paxos.AddressesOf(h.Founding()...)).All)
	c.Learners = c.Nodes
	return spec{c}
}

func (c spec) step(x *model.Node, operator string, input, choice record, y model.Node) *step {
	return &step{config: c.Config, operator: operator, input: input, choice: choice, pre: x, post: y}
}

func (c spec) apply(x *model.Node, operator string, input, choice record, do func(*model.Node)) *step {
	s := c.step(x, operator, input, choice, *x)
	do(&s.post)
	return s
}

func (c spec) receives(x *model.Node, m model.Message) []*step {
	s := c.apply(x, "NodeReceive", record{"m": m}, nil, func(y *model.Node) { c.NodeReceive(y, &m) })
	switch m.Type {
	case model.Active:
		routes := c.RouteChoices(x, s.post)
		s.choice = record{"keepRoute": false}
		return []*step{s, c.step(x, s.operator, s.input, record{"keepRoute": true}, routes[len(routes)-1])}

	case model.Propose, model.Prepare, model.Accept, model.Join:
		s.choice = record{"batch": model.CatchupBatch}
		short := *c.Config
		short.Batch = 2
		receive := func(y *model.Node) { short.NodeReceive(y, &m) }
		return []*step{s, c.apply(x, s.operator, s.input, record{"batch": short.Batch}, receive)}
	}
	return []*step{s}
}

// calls returns the step for a call that the node's driver makes, or nil if there is none.
func (c spec) calls(x *model.Node, operator string, input record) []*step {
	y := *x
	switch operator {
	case "ReplicaRemove":
		c.ReplicaRemove(&y, input["node"].(int))
	case "ReplicaRead":
		c.ReplicaRead(&y, input["number"].(int))
	case "ReplicaAskAhead":
		c.ReplicaAskAhead(&y, input["number"].(int))
	case "NodeInvoke":
		c.NodeInvoke(&y, input["c"].(model.Command))
	case "Cancel":
		i := slices.Index(x.Requester, input["c"].(model.Command))
		if i < 0 {
			return nil
		}
		y.Requester = slices.Concat(x.Requester[:i], x.Requester[i+1:])
	default:
		return nil
	}
	return []*step{c.step(x, operator, input, nil, y)}
}

// starts returns the ways to start x. A choice without effect is stated as anyResign or anyPeer.
func (c spec) starts(x *model.Node, founds, anyResign bool, anyPeer int) (steps []*step) {
	add := func(resign bool, peer int, y model.Node) {
		choice := record{"resign": resign, "peer": peer}
		steps = append(steps, c.step(x, "StartedNode", record{"founds": founds}, choice, y))
	}
	switch y := c.StartedNode(x.Self, x.Disk, x.Acceptor, founds); {
	case x.Disk.Slot != 0:
		add(true, anyPeer, y)
		c.Starts(x, x.Disk, x.Acceptor, func(m model.Move) { y = m.After }) // the last does not resign
		add(false, anyPeer, y)
	case founds:
		add(anyResign, anyPeer, y)
	default:
		for _, y := range c.JoinChoices(y) {
			add(anyResign, y.Bootstrap.Peer, y)
		}
	}
	return steps
}

// timers returns the steps of one timer's action, or of all if only is empty.
func (c spec) timers(x *model.Node, only string) (steps []*step) {
	for _, a := range model.Actions {
		operator, isTimer := strings.CutPrefix(a.Name, "Fire")
		if !isTimer || only != "" && only != operator {
			continue
		}
		enabled := false
		a.Moves(c.Config, &model.Cell{Node: x}, func(m model.Move) {
			s := c.step(x, operator, nil, nil, m.After)
			switch operator {
			case "RequesterSendInvoke":
				s.input = record{"c": m.Command}
			case "CommanderSendAccept":
				s.input = record{"slot": m.Slot}
			case "ReplicaFollowNext":
				s.choice = record{"peer": m.After.Replica.Leader}
			case "BootstrapSendJoin":
				s.choice = record{"peer": m.After.Bootstrap.Peer}
			case "ReplicaAskMissing":
				s.choice = record{"deferVote": m.DeferVote}
			case "ReplicaWriteCheckpoint":
				s.choice = record{"slot": m.Slot, "window": m.Window}
			}
			steps, enabled = append(steps, s), true
		})
		if operator == "ReplicaFillGap" && !enabled && x.Replica.Running {
			steps = append(steps, c.step(x, operator, nil, nil, *x)) // this tests ReplicaMayHaveGap
		}
	}
	return steps
}
