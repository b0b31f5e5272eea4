package vectors

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/checker/refine"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// A follower turns the events of one run into steps of the specification. It is a
// scenario.Observer.
type follower struct {
	name        string
	newMachine  func() paxos.Machine
	branchEvery uint64 // one event in so many gets branches

	spec
	validator *refine.Validator
	disks     map[paxos.Address]paxos.DiskID // the disk that each node runs on
	nodes     map[paxos.DiskID]*model.Node   // the last state of the node on each disk
	machines  map[int][]model.Command        // the state machine of the checkpoint in each slot

	taken    []*step
	branches []*step      // steps that the specification allows, but that the run did not take
	log      bytes.Buffer // the run, for people
	err      error
}

func (f *follower) Begin(h trace.Header) {
	f.spec = newSpec(h)
	f.validator, f.err = refine.NewWith(h, f.newMachine)
	f.disks, f.nodes = map[paxos.Address]paxos.DiskID{}, map[paxos.DiskID]*model.Node{}
	f.machines = map[int][]model.Command{}
}

func (f *follower) Move(string) {}

func (f *follower) Violation(rule, text string) {
	f.err = cmp.Or(f.err, fmt.Errorf("the code violates %s: %s", rule, text))
}

func (f *follower) Event(e *trace.Event, _ []paxos.Alarm) {
	if f.err != nil {
		return
	}
	if v := f.validator.Step(e); v != nil {
		f.err = fmt.Errorf("event %d, %s, is no step of the Go specification: %s %s: expected %s, found %s",
			e.Seq, v.Event, v.Conjunct, v.Field, v.Expected, v.Found)
		return
	}
	if !e.IsStep() || e.Action == trace.ReceiveStalled {
		return
	}

	x := f.node(e)
	steps := f.alternatives(x, e)
	i := slices.IndexFunc(steps, func(s *step) bool { return shows(e, &s.post) })
	if i < 0 {
		if e.Timer == nil && e.Action != trace.Cancel || !shows(e, x) {
			f.err = fmt.Errorf("event %d: no operator of the vectors takes the step %s", e.Seq, e.Action)
		}
		return
	}
	s := steps[i]
	s.name = fmt.Sprint(f.name, "/", e.Seq)
	f.taken = append(f.taken, s)
	f.print(s, e)

	y := s.post
	y.Out, y.Answers = nil, nil
	f.nodes[f.disks[e.Node]], f.machines[y.Disk.Slot] = &y, y.Disk.State.Machine
	if e.Seq%f.branchEvery == 0 {
		f.branch(e, "choice", slices.Delete(steps, i, i+1))
		f.branch(e, "timer", f.timers(&y, ""))
		if len(e.Writes) > 0 {
			f.branch(e, "restart", f.startsAt(e, &y, false))
		}
	}
}

// node returns the state of an event's node before the event.
func (f *follower) node(e *trace.Event) *model.Node {
	if e.Durable != nil {
		f.disks[e.Node] = e.Durable.Disk
	}
	disk := f.disks[e.Node]
	if x := f.nodes[disk]; x != nil {
		return x
	}
	return new(model.StoppedNode(int(e.Node), model.FormattedDisk(int(disk))))
}

// branch keeps one of the steps. All of them would multiply the vectors.
func (f *follower) branch(e *trace.Event, kind string, steps []*step) {
	if len(steps) > 0 {
		s := steps[int(e.Seq/f.branchEvery)%len(steps)]
		s.name = fmt.Sprint(f.name, "/", e.Seq, "+", kind)
		f.branches = append(f.branches, s)
	}
}

// alternatives returns the steps of x for the cause of an event, one for each choice.
func (f *follower) alternatives(x *model.Node, e *trace.Event) []*step {
	switch {
	case e.Durable != nil:
		return f.startsAt(e, x, x.Disk.Slot == 0 && e.IsFounders())
	case e.Message != nil:
		return f.receives(x, f.message(e.Message.Envelope))
	case e.Timer != nil:
		return slices.DeleteFunc(f.withWindowOf(e).timers(x, e.Action), func(s *step) bool { return !fires(e, s) })
	case e.Action == trace.Remove:
		return f.calls(x, "ReplicaRemove", record{"node": int(e.Member)})
	case e.Action == trace.BeginRead:
		return f.calls(x, "ReplicaRead", record{"number": int(e.Read)})
	case e.Action == trace.AskAhead:
		return f.calls(x, "ReplicaAskAhead", record{"number": int(e.Read)})
	}

	input := record{"c": model.Command{ClientID: int(e.Command.Client), Seq: int(e.Command.Seq)}}
	if e.Action == trace.Cancel {
		return f.calls(x, "Cancel", input)
	}
	return f.calls(x, "NodeInvoke", input)
}

// startsAt returns the ways to start x. The event's number picks the choices without effect.
func (f *follower) startsAt(e *trace.Event, x *model.Node, founds bool) []*step {
	return f.starts(x, founds, e.Seq%2 == 0, f.Nodes[int(e.Seq)%len(f.Nodes)])
}

// withWindowOf also allows the window that the driver chose, if the event writes a checkpoint.
func (f *follower) withWindowOf(e *trace.Event) spec {
	for _, w := range e.Writes {
		if w, ok := w.(paxos.Checkpointed); ok {
			c := *f.Config
			c.Windows = []int{c.Window, int(w.Slot - w.First)}
			return spec{&c}
		}
	}
	return f.spec
}

// fires reports whether s can be the step of the event's timer.
func fires(e *trace.Event, s *step) bool {
	switch t := e.Timer; e.Action {
	case "RequesterSendInvoke":
		return s.input["c"] == model.Command{ClientID: int(t.Request.Client), Seq: int(t.Request.Seq)}
	case "CommanderSendAccept":
		return s.input["slot"] == int(t.Slot)
	case "ReplicaAskMissing":
		return s.choice["deferVote"] == e.DeferVote
	case "ReplicaWriteCheckpoint":
		return s.choice["slot"] == cmp.Or(int(t.Slot), s.pre.Replica.Slot)
	case "ReplicaFollowNext", "ReplicaCampaign":
		return !shows(e, s.pre) // otherwise the timer has only counted time
	}
	return true
}

// shows reports whether the state after an event is y, in the fields that tell choices apart.
func shows(e *trace.Event, y *model.Node) bool {
	r, l, b := e.State.Replica, e.State.Leader, e.State.Bootstrap
	sameReplica := r == nil ||
		int(r.Leader) == y.Replica.Leader && int(r.NextSlot) == y.Replica.NextSlot && int(r.First) == y.Replica.First
	return sameReplica && (e.State.Scout != nil) == y.Scout.Running &&
		(l == nil || projection.Ballot(l.BallotNum) == y.Leader.BallotNum) &&
		(b == nil || int(b.Peer) == y.Bootstrap.Peer)
}

// message converts a message. It drops the inputs of commands, so that their sizes limit nothing.
func (f *follower) message(e paxos.Envelope) model.Message {
	p := projection.Projection{
		Proposal: func(p paxos.Proposal) model.Proposal {
			p.Input = ""
			return projection.Proposal(p)
		},
		State: func(s paxos.State) (state model.MachineState) {
			state.Sessions = projection.Sessions(s.Sessions)
			state.Voters = projection.Voters(s.Voters)
			return state
		},
	}
	m := model.Message{From: int(e.From), To: int(e.To)}
	p.Message(&m, e.Message)
	if m.Type == model.Welcome {
		m.State.Machine = f.machines[m.Slot]
	}
	return m
}

func (f *follower) print(s *step, e *trace.Event) {
	if e.Message != nil {
		fmt.Fprintf(&f.log, "  %s: %v\n", s.name, e.Message.Envelope)
	} else {
		fmt.Fprintf(&f.log, "  %s: %v %s\n", s.name, e.Node, s.operator)
	}
	for _, m := range e.Sent {
		fmt.Fprintf(&f.log, "      sends %v\n", m.Envelope)
	}
}
