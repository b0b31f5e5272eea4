package oldrules

import (
	"math"
	"reflect"
	"slices"

	"multipaxos/impl/paxos"
)

// Up to release 7.

// ignoreLeaderSlots lets a Replica propose for a slot that its own Leader has given away.
func ignoreLeaderSlots(n *paxos.Node, _ paxos.Address, m paxos.Message, deliver func(paxos.Message)) {
	if l := n.Leader; l != nil {
		defer swap(&l.Proposals, paxos.Slots[paxos.Proposal]{})()
	}
	deliver(m)
}

// Up to release 8.

// noDisk is the disk of no Told and of no command.
const noDisk = paxos.DiskID(math.MaxUint64)

// hideSilence lets every active Leader send heartbeats.
func hideSilence(n *paxos.Node) (restore func()) {
	restoreRoute := swap(&n.Replica.Leader, n.Self)
	restorePromise := swap(&n.Acceptor.BallotNum, n.Leader.BallotNum)
	return func() {
		restoreRoute()
		restorePromise()
	}
}

// replaceTold lets a repeated Told replace the first, which seems to be from another disk.
func replaceTold(n *paxos.Node, from paxos.Address, m paxos.Message, deliver func(paxos.Message)) {
	if _, ok := m.(paxos.Told); !ok {
		deliver(m)
		return
	}

	r := n.Replica
	i := slices.IndexFunc(r.Told, func(o paxos.Open) bool { return o.From == from })
	if i >= 0 {
		disk := r.Told[i].Disk
		r.Told[i].Disk = noDisk
		defer func() {
			if i < len(r.Told) && r.Told[i].Disk == noDisk { // the handler has ignored the message
				r.Told[i].Disk = disk
			}
		}()
	}
	deliver(m)
}

// proposeBehindGap lets a Replica propose a command that is decided behind a gap. During the step,
// such a decision seems to be of another command.
func proposeBehindGap(n *paxos.Node, from paxos.Address, m paxos.Message, deliver func(paxos.Message)) {
	r := n.Replica
	known, gap := r.Decisions.From(r.Slot), r.Slot
	var requested []paxos.Proposal // what the handler may propose
	switch m := m.(type) {
	case paxos.Invoke:
		requested = append(requested, paxos.Proposal{ClientID: m.ClientID, Seq: m.Seq})
	case paxos.Decision:
		if mine, ok := r.Proposals.Get(m.Slot); ok && mine != m.Proposal && !r.Decided(m.Slot) {
			requested = append(requested, mine)
			known.Put(m.Slot, m.Proposal)
		}
	case paxos.Welcome:
		if m.Decisions.Len() > 0 && (decidesAny(&known, &r.Proposals) || decidesAny(&m.Decisions, &r.Proposals)) {
			// The gap moves within this step, so its parts are taken one by one.
			proposeBehindGap(n, from, paxos.Welcome{State: m.State, Slot: m.Slot}, deliver)
			for slot, p := range m.Decisions.All() {
				proposeBehindGap(n, from, paxos.Decision{Slot: slot, Proposal: p}, deliver)
			}
			return
		}
		gap = max(gap, m.Slot)
		overtaken := r.Proposals.Below(m.Slot)
		for _, mine := range overtaken.All() {
			requested = append(requested, mine)
		}
	}
	for known.Has(gap) {
		gap++
	}

	for slot, p := range known.All() {
		if slot < gap || !slices.ContainsFunc(requested, func(q paxos.Proposal) bool { return isSameCommand(p, q) }) {
			continue
		}
		disguised := p
		disguised.Disk = noDisk
		if r.Decisions.Has(slot) {
			r.Decisions.Put(slot, disguised)
		} else {
			m = paxos.Decision{Slot: slot, Proposal: disguised}
		}
		defer func() {
			if r.Decisions.Has(slot) {
				r.Decisions.Put(slot, p)
			}
		}()

		// The choice of the slot must still see that the command has one.
		if l := n.Leader; l != nil {
			proposals := l.Proposals.Clone()
			proposals.Put(slot, p)
			defer swap(&l.Proposals, proposals)()
		}
	}
	deliver(m)
}

// decidesAny reports whether one of the decisions is for a command among the proposals.
func decidesAny(decisions, proposals *paxos.Slots[paxos.Proposal]) bool {
	for _, p := range proposals.All() {
		for _, q := range decisions.All() {
			if isSameCommand(p, q) {
				return true
			}
		}
	}
	return false
}

func isSameCommand(p, q paxos.Proposal) bool {
	return p.ClientID != 0 && p.ClientID == q.ClientID && p.Seq == q.Seq
}

// Up to release 9.

const lastWithoutFillGap = 9

// HasTrials reports whether a release ignores Stalled while a ballot is new. 0 stands for Current.
func HasTrials(release int) bool { return release == 0 || release > lastWithoutFillGap }

// highestBallot is above every ballot of a run.
var highestBallot = paxos.Ballot{N: math.MaxUint64}

// skipTrial ends the trial of a new ballot at once, with a heartbeat at a Replica that seems idle.
func skipTrial(n *paxos.Node, _ paxos.Address, m paxos.Message, deliver func(paxos.Message)) {
	deliver(m)
	if _, ok := m.(paxos.Accepting); ok {
		r := n.Replica
		defer swap(&r.NextSlot, r.Slot)()
		defer swap(&n.Leader, nil)()
		r.HandleActive(r.Leader, paxos.Active{BallotNum: highestBallot}, new(paxos.Out))
	}
}

// trustCandidate lets decisions keep a Replica with its own inactive Leader, which seems to lead.
// It also lets a candidate campaign again.
func trustCandidate(n *paxos.Node, _ paxos.Address, m paxos.Message, deliver func(paxos.Message)) {
	if l := n.Leader; l != nil && !l.Active {
		switch m.(type) {
		case paxos.Decision, paxos.Welcome:
			defer swap(&l.Active, true)()
			defer swap(&l.Proposals, paxos.Slots[paxos.Proposal]{})() // they would count as slots in use
		case paxos.Stalled:
			defer swap(&l.Scout, nil)()
		}
	}
	deliver(m)
}

// followEveryLeader lets a Replica alternate between two leaders, whose ballots seem to be equal.
func followEveryLeader(n *paxos.Node, _ paxos.Address, m paxos.Message, deliver func(paxos.Message)) {
	if a, ok := m.(paxos.Active); ok && (n.Acceptor == nil || !a.BallotNum.Less(n.Acceptor.BallotNum)) {
		m = paxos.Active{BallotNum: highestBallot, Slot: a.Slot}
	}
	deliver(m)
}

// ignoreDecided lets a Leader stay silent although it gets slots decided.
func ignoreDecided(_ *paxos.Node, _ paxos.Address, m paxos.Message, deliver func(paxos.Message)) {
	if _, ok := m.(paxos.Decided); !ok {
		deliver(m)
	}
}

// dropGapTimeout leaves gaps to AskMissing.
func (r replica) dropGapTimeout(out *paxos.Out) {
	if r.release <= lastWithoutFillGap {
		out.Alarms = slices.DeleteFunc(out.Alarms, func(a paxos.Alarm) bool { return a.Timer.Kind == paxos.GapTimeout })
	}
}

// onlyForward lets a relay remember nothing of a proposal but the slot of a command that it forwards.
func (l leader) onlyForward(from paxos.Address, m paxos.Message) (restore func()) {
	p, isPropose := m.(paxos.Propose)
	if !isPropose || l.Active || l.release > lastWithoutFillGap {
		return func() {}
	}
	r := l.node.Replica
	was := *r
	return func() {
		if from == p.Proposal.Caller {
			was.NextSlot = r.NextSlot
		}
		*r = was
	}
}

// Up to release 10.

const lastWithoutResign = 10

// newUnresignedReplica lets a restarted leader follow itself. The Replica sees a disk that has
// never campaigned.
func newUnresignedReplica(n *paxos.Node, d *paxos.Durable) *paxos.Replica {
	defer swap(&d.Scouted, paxos.NullBallot)()
	return paxos.NewReplica(n, d)
}

// Up to release 11.

// followOwnHeartbeat lets each of its own heartbeats bring a leader back from a relay. The Replica
// forgets that it has waited for its node, as it does when that wins an election.
func followOwnHeartbeat(n *paxos.Node, from paxos.Address, m paxos.Message, deliver func(paxos.Message)) {
	deliver(m)
	if _, ok := m.(paxos.Active); ok && from == n.Self && n.Replica.Leader == n.Self {
		n.Replica.HandleAdopted(from, paxos.Adopted{}, new(paxos.Out))
	}
}

// Up to release 14.

const lastWithoutHoldBack = 14

// newPunctualReplica lets a node that crashed during its own ballot campaign on time. It stalls
// early only if it resigns, so the Replica sees a disk that has campaigned in just that case.
func newPunctualReplica(n *paxos.Node, d *paxos.Durable) *paxos.Replica {
	followed := n.Config.Members[0]
	if d.BallotNum != paxos.NullBallot {
		followed = d.BallotNum.Leader
	}
	if followed != n.Self || d.Scouted == paxos.NullBallot {
		return newUnresignedReplica(n, d)
	}

	defer swap(&d.Scouted, highestBallot)()
	r := paxos.NewReplica(n, d)
	clearField(r, "election", "lateUntil")
	return r
}

// restartEveryTrial lets any number of ballots restart a trial. Each seems to be the first.
func restartEveryTrial(n *paxos.Node, _ paxos.Address, m paxos.Message, deliver func(paxos.Message)) {
	if _, ok := m.(paxos.Accepting); ok {
		clearField(n.Replica, "trial", "restarts")
	}
	deliver(m)
}

// clearField zeroes an unexported field of a Replica, for a rule that looks at nothing exported. If
// an experiment has removed the field, there is nothing to hide. The tests notice a renamed field.
func clearField(r *paxos.Replica, path ...string) {
	field := reflect.ValueOf(r).Elem()
	for _, name := range path {
		if field = field.FieldByName(name); !field.IsValid() {
			return
		}
	}
	reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().SetZero()
}

// swap sets a variable until restore is called.
func swap[T any](variable *T, value T) (restore func()) {
	was := *variable
	*variable = value
	return func() { *variable = was }
}
