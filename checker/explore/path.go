package explore

import (
	"fmt"
	"slices"
	"time"

	"multipaxos/checker/space"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file turns a path that the search has found, such as a counterexample, into a trace that the
// other tools can read. The search keeps only the names of the steps, so the path is executed again
// on new nodes.
//
// In the search, a sent message can be delivered any number of times. A trace delivers each copy
// once, so the replay records a duplication before each delivery but the last.

// A messageKey distinguishes messages by sender, receiver and content.
type messageKey struct {
	from, to int
	key      string
}

// A replay executes a path again on fresh nodes, and records its trace.
type replay struct {
	protocol  *protocol
	recorder  *trace.Recorder
	nodes     []*localState
	sent      map[messageKey]uint64 // the ID of each message that can be delivered
	remaining map[messageKey]int    // the number of deliveries still to come
	flights   trace.Ledger[struct{}]
	now       time.Duration
}

// record writes the trace of a path. It stops before a step that panics or does not return.
func (p *protocol) record(r *trace.Recorder, steps []space.Taken) {
	x := p.newReplay(r, steps)
	for _, taken := range steps {
		x.now += time.Millisecond
		if taken.Hangs() || !x.step(taken) {
			break
		}
	}
	r.End(x.now, x.flights.InFlight())
}

// newReplay starts the nodes that will take the steps.
func (p *protocol) newReplay(r *trace.Recorder, steps []space.Taken) *replay {
	x := &replay{protocol: p, recorder: r, sent: map[messageKey]uint64{}, remaining: map[messageKey]int{}}
	for _, taken := range steps {
		if m := taken.Message; m != nil {
			x.remaining[messageKey{m.From, m.To, m.Key}]++
		}
	}
	for n := range p.Nodes() {
		x.nodes = append(x.nodes, nil)
		first := p.Start(n).Local.(*localState)
		x.start(n, first.disk, first.shelved)
	}
	return x
}

func (x *replay) start(n int, disk paxos.Durable, shelved []paxos.Durable) {
	var out paxos.Out
	x.nodes[n] = &localState{disk: disk.Clone(), shelved: shelved}
	bootstraps := x.protocol.bootstraps(n, &disk)
	x.nodes[n].node = paxos.NewNode(&x.protocol.config, paxos.Address(n+1), disk, bootstraps, &out)
	if n == 0 && x.now == 0 {
		for _, m := range x.protocol.initialMessages() {
			out.Send(paxos.Address(m.To+1), m.Body.(paxos.Message))
		}
	}
	x.finish(x.nodes[n], trace.Cause{Action: trace.Start, Durable: &disk}, &out)
}

// step executes one step. It returns false if the step panicked.
func (x *replay) step(taken space.Taken) (ok bool) {
	defer func() { ok = recover() == nil }()
	local := x.nodes[taken.Node]
	var out paxos.Out
	switch {
	case taken.Crash:
		x.recorder.Crash(x.now, local.node.Self, "")
		restarts := x.protocol.restarts(local)
		disk := restarts[slices.IndexFunc(restarts, func(r restart) bool { return r.action == taken.Action })].disk
		if disk.Disk != local.disk.Disk {
			x.recorder.Wipe(x.now, local.node.Self)
		}
		x.start(taken.Node, disk, x.protocol.shelve(local, disk.Disk))
	case taken.Message != nil:
		x.receive(local, taken.Message, &out)
	default:
		x.takeChoice(local, taken.Action, &out)
	}
	return true
}

// receive delivers a message. If it will arrive again, it is duplicated first.
func (x *replay) receive(l *localState, msg *space.Message, out *paxos.Out) {
	key := messageKey{msg.From, msg.To, msg.Key}
	id := x.sent[key]
	if x.remaining[key]--; x.remaining[key] > 0 {
		x.recorder.Duplicate(x.now, id)
		_, _ = x.flights.Duplicate(id)
	} else {
		delete(x.sent, key)
	}
	e := paxos.Envelope{Config: x.protocol.config.ID, From: paxos.Address(msg.From + 1), To: l.node.Self,
		Message: msg.Body.(paxos.Message)}
	if err := l.node.Receive(e, out); err != nil {
		panic(err)
	}
	x.finish(l, trace.Cause{Action: msg.Action, ID: id, Message: &e}, out)
}

// takeChoice takes a step that receives no message. The action is a text of protocol.Choices, and
// includes the step's parameters.
func (x *replay) takeChoice(l *localState, action string, out *paxos.Out) {
	for _, c := range x.protocol.model.Commands {
		if action == "Invoke "+c.String() {
			l.node.Invoke(c.Client, c.Seq, c.String(), out)
			command := trace.Command{Client: c.Client, Seq: c.Seq, Input: c.String()}
			x.finish(l, trace.Cause{Action: "RequesterSendInvoke", Command: &command}, out)
			return
		}
		if action == "Cancel "+c.String() {
			l.node.Cancel(c.Client, c.Seq)
			x.finish(l, trace.Cause{Action: trace.Cancel, Command: &trace.Command{Client: c.Client, Seq: c.Seq}}, out)
			return
		}
	}
	var number uint64
	if n, _ := fmt.Sscanf(action, readAction, &number); n == 1 {
		l.node.Read(number, out)
		x.finish(l, trace.Cause{Action: trace.BeginRead, Read: number}, out)
		return
	}
	if action == deferredVote {
		l.node.DeferVote = true
		x.fireTimer(l, paxos.Timer{Role: l.node.Replica.ID(), Kind: paxos.CatchupTimeout}, 1, out)
		l.node.DeferVote = false
		return
	}
	slot, window := paxos.Slot(0), x.protocol.window()
	if n, _ := fmt.Sscanf(action, otherWindow, &slot, &window); n > 0 { // also matches lateCheckpoint
		timer := trace.Timer{Role: l.node.Replica.ID(), Kind: paxos.CheckpointTimeout, Slot: slot}
		l.node.Compact(slot, window, l.node.StateBelow(slot), out)
		x.finish(l, trace.Cause{Action: "ReplicaWriteCheckpoint", Timer: &timer}, out)
		return
	}
	if r := l.node.Replica; action == "FireReplicaCampaign" {
		x.fireTimer(l, paxos.Timer{Role: r.ID(), Kind: paxos.ElectionTimeout}, 1, out)
		return
	}
	for _, r := range slices.Clone(l.node.Roles()) {
		for _, a := range x.protocol.roleTimers(l, r) {
			if a.action == action {
				x.fireTimer(l, paxos.Timer{Role: r.ID(), Kind: a.kind}, a.times, out)
				return
			}
		}
	}
	panic("explore: cannot replay unknown action " + action)
}

// fireTimer does what protocol.fire does, and records each firing as a step.
func (x *replay) fireTimer(l *localState, timer paxos.Timer, times int, out *paxos.Out) {
	leader, next := l.leaderAndNextSlot()
	for range times {
		action, whose := trace.TimerAction(l.node, timer)
		l.node.Fire(timer, out)
		x.finish(l, trace.Cause{Action: action, Timer: &whose}, out)
		if now, slot := l.leaderAndNextSlot(); now != leader || slot != next {
			return
		}
	}
}

// finish applies the step's writes, records the step, and resets out.
func (x *replay) finish(l *localState, c trace.Cause, out *paxos.Out) {
	for _, w := range out.Writes {
		l.disk.Apply(w)
	}
	x.protocol.applyTimers(l, out)
	out.Messages = x.protocol.modelMessages(out.Messages)
	x.recorder.Step(x.now, l.node, c, out, x.flights.Last()+1, len(out.Messages))
	if c.Message != nil {
		_, _ = x.flights.Take(c.ID)
	}
	for _, e := range out.Messages {
		msg := x.protocol.message(e)
		key := messageKey{msg.From, msg.To, msg.Key}
		id := x.flights.Last() + 1
		_ = x.flights.Send(id, struct{}{}, true)
		if x.sent[key] == 0 {
			x.sent[key] = id
		}
	}
	out.Reset()
}
