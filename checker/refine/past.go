package refine

import (
	"fmt"
	"slices"

	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// A past holds what the invariants need to know of the earlier steps of a run. A node discards old
// slots and may lose its disk, so the nodes' current states cannot show that two decisions
// conflict. The validator therefore keeps one log for the whole cluster.
//
// Each method that records a fact first compares the fact with the earlier ones. If they contradict
// each other, the method returns a Verdict that names the violated invariant.
type past struct {
	slots           []slotRecord // slots[i] is slot i+1
	firstUnexecuted int          // the first slot that no node has executed
	lastSeq         map[int]int  // each client's last executed sequence number
	voters          model.Voters // the most recent voters that any node knows
	votersSlot      int          // the slot of the state that voters comes from
	newlyDecided    []int        // the slots that got their first decision in the current step

	proposed map[ballotOwner]*ballotProposals // the highest ballot in which each owner has proposed
}

// A slotRecord is the decision of a slot, and the result of its execution.
type slotRecord struct {
	proposal model.Proposal
	decided  bool
	changed  bool // the state machine has applied the proposal, which is no duplicate or no-op
	output   string
}

// A ballotOwner is one disk of a member. Each disk has ballots of its own.
type ballotOwner struct {
	member      model.Address
	incarnation int // which of the member's disks it is
}

func ownerOf(b model.Ballot) ballotOwner { return ballotOwner{b.Leader, model.BallotOwner(b.N)} }

// ballotProposals holds what a leader has proposed in one ballot.
type ballotProposals struct {
	number model.Ballot
	slots  map[int]model.Proposal
}

func newPast() past {
	return past{firstUnexecuted: 1, lastSeq: map[int]int{}, proposed: map[ballotOwner]*ballotProposals{}}
}

// maxSlotGap limits how far a slot may be above all decided ones, to bound memory.
const maxSlotGap = 1 << 20

// at returns the record of a slot, or nil for an impossible slot.
func (log *past) at(slot int) *slotRecord {
	if slot < 1 || slot > len(log.slots)+maxSlotGap {
		return nil
	}
	for len(log.slots) < slot {
		log.slots = append(log.slots, slotRecord{})
	}
	return &log.slots[slot-1]
}

// output returns the output of the command in a slot.
func (log *past) output(slot int) string {
	if slot < 1 || slot >= log.firstUnexecuted {
		return ""
	}
	return log.slots[slot-1].output
}

// Executed implements predicate.Log.
func (log *past) Executed(slot int) (p model.Proposal, changed, ok bool) {
	if slot >= log.firstUnexecuted {
		return p, false, false
	}
	return log.slots[slot-1].proposal, log.slots[slot-1].changed, true
}

// decide records a decision for a slot, and reports whether it is the first.
func (log *past) decide(slot int, p model.Proposal) (isFirst bool, failed *Verdict) {
	r := log.at(slot)
	switch {
	case r == nil:
		return false, violates("TypeOK", "slot", fmt.Sprintf("at most %d", len(log.slots)+maxSlotGap), slot)
	case (r.decided || slot < log.firstUnexecuted) && r.proposal != p:
		return false, violates("Agreement", fmt.Sprintf("slot %d", slot),
			projection.ProposalOf(r.proposal), projection.ProposalOf(p))
	}
	if isFirst = !r.decided; isFirst {
		log.newlyDecided = append(log.newlyDecided, slot)
	}
	r.decided, r.proposal = true, p
	return isFirst, nil
}

// execute records that a Replica executed the decision p of a slot, with output text. changed is
// false if the state machine did not apply p, as for a duplicate or a no-op.
func (log *past) execute(slot int, p model.Proposal, changed bool, text string) *Verdict {
	r := log.at(slot)
	switch {
	case r == nil || slot > log.firstUnexecuted:
		return violates("ExecutedPrefixesAgree", fmt.Sprintf("slot %d", slot),
			fmt.Sprintf("slot %d first", log.firstUnexecuted), projection.ProposalOf(p))
	case slot < log.firstUnexecuted && (r.proposal != p || r.changed != changed || r.output != text):
		return violates("ExecutedPrefixesAgree", fmt.Sprintf("slot %d", slot),
			fmt.Sprintf("%v executed %t %q", projection.ProposalOf(r.proposal), r.changed, r.output),
			fmt.Sprintf("%v executed %t %q", projection.ProposalOf(p), changed, text))
	case slot < log.firstUnexecuted:
		return nil
	}
	if !r.decided {
		r.proposal = p
	}
	log.firstUnexecuted++
	r.changed, r.output = changed, text
	if !changed {
		return nil
	}
	if last := log.lastSeq[p.ClientID]; p.Seq <= last {
		return violates("ExactlyOnce", fmt.Sprintf("slot %d", slot),
			fmt.Sprintf("a sequence number above %d", last), projection.ProposalOf(p))
	}
	log.lastSeq[p.ClientID] = p.Seq
	return nil
}

// propose records a proposal in ballot b. The leader proposes nothing more below firstNeeded, so
// those slots may be forgotten.
func (log *past) propose(b model.Ballot, slot int, p model.Proposal, firstNeeded int) *Verdict {
	known := log.proposed[ownerOf(b)]
	if known == nil || model.Less(known.number, b) {
		known = &ballotProposals{number: b, slots: map[int]model.Proposal{}}
		log.proposed[ownerOf(b)] = known
	}
	if known.number != b {
		return violates("BallotsNeverFall", fmt.Sprintf("slot %d", slot), projection.BallotOf(known.number),
			projection.BallotOf(b))
	}
	switch q, ok := known.slots[slot]; {
	case ok && q != p:
		return violates("OneValuePerBallot", fmt.Sprintf("ballot %v slot %d", projection.BallotOf(b), slot),
			projection.ProposalOf(q), projection.ProposalOf(p))
	case ok:
		return nil
	}
	known.slots[slot] = p
	if len(known.slots) > 256 { // prune only a large map, to save time
		for s := range known.slots {
			if s < firstNeeded {
				delete(known.slots, s)
			}
		}
	}
	return nil
}

// vote checks that a node votes for the proposal of the ballot, if that is known.
func (log *past) vote(slot int, v model.Vote) *Verdict {
	known := log.proposed[ownerOf(v.BallotNum)]
	if known == nil || known.number != v.BallotNum {
		return nil
	}
	if p, ok := known.slots[slot]; ok && p != v.Proposal {
		field := fmt.Sprintf("ballot %v slot %d", projection.BallotOf(v.BallotNum), slot)
		return violates("OneValuePerBallot", field, projection.ProposalOf(p), projection.ProposalOf(v.Proposal))
	}
	return nil
}

// admit records the voters of a Replica that has executed the slots below slot. The table of voters
// only grows, so a later state must have all entries of an earlier one.
func (log *past) admit(slot int, voters model.Voters) *Verdict {
	earlier, later := log.voters, voters
	if slot < log.votersSlot {
		earlier, later = voters, log.voters
	} else {
		log.voters, log.votersSlot = voters, slot
	}
	for member, had := range earlier.All() {
		has := model.DisksOf(later, member)
		if len(had) == 1 && had[0] == model.NoDisk && len(has) > 0 {
			continue // an initial member that had not joined yet
		}
		if len(had) > len(has) || !slices.Equal(had, has[:len(had)]) {
			return violates("AdmittedOnce", fmt.Sprintf("voters[%v]", paxos.Address(member)), had, has)
		}
	}
	return nil
}
