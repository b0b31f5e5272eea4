package oracle

import (
	"strings"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// waste checks that lateness creates no work: a load alone causes no election, no detour, and no
// second slot for a batch. It also measures LoadResult.Traffic, which only fixed runs judge.
type waste struct {
	checker
	load   *Load
	ledger *ledger

	campaign  paxos.Ballot // the highest since the load began
	firstSlot paxos.Slot
	sent      int              // bytes
	reads     int              // calls
	forwarded int              // the bytes that commands must put on the links even if they are canceled
	needs     map[*Command]int // the bytes that each command must put on the links if it is chosen
}

// The bytes of control messages that count as necessary, with their frames.
const (
	slotBytes    = 120 // for each follower: Accept, Accepted and the decision, without the batch
	readBytes    = 70  // for each peer: a request and its response
	forwardBytes = 160 // for a forwarded command, its deadline, its cancellation and its response
	idleBytes    = 100 // for each link and leader timeout: heartbeats, pings and greetings
)

func newWaste(c checker, load *Load, ledger *ledger) *waste {
	o := &waste{checker: c, load: load, ledger: ledger, needs: map[*Command]int{}}
	c.world.On.Sent.Do(o.checkFrame)
	c.world.On.CallEnded.Do(o.countCall)
	c.world.On.TurnEnded.Do(func(s *env.Server) { // it may have caught up when it asks its successor
		if load.isActive && s.Stages.Has(plan.Transferring) && o.lagsBehindQueries(s) {
			load.transferAt = c.world.Now
		}
	})
	ledger.onRepeat = o.checkRepeat
	return o
}

func (o *waste) begin() { o.firstSlot = o.ledger.firstOpen() }

// isWaste reports whether a clause has to hold.
func (o *waste) isWaste(clause string) bool {
	return o.load.enforcedWhenCalm(clause, o.load.unlessSlowDisks())
}

func (o *waste) checkFrame(f env.Frame) {
	if !o.load.isActive {
		return
	}
	o.sent += len(f.Bytes)

	for i := range f.Parts {
		if m, ok := f.Parts[i].Paxos.(paxos.Prepare); ok && o.campaign.Less(m.BallotNum) {
			o.campaign = m.BallotNum
			o.world.Stats.Load.Campaigns++
			if o.isWaste(clauseNoElection) {
				o.violate(clauseNoElection, "%v campaigns with ballot %v, without a fault", f.From.Node, m.BallotNum)
			}
		}
		if _, ok := f.Parts[i].Message.(*peermsg.Command); ok && f.To != o.world.Ballot.Leader {
			o.world.Stats.Load.Detours++
			if o.isWaste(clauseNoDetour) {
				o.violate(clauseNoDetour, "%v sends a command to %v, although its link to the leader %v works",
					f.From.Node, f.To, o.world.Ballot.Leader)
			}
		}
	}
}

// lagsBehindQueries reports whether a leader that serves queries has applied less than a follower.
// It then hands over, because only the leader responds to commands.
func (o *waste) lagsBehindQueries(s *env.Server) bool {
	isAhead := func(n *env.Node) bool { return n.Joined() && n.Machine().Count > s.Node.Machine().Count }
	return s.Status.Leads && o.world.Load.Reads > 0 && s.Node.Joined() && o.world.AnyNode(isAhead)
}

func (o *waste) checkRepeat(slot paxos.Slot, p paxos.Proposal) {
	if !o.load.isActive {
		return
	}
	o.world.Stats.Load.RepeatedSlots++
	if o.isWaste(clauseOneSlot) {
		o.violate(clauseOneSlot, "a batch of %v with %d bytes is chosen again, in slot %d", p.Caller, len(p.Input), slot)
	}
}

// countCall notes what a call needs. An input goes to the leader and to each follower, and an output
// back to the caller's member.
func (o *waste) countCall(c *env.Call) {
	if !o.load.isActive {
		return
	}
	if !c.IsCommand() {
		o.reads++
		return
	}
	cmd := o.ledger.history.commands[c.Name]
	if cmd == nil { // it opens a session
		return
	}

	input, output := len(cmd.Payload)+plan.CommandOverhead, plan.CommandOverhead
	switch {
	case strings.HasPrefix(c.Name, env.Loaded):
		output += o.world.Load.Output
	case strings.HasPrefix(c.Name, env.Echoed):
		output += c.Size
	case strings.HasPrefix(c.Name, env.Verbose):
		output += env.VerboseOutput
	}
	o.needs[cmd] += (len(o.world.Nodes) - 1) * input
	if c.Node.ID != o.world.Ballot.Leader {
		o.forwarded += input + forwardBytes
		o.needs[cmd] += output
	}
}

func (o *waste) end() {
	peers := len(o.world.Nodes) - 1
	if peers == 0 {
		return
	}
	for _, clause := range []string{clauseNoElection, clauseNoDetour, clauseOneSlot} {
		o.isWaste(clause) // counts the runs in which there was nothing to report
	}

	slots := max(0, int(o.ledger.firstOpen())-int(o.firstSlot)) // a restored cluster starts over
	timeouts := 1 + int((o.world.Now-o.load.beganAt)/o.world.ShortestTimeout())
	necessary := o.forwarded + peers*(slots*slotBytes+o.reads*readBytes+timeouts*len(o.world.Nodes)*idleBytes)
	for cmd, size := range o.needs {
		if o.ledger.commands[cmd] {
			necessary += size
		}
	}

	o.world.Stats.Load.Traffic = float64(o.sent) / float64(necessary)
}
