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
	sent      map[messageKey]uint64  // the ID of each message that can be delivered
	remaining map[messageKey]int     // the number of deliveries still to come
	flights   trace.Ledger[struct{}] // the messages in flight, by their IDs in the trace
	now       time.Duration
}

// record writes the trace of a path. It stops before a step that panics or does not return.
func (p *protocol) record(r *trace.Recorder, steps []space.Taken) {
	player := p.newReplay(r, steps)
	for _, taken := range steps {
		player.now += time.Millisecond
		if taken.Hangs() || !player.step(taken) {
			break
		}
	}
	r.End(player.now, player.flights.InFlight())
}

// newReplay starts the nodes that will take the steps.
func (p *protocol) newReplay(r *trace.Recorder, steps []space.Taken) *replay {
	player := &replay{protocol: p, recorder: r, sent: map[messageKey]uint64{}, remaining: map[messageKey]int{}}
	for _, taken := range steps {
		if m := taken.Message; m != nil {
			player.remaining[messageKey{m.From, m.To, m.Key}]++
		}
	}
	for n := range p.Nodes() {
		player.nodes = append(player.nodes, nil)
		first := p.Start(n).Local.(*localState)
		player.start(n, first.disk, first.shelved)
	}
	return player
}

// start starts node n on a disk. shelved has its other disks, which are out of use. At the
// beginning of the path, the first node also sends the model's initial messages.
func (player *replay) start(n int, disk paxos.Durable, shelved []paxos.Durable) {
	var out paxos.Out
	player.nodes[n] = &localState{disk: disk.Clone(), shelved: shelved}
	bootstraps := player.protocol.bootstraps(n, &disk)
	player.nodes[n].node = paxos.NewNode(&player.protocol.config, paxos.Address(n+1), disk, bootstraps, &out)
	if n == 0 && player.now == 0 {
		for _, m := range player.protocol.initialMessages() {
			out.Send(paxos.Address(m.To+1), m.Body.(paxos.Message))
		}
	}
	player.finish(player.nodes[n], trace.Cause{Action: trace.Start, Durable: &disk}, &out)
}

// step executes one step. It returns false if the step panicked.
func (player *replay) step(taken space.Taken) (ok bool) {
	defer func() { ok = recover() == nil }()
	local := player.nodes[taken.Node]
	var out paxos.Out
	switch {
	case taken.Crash:
		player.recorder.Crash(player.now, local.node.Self, "")
		restarts := player.protocol.restarts(local)
		disk := restarts[slices.IndexFunc(restarts, func(r restart) bool { return r.action == taken.Action })].disk
		if disk.Disk != local.disk.Disk {
			player.recorder.Wipe(player.now, local.node.Self)
		}
		player.start(taken.Node, disk, player.protocol.shelve(local, disk.Disk))
	case taken.Message != nil:
		player.receive(local, taken.Message, &out)
	default:
		player.takeChoice(local, taken.Action, &out)
	}
	return true
}

// receive delivers a message. If it will arrive again, it is duplicated first.
func (player *replay) receive(local *localState, msg *space.Message, out *paxos.Out) {
	key := messageKey{msg.From, msg.To, msg.Key}
	id := player.sent[key]
	if player.remaining[key]--; player.remaining[key] > 0 {
		player.recorder.Duplicate(player.now, id)
		_, _ = player.flights.Duplicate(id)
	} else {
		delete(player.sent, key)
	}
	e := paxos.Envelope{Config: player.protocol.config.ID, From: paxos.Address(msg.From + 1), To: local.node.Self,
		Message: msg.Body.(paxos.Message)}
	if err := local.node.Receive(e, out); err != nil {
		panic(err)
	}
	player.finish(local, trace.Cause{Action: msg.Action, ID: id, Message: &e}, out)
}

// takeChoice takes a step that receives no message. The action is a text of protocol.Choices, and
// includes the step's parameters.
func (player *replay) takeChoice(local *localState, action string, out *paxos.Out) {
	for _, c := range player.protocol.model.Commands {
		if action == "Invoke "+c.String() {
			local.node.Invoke(c.Client, c.Seq, c.String(), out)
			command := trace.Command{Client: c.Client, Seq: c.Seq, Input: c.String()}
			player.finish(local, trace.Cause{Action: "RequesterSendInvoke", Command: &command}, out)
			return
		}
		if action == "Cancel "+c.String() {
			local.node.Cancel(c.Client, c.Seq)
			player.finish(local, trace.Cause{Action: trace.Cancel,
				Command: &trace.Command{Client: c.Client, Seq: c.Seq}}, out)
			return
		}
	}
	var number uint64
	if n, _ := fmt.Sscanf(action, readAction, &number); n == 1 {
		local.node.Read(number, out)
		player.finish(local, trace.Cause{Action: trace.BeginRead, Read: number}, out)
		return
	}
	// The node asks for a missing decision, but not for the right to vote. DeferVote is set only
	// for this step, because it is the step's parameter and no part of the state.
	if action == deferredVote {
		local.node.DeferVote = true
		player.fireTimer(local, paxos.Timer{Role: local.node.Replica.ID(), Kind: paxos.CatchupTimeout}, 1, out)
		local.node.DeferVote = false
		return
	}
	// The action may be a checkpoint of a given slot. It may also name a window, the number of
	// executed slots whose decisions stay.
	slot, window := paxos.Slot(0), player.protocol.window()
	if n, _ := fmt.Sscanf(action, otherWindow, &slot, &window); n > 0 { // also matches lateCheckpoint
		timer := trace.Timer{Role: local.node.Replica.ID(), Kind: paxos.CheckpointTimeout, Slot: slot}
		local.node.Compact(slot, window, local.node.StateBelow(slot), out)
		player.finish(local, trace.Cause{Action: "ReplicaWriteCheckpoint", Timer: &timer}, out)
		return
	}
	if r := local.node.Replica; action == "FireReplicaCampaign" {
		player.fireTimer(local, paxos.Timer{Role: r.ID(), Kind: paxos.ElectionTimeout}, 1, out)
		return
	}
	for _, r := range slices.Clone(local.node.Roles()) {
		for _, a := range player.protocol.roleTimers(local, r) {
			if a.action == action {
				player.fireTimer(local, paxos.Timer{Role: r.ID(), Kind: a.kind}, a.times, out)
				return
			}
		}
	}
	panic("explore: cannot replay unknown action " + action)
}

// fireTimer fires a timer up to the given number of times, until the Replica follows another node
// or proposes for another slot. It records each firing as a step.
func (player *replay) fireTimer(local *localState, timer paxos.Timer, times int, out *paxos.Out) {
	leader, next := local.leaderAndNextSlot()
	for range times {
		action, whose := trace.TimerAction(local.node, timer)
		local.node.Fire(timer, out)
		player.finish(local, trace.Cause{Action: action, Timer: &whose}, out)
		if now, slot := local.leaderAndNextSlot(); now != leader || slot != next {
			return
		}
	}
}

// finish applies the step's writes, records the step, and resets out.
func (player *replay) finish(local *localState, c trace.Cause, out *paxos.Out) {
	for _, w := range out.Writes {
		local.disk.Apply(w)
	}
	player.protocol.applyTimers(local, out)
	out.Messages = player.protocol.modelMessages(out.Messages)
	player.recorder.Step(player.now, local.node, c, out, player.flights.Last()+1, len(out.Messages))
	if c.Message != nil {
		_, _ = player.flights.Take(c.ID)
	}
	for _, e := range out.Messages {
		msg := player.protocol.message(e)
		key := messageKey{msg.From, msg.To, msg.Key}
		id := player.flights.Last() + 1
		_ = player.flights.Send(id, struct{}{}, true) // true: the message has left its node
		if player.sent[key] == 0 {
			player.sent[key] = id
		}
	}
	out.Reset()
}
