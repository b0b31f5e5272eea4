package probe

import (
	"cmp"

	"multipaxos/impl/paxos"
)

// A Call is the client's call that a probe, the check of progress, makes in its last stage. The
// call must end although the faults of that stage stay. How long it may take depends on the
// cluster: which majority can serve it, how much work is ahead of it, and whether the voters
// change. NewCall reads that Situation from the nodes when the call is made, and Update keeps it
// current while the call is open.
type Call struct {
	Situation
	Majority paxos.Addresses // empty if the caller has no connected majority, or has lost it

	caller  paxos.NodeID // the node at which the client calls
	learner paxos.NodeID // the node that does not ask for a vote, or 0
	lowest  paxos.Slot   // the first slot that some node of the majority had not executed at the call
	joining int          // voters of the majority that did not know of their vote then
}

// NewCall describes the call that the stage s has just made in c. wasSettled says whether the
// cluster was settled (idle under one leader) until that stage, and had been quiet for a leader
// timeout.
func NewCall(c Cluster, s *Stage, wasSettled bool) Call {
	call := Call{Delay: s.Delay, Nodes: len(c) - 1, Majority: c.Majority(s), caller: s.Caller()}
	if call.Majority == 0 {
		return call
	}

	call.learner, call.Flaps = s.Learner, len(s.Flaps) > 0
	call.AtLearner = !c.Voters(call.Majority).Has(call.caller)
	call.Failover = wasSettled && len(s.Cut) == 0 && s.Writer == 0 && s.Campaign == 0 && s.Burst == 0
	call.Cut, call.Rivals = len(s.Cut) > 0, (c.running() &^ call.Majority).Len()

	// used is the first slot that no node has used. The work ahead of the call is the slots from
	// executed up to used, and the proposals that still need a slot.
	executed, voters := c.furthest(call.Majority).Slot, c.Voters(call.Majority)
	used, proposals := executed, 0
	call.lowest = executed
	for _, n := range c {
		if n == nil {
			continue
		}
		slot := paxos.Slot(0)
		if r := n.Replica; r != nil {
			slot, used = r.Slot, max(used, r.NextSlot)
			call.Trial = max(call.Trial, times(r.TimeoutFactor(), timeout))
			proposals += r.Proposals.Len() // each may lose its slot, and need another
		}
		if n.Acceptor != nil {
			used = max(used, n.Acceptor.Accepted.Last()+1, n.Leader.Proposals.Last()+1)
		}
		if voters.Has(n.Self) {
			call.lowest = min(call.lowest, slot)
			if n.Acceptor == nil {
				call.joining++
			}
		}
	}
	if s.Writer != 0 { // each client that writes steadily may have a call open
		proposals += Writers
	}

	// A round decides Alpha slots, or fetches a batch of decisions.
	alpha := cmp.Or(c[call.caller].Config.Alpha, paxos.DefaultWindow)
	used += paxos.Slot(proposals)
	call.Rounds = int((used-executed)/alpha + (used-call.lowest)/paxos.CatchupBatch)
	call.Update(c)
	return call
}

// Update accounts for the membership changes that the log has decided since the call. They may take
// away the caller's vote, or its majority.
func (call *Call) Update(c Cluster) {
	voters := c.Voters(call.Majority)
	if !c.serves(call.Majority, call.caller, call.learner) {
		call.Majority = 0
		return
	}
	call.Outside, call.Changes = max(call.Outside, call.Nodes-voters.Len()), call.joining
	for _, v := range c.furthest(call.Majority).Voters {
		if v.From > call.lowest { // the change takes effect in a slot that some member had not reached
			call.Changes++
		}
	}
}
