package explore

import (
	"fmt"
	"slices"
	"time"

	"multipaxos/checker/space"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file turns a path that the search has found into a trace, by executing it on new nodes.

// An identity distinguishes messages by sender, receiver and content.
type identity struct {
	from, to int
	key      string
}

// A replay executes a path again on fresh nodes, and records its trace.
type replay struct {
	protocol *protocol
	recorder *trace.Recorder
	members  []*member
	sent     map[identity]uint64 // the ID of each message that can be delivered
	left     map[identity]int    // the number of deliveries still to come
	flights  trace.Ledger[struct{}]
	now      time.Duration
}

// record writes the trace of a path. It stops before a step that panics or does not return.
func (p *protocol) record(r *trace.Recorder, steps []space.Taken) {
	x := p.newReplay(r, steps)
	for _, l := range steps {
		x.now += time.Millisecond
		if l.Hangs() || !x.step(l) {
			break
		}
	}
	r.End(x.now, x.flights.InFlight())
}

// newReplay starts the members that will take the steps.
func (p *protocol) newReplay(r *trace.Recorder, steps []space.Taken) *replay {
	x := &replay{protocol: p, recorder: r, sent: map[identity]uint64{}, left: map[identity]int{}}
	for _, l := range steps {
		if m := l.Message; m != nil {
			x.left[identity{m.From, m.To, m.Key}]++
		}
	}
	for n := range p.Nodes() {
		x.members = append(x.members, nil)
		first := p.Start(n).Local.(*member)
		x.start(n, first.disk, first.shelved)
	}
	return x
}

func (x *replay) start(n int, disk paxos.Durable, shelved []paxos.Durable) {
	var out paxos.Out
	x.members[n] = &member{disk: disk.Clone(), shelved: shelved}
	bootstraps := x.protocol.bootstraps(n, &disk)
	x.members[n].node = paxos.NewNode(&x.protocol.config, paxos.Address(n+1), disk, bootstraps, &out)
	if n == 0 && x.now == 0 {
		for _, m := range x.protocol.initialMessages() {
			out.Send(paxos.Address(m.To+1), m.Body.(paxos.Message))
		}
	}
	x.finish(x.members[n], trace.Cause{Action: trace.Start, Durable: &disk}, &out)
}

// step executes one step. It returns false if the step panicked.
func (x *replay) step(l space.Taken) (ok bool) {
	defer func() { ok = recover() == nil }()
	member := x.members[l.Node]
	var out paxos.Out
	switch {
	case l.Crash:
		x.recorder.Crash(x.now, member.node.Self, "")
		restarts := x.protocol.restarts(member)
		disk := restarts[slices.IndexFunc(restarts, func(r restart) bool { return r.action == l.Action })].disk
		if disk.Disk != member.disk.Disk {
			x.recorder.Wipe(x.now, member.node.Self)
		}
		x.start(l.Node, disk, x.protocol.shelve(member, disk.Disk))
	case l.Message != nil:
		x.receive(member, l.Message, &out)
	default:
		x.takeChoice(member, l.Action, &out)
	}
	return true
}

// receive delivers a message. If it will arrive again, it is duplicated first.
func (x *replay) receive(l *member, msg *space.Message, out *paxos.Out) {
	key := identity{msg.From, msg.To, msg.Key}
	id := x.sent[key]
	if x.left[key]--; x.left[key] > 0 {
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

// takeChoice takes a step without a message.
func (x *replay) takeChoice(l *member, action string, out *paxos.Out) {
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
	if n, _ := fmt.Sscanf(action, begunRead, &number); n == 1 {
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

func (x *replay) fireTimer(l *member, timer paxos.Timer, times int, out *paxos.Out) {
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
func (x *replay) finish(l *member, c trace.Cause, out *paxos.Out) {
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
		key := identity{msg.From, msg.To, msg.Key}
		id := x.flights.Last() + 1
		_ = x.flights.Send(id, struct{}{}, true)
		if x.sent[key] == 0 {
			x.sent[key] = id
		}
	}
	out.Reset()
}
