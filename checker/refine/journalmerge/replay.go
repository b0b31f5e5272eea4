package journalmerge

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/impl/wire"
)

// A journal records the inputs of a node, but only a checksum of their effects. The protocol's
// roles are deterministic, so this file passes the inputs to the roles again, and thereby recovers
// the writes and messages of each step. It also works out which of the last steps before a crash
// were undone, because their writes had not reached the disk.

// A replayer re-executes the recorded steps of one node.
type replayer struct {
	config *paxos.Config
	self   paxos.Address
	node   *paxos.Node    // nil while the node is down
	disk   paxos.Durable  // the result of its writes so far
	sum    journal.Summer // checksums the effects of a step

	initial map[startID]string // the initial snapshot, for each start that was to bootstrap the cluster
}

// clone returns an independent copy.
func (p *replayer) clone() *replayer {
	c := &replayer{config: p.config, self: p.self, disk: p.disk, initial: p.initial}
	if p.node != nil {
		c.node = p.node.Clone()
	}
	return c
}

// step passes a recorded input to the roles, and returns it as the cause of a trace event. The
// action is empty if the record makes no event: it is a client's call or response, changes a
// setting, or cancels nothing. An error describes how the step differs from the recorded one.
func (p *replayer) step(r *journal.Record, out *paxos.Out) (cause trace.Cause, err error) {
	defer func() {
		if found := recover(); found != nil {
			err = fmt.Errorf("the replayed step panicked: %v", found)
		}
	}()
	out.Reset()
	if r.IsCall() || p.applySetting(r) {
		return cause, nil
	}
	cause, err = p.applyInput(r, out)
	if err != nil {
		return cause, err
	}
	hasSum := r.Cancelled == nil
	if found := p.sumOf(r, out); hasSum && found != r.Sum {
		return cause, fmt.Errorf("the recorded effects have checksum %08x, the replayed ones %08x: "+
			"the node runs other code, or is not deterministic", r.Sum, found)
	}
	for _, w := range out.Writes {
		p.disk.Apply(w)
	}
	return cause, nil
}

// sumOf returns the checksum of a step's effects, as the node computed it for the record r. A
// checkpoint that was written in the background has its slot in r.Written, and a checksum of its
// own kind.
func (p *replayer) sumOf(r *journal.Record, out *paxos.Out) uint32 {
	if r.Written == 0 {
		return p.sum.Sum(out)
	}
	text := ""
	for _, w := range out.Writes {
		if c, ok := w.(paxos.Checkpointed); ok {
			text = c.State.Machine
		}
	}
	return p.sum.SumWritten(out, journal.SumText(text))
}

// applySetting applies a record that only changes a setting of the node, and reports whether r is
// such a record.
func (p *replayer) applySetting(r *journal.Record) bool {
	switch {
	case r.Contacts != nil && r.Durable == nil: // With Durable, the contacts belong to a start.
		config := *p.node.Config
		config.Contacts = r.Contacts
		p.node.Config = &config
	case r.DeferVote != nil:
		p.node.DeferVote = *r.DeferVote
	default:
		return false
	}
	return true
}

// applyInput passes an input to the roles. A [journal.Record] does not name its kind: each kind
// sets a field of its own.
func (p *replayer) applyInput(r *journal.Record, out *paxos.Out) (cause trace.Cause, err error) {
	switch {
	case r.Durable != nil: // a start, with the contents of the disk
		return p.startNode(r, out)
	case r.Message != nil:
		m, _, err := wire.ReadMessage(r.Message)
		if err != nil {
			return cause, err
		}
		e := &paxos.Envelope{Config: p.config.ID, From: r.From, To: p.self, Message: m}
		return trace.Cause{Action: trace.ReceiveAction(m), Message: e}, p.node.Receive(*e, out)
	case r.Timer != nil:
		action, timer := trace.TimerAction(p.node, *r.Timer)
		if !p.node.Fire(*r.Timer, out) {
			err = fmt.Errorf("timer %v fired for role %d, which is not running", r.Timer.Kind, r.Timer.Role)
		}
		return trace.Cause{Action: action, Timer: &timer}, err
	case r.Invoked != nil:
		c := trace.Command(*r.Invoked)
		p.node.Invoke(c.Client, c.Seq, c.Input, out)
		return trace.Cause{Action: "RequesterSendInvoke", Command: &c}, nil
	case r.Removed != 0:
		p.node.Remove(r.Removed, out)
		return trace.Cause{Action: trace.Remove, Member: r.Removed}, nil
	case r.Read != 0 && r.Ahead: // a read that begins while another is in progress
		if !p.node.AskAhead(r.Read, out) {
			err = fmt.Errorf("the node cannot ask for read %d", r.Read)
		}
		return trace.Cause{Action: trace.AskAhead, Read: r.Read}, err
	case r.Read != 0:
		if !p.node.Read(r.Read, out) {
			err = fmt.Errorf("the node cannot begin read %d", r.Read)
		}
		return trace.Cause{Action: trace.BeginRead, Read: r.Read}, err
	case r.Written != 0:
		return p.writeCheckpoint(r.Written, r.Window, out)
	case r.Cancelled != nil:
		return p.cancel(trace.Command(*r.Cancelled)), nil
	}
	return cause, errors.New("the record has no input")
}

// startNode starts the node from the disk in the record.
func (p *replayer) startNode(r *journal.Record, out *paxos.Out) (cause trace.Cause, err error) {
	config := *p.config
	config.Contacts = r.Contacts
	if initial, ok := p.initial[startOf(r)]; ok {
		if config.NewMachine, err = startingFrom(initial, p.config.NewMachine); err != nil {
			return cause, fmt.Errorf("cannot restore the initial snapshot: %w", err)
		}
	}
	p.disk = *r.Durable
	p.node = paxos.NewNode(&config, p.self, *r.Durable, r.Founds, out)
	return trace.Cause{Action: trace.Start, Durable: r.Durable}, nil
}

// cancel cancels a command. The cause is empty if no Requester was waiting for that command.
func (p *replayer) cancel(c trace.Command) (cause trace.Cause) {
	for _, q := range trace.Of(p.node).Requesters {
		if q.Client == c.Client && q.Seq == c.Seq {
			c.Input = q.Input // The journal omits the input, but the trace has it.
			cause = trace.Cause{Action: trace.Cancel, Command: &c}
		}
	}
	p.node.Cancel(c.Client, c.Seq)
	return cause
}

// writeCheckpoint writes the checkpoint of a slot. The real node had kept the state of that slot;
// the replay computes it again from the last checkpoint.
func (p *replayer) writeCheckpoint(slot paxos.Slot, window *paxos.Slot, out *paxos.Out) (cause trace.Cause, err error) {
	r := p.node.Replica
	if r == nil || slot > r.Slot {
		return cause, fmt.Errorf("checkpoint is at slot %d, which the node has not reached", slot)
	}
	timer := trace.Timer{Role: r.ID(), Kind: paxos.CheckpointTimeout, Slot: slot}
	if state := p.node.StateBelow(slot); window != nil {
		p.node.Compact(slot, *window, state, out)
	} else {
		p.node.WriteState(slot, state, out)
	}
	return trace.Cause{Action: "ReplicaWriteCheckpoint", Timer: &timer}, nil
}

// splitAtCrash divides the last steps of a run of the process into those that happened and those
// that the crash undid, as the disk with which the node started next shows. It also returns the
// messages of the undone steps. If the steps do not lead to that disk, all count as happened, and
// trace validation reports the difference.
func (p *replayer) splitAtCrash(steps []journal.Record, next *paxos.Durable) (happened, undone []journal.Record,
	unsent []paxos.Envelope) {
	if len(steps) == 0 {
		return nil, nil, nil
	}
	durable, effects := p.countDurable(steps, next)
	if durable < 0 {
		return steps, nil, nil
	}
	copied := p.clone()
	var out paxos.Out
	for i := range durable {
		_, _ = copied.step(&steps[i], &out) // countDurable has taken this step without an error.
		happened = append(happened, steps[i])
	}

	// Ordinarily the crash has undone all other steps, since the first of them writes. But in
	// journals of early releases (those without a RolesVersion), a leader does not wait for its own
	// votes to be synced. So the replay skips those lost votes, and goes on up to the first step
	// that writes something else, or that depends on a lost vote.
	stopped := false
	for i := durable; i < len(steps); i++ {
		r, e := &steps[i], &effects[i]
		if !stopped && !p.isOwnVote(e) {
			_, err := copied.step(r, &out)
			dependsOnLostVote := err != nil || p.receivesOwn(r, unsent)
			stopped = len(e.Writes) > 0 || dependsOnLostVote
			if !stopped {
				happened = append(happened, *r)
				continue
			}
		}
		undone = append(undone, *r)
		unsent = append(unsent, e.Messages...)
	}
	return happened, undone, unsent
}

// countDurable replays steps on a copy of the node. It returns the greatest number of steps after
// which the disk equals next, and the effects of each step. The number is -1 if there is none, or
// if a step fails; the merge reports that failure when it takes the step.
func (p *replayer) countDurable(steps []journal.Record, next *paxos.Durable) (durable int, effects []paxos.Out) {
	before := &p.disk
	if steps[0].Durable != nil {
		before = steps[0].Durable
	}
	durable = -1
	if sameDisk(before, next) {
		durable = 0
	}
	copied, effects := p.clone(), make([]paxos.Out, len(steps))
	for i := range steps {
		if _, err := copied.step(&steps[i], &effects[i]); err != nil {
			return -1, nil
		}
		stillMatches := durable == i && len(effects[i].Writes) == 0
		if stillMatches || sameDisk(&copied.disk, next) {
			durable = i + 1
		}
	}
	return durable, effects
}

// isOwnVote reports whether the effects of a step are a vote for the node's own proposal.
func (p *replayer) isOwnVote(out *paxos.Out) bool {
	if len(out.Writes) != 1 || len(out.Messages) != 1 || out.Messages[0].To != p.self {
		return false
	}
	_, accepted := out.Messages[0].Message.(paxos.Accepted)
	return accepted
}

// receivesOwn reports whether a step receives one of these messages, which the node has sent to
// itself.
func (p *replayer) receivesOwn(r *journal.Record, messages []paxos.Envelope) bool {
	return r.From == p.self && slices.ContainsFunc(messages, func(e paxos.Envelope) bool {
		return bytes.Equal(r.Message, wire.AppendMessage(nil, e.Message))
	})
}

// sameDisk reports whether two disks have the same content.
func sameDisk(a, b *paxos.Durable) bool {
	return a.Disk == b.Disk && a.BallotNum == b.BallotNum && a.Scouted == b.Scouted && a.Slot == b.Slot &&
		a.First == b.First && paxos.SameSlots(&a.Accepted, &b.Accepted) && sameState(&a.State, &b.State)
}

func sameState(a, b *paxos.State) bool {
	return a.Machine == b.Machine && slices.Equal(a.Sessions, b.Sessions) && slices.Equal(a.Voters, b.Voters)
}
