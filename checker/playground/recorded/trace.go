package recorded

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// maxLingering is the number of messages that may stay in flight although they never arrive. The
// reader can deliver the latest ones instead, but all of them would hide the nodes.
const maxLingering = 4

// FromTrace returns the moves of a simulated run, and the event that each belongs to. The history
// supplies what a trace lacks: the first state and the queries of reads. An error says why the
// playground cannot play the run.
//
// A message that never arrives is dropped by a move that has the number of the next event. Clients
// that share a read appear as one.
func FromTrace(r *trace.Reader, history *linear.History) (moves []string, events []uint64, err error) {
	h := r.Header()
	if !hasMachine(h.Machine) {
		return nil, nil, fmt.Errorf("the playground does not have its state machine, %s", h.Machine)
	}
	moves, events, err = convert(r, history, func(events int) error { return checkLimits(len(h.Nodes), events) })
	if err != nil {
		return nil, nil, err
	}
	return moves, events, checkLimits(len(h.Nodes), len(moves))
}

// maxScenario limits the events of a run that becomes a scenario, which has a block for each.
const maxScenario = 20_000

// ScenarioMoves is like FromTrace, but for check play, which takes larger runs than the playground.
func ScenarioMoves(r *trace.Reader, history *linear.History) ([]string, error) {
	if machine := r.Header().Machine; !hasMachine(machine) {
		return nil, fmt.Errorf("a scenario cannot have its state machine, %s", machine)
	}
	moves, _, err := convert(r, history, func(events int) error {
		if events >= maxScenario {
			return fmt.Errorf("it has more than %d events", maxScenario)
		}
		return nil
	})
	return moves, err
}

func hasMachine(name string) bool { return name == "bank" || name == "kv" }

// convert returns the moves and their events. It stops reading as soon as checkLength fails.
func convert(r *trace.Reader, history *linear.History,
	checkLength func(events int) error) (moves []string, events []uint64, err error) {
	h := r.Header()
	c := converter{history: history, lastUse: map[uint64]uint64{}, nodes: map[paxos.Address]*node{}}
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err := cmp.Or(err, checkLength(len(c.events))); err != nil {
			return nil, nil, err
		}
		c.events = append(c.events, e)
		if c.lastUse[e.ID] = e.Seq; e.Message != nil {
			c.lastUse[e.Message.ID] = e.Seq
		}
	}

	c.add("cluster %d founders=%d checkpoint=%d window=%d alpha=%d sessions=%d catchup=%d", len(h.Nodes),
		len(h.Founding()), cmp.Or(h.CheckpointEvery, paxos.DefaultWindow), h.Window, h.Alpha, h.Sessions,
		h.CatchupWindow)
	if h.Before(traceOfTodaysRules) { // check play then explains a move that does not fit
		c.moves[0] += fmt.Sprint(" release=", releaseOfTrace(h.Version))
	}
	c.add("machine %s %s", h.Machine, quote(history.Initial))
	events = make([]uint64, len(c.moves))
	for i := range c.events {
		if err := c.convert(&c.events[i]); err != nil {
			return nil, nil, fmt.Errorf("event %d: %w", i+1, err)
		}
		for len(events) < len(c.moves) {
			events = append(events, c.events[i].Seq)
		}
	}
	return c.moves, events, nil
}

// traceOfTodaysRules is the first version of a trace whose steps follow today's rules.
const traceOfTodaysRules = 15

// releaseOfTrace returns a release that wrote traces of an earlier version. The two numbers have
// risen together since version 9.
func releaseOfTrace(version int) int { return max(version, 9) - 2 }

type converter struct {
	moves
	history *linear.History
	events  []trace.Event
	lastUse map[uint64]uint64 // the last event that names each message
	flight  []trace.Message   // in the order that package scenario has
	nodes   map[paxos.Address]*node
}

type node struct {
	disks   []paxos.DiskID // in the order of their first use
	mounted paxos.DiskID
	defers  bool
}

func (c *converter) convert(e *trace.Event) error {
	if e.Action == trace.End {
		return nil
	}
	c.dropLingering(e.Seq)

	switch {
	case e.Message != nil:
		if m := c.take("deliver", e.Message.ID); m.To != e.Node {
			return errors.New("a learner gets a copy of another node's message, which no move can send")
		}
	case e.Action == trace.Lose:
		c.take("drop", e.ID)
	case e.Action == trace.Duplicate:
		i := c.indexOf(e.ID)
		c.add("duplicate %s", c.selectMessage(i))
		c.flight = append(c.flight, c.flight[i])
	case e.Timer != nil:
		c.fire(e)
	case e.Action == trace.Start:
		c.start(e)
	case e.Action == trace.Crash:
		c.add("crash %v", e.Node)
	case e.Action == trace.Cancel:
		c.add("abandon %v c%d#%d", e.Node, e.Command.Client, e.Command.Seq)
	case e.Command != nil:
		c.add("invoke %v c%d#%d %s", e.Node, e.Command.Client, e.Command.Seq, quote(e.Command.Input))
	case e.Action == trace.Remove:
		c.add("remove %v %v", e.Node, e.Member)
	case e.Action == trace.AskAhead:
		return errors.New("the reads of a node overlap, which no move can express")
	case e.Action == trace.BeginRead:
		c.add("read %v %s", e.Node, quote(c.queryOf(e)))
	}

	c.flight = append(c.flight, e.Sent...)
	for _, m := range e.Sent[e.Left:] { // the node crashes before these leave
		c.take("drop", m.ID)
	}
	return nil
}

func (c *converter) dropLingering(now uint64) {
	lingering := slices.DeleteFunc(slices.Clone(c.flight), func(m trace.Message) bool { return c.lastUse[m.ID] >= now })
	for _, m := range lingering[:max(0, len(lingering)-maxLingering)] {
		c.take("drop", m.ID)
	}
}

// indexOf finds a message. The trace's Reader has checked that it is in flight.
func (c *converter) indexOf(id uint64) int {
	return slices.IndexFunc(c.flight, func(m trace.Message) bool { return m.ID == id })
}

func (c *converter) take(verb string, id uint64) trace.Message {
	i := c.indexOf(id)
	m := c.flight[i]
	c.add("%s %s", verb, c.selectMessage(i))
	c.flight = slices.Delete(c.flight, i, i+1)
	return m
}

// selectMessage names a message by its link, type and order. Its other fields may name disks and
// reads, which package scenario numbers differently.
func (c *converter) selectMessage(i int) string {
	describe := func(m trace.Message) string {
		return fmt.Sprintf("%v->%v %s", m.From, m.To, strings.TrimPrefix(trace.ReceiveAction(m.Message), "Receive"))
	}
	words, nth := describe(c.flight[i]), 1
	for _, m := range c.flight[:i] {
		if describe(m) == words {
			nth++
		}
	}
	return fmt.Sprintf("%s nth=%d", words, nth)
}

func (c *converter) start(e *trace.Event) {
	n, disk := c.nodes[e.Node], e.Durable.Disk
	switch {
	case n == nil:
		n = &node{disks: []paxos.DiskID{disk}}
		c.nodes[e.Node] = n
	case !slices.Contains(n.disks, disk):
		n.disks = append(n.disks, disk)
		c.add("wipe %v", e.Node)
	case disk != n.mounted:
		c.add("swap %v disk=%x", e.Node, 16*int(e.Node)+slices.Index(n.disks, disk)+1)
	}
	n.mounted, n.defers = disk, false

	// The simulator's N1 is the seed whenever it starts, until it loses its disk.
	if e.Node == 1 && len(n.disks) == 1 && e.IsFounders() {
		c.add("start N1 seed")
	} else {
		c.add("start %v", e.Node)
	}
}

func (c *converter) fire(e *trace.Event) {
	if n := c.nodes[e.Node]; e.Action == "ReplicaAskMissing" && e.DeferVote != n.defers {
		n.defers = e.DeferVote
		c.add("defer %v %s", e.Node, map[bool]string{true: "on", false: "off"}[n.defers])
	}

	switch t, role := e.Timer, roleOf(e.Action); {
	case t.Kind == paxos.ElectionTimeout: // the simulator also fires one that is not set
		if e.State.Leader != nil {
			c.add("campaign %v now", e.Node)
		}
	case t.Kind == paxos.CheckpointTimeout && t.Slot != 0:
		for _, w := range e.Writes {
			if written, ok := w.(paxos.Checkpointed); ok {
				c.add("compact %v slot=%d window=%d", e.Node, t.Slot, t.Slot-min(t.Slot, written.First))
			}
		}
	case role == "Commander":
		c.add("fire %v Commander slot=%d %v nth=1", e.Node, t.Slot, t.Kind)
	case role == "Requester":
		c.add("fire %v Requester c%d#%d %v nth=1", e.Node, t.Request.Client, t.Request.Seq, t.Kind)
	default:
		c.add("fire %v %s %v nth=1", e.Node, role, t.Kind)
	}
}

// queryOf returns the query of a read. If clients share the read, it is that of the last one,
// because a failing run ends with its wrong response. If none got a response, any query will do.
func (c *converter) queryOf(begin *trace.Event) string {
	query := map[string]string{"bank": "get-balance alice", "kv": "get x"}[c.history.Machine]
	isRead := func(a paxos.Answer) bool { return a.ClientID == 0 }
	end := slices.IndexFunc(c.events, func(e trace.Event) bool {
		return e.Seq >= begin.Seq && e.Node == begin.Node && slices.ContainsFunc(e.Answers, isRead)
	})
	if end < 0 {
		return query
	}

	inputs := map[uint64]string{} // the last call of each client
	for _, e := range c.history.Events {
		if e.Kind == linear.Call {
			inputs[e.Client] = e.Input
		}
		if e.Kind == linear.Return && e.Before != 0 && e.Node == begin.Node.String() && e.Time == c.events[end].Time {
			query = inputs[e.Client]
		}
	}
	return query
}
