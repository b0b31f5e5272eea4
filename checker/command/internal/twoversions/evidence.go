package twoversions

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
	"multipaxos/internal/text/abbrev"
)

// This file extracts votes, decisions and states from journals, without replaying their steps.

// evidence collects the messages that nodes received, and the durable states they started from.
type evidence struct {
	header  journal.Header
	decided map[paxos.Slot]value
	ballots map[paxos.Slot][]ballot
	states  map[paxos.Slot][]state // states holds the distinct states that were seen below each slot.
	ended   string                 // ended says why a journal ended early, if one did.
	ignored []string               // ignored describes the incomplete blocks at the ends of journals.
	own     []vote                 // own holds the current journal's own votes since its last fsync.
}

// A vote is a node's own vote, which may not be durable yet.
type vote struct {
	slot paxos.Slot
	paxos.Ballot
	paxos.Voter
}

func newEvidence() *evidence {
	return &evidence{decided: map[paxos.Slot]value{}, ballots: map[paxos.Slot][]ballot{},
		states: map[paxos.Slot][]state{}}
}

// A value is a decided or proposed value, and where it was first seen.
type value struct {
	paxos.Proposal
	where string
}

// A state is a node's state below a slot, and where it was first seen.
type state struct {
	paxos.State
	where string
}

// ballot is a ballot's proposal for a slot, and the members that accepted it.
type ballot struct {
	paxos.Ballot
	proposal *value // proposal is nil if no message showed it.
	accepted []paxos.Voter
	unsure   []paxos.Voter // unsure lists voters that crashed before their vote was known to be durable.
}

// read adds the evidence in a journal.
func (ev *evidence) read(path string) error {
	r, err := journal.Open(path)
	if err != nil {
		return err
	}
	defer r.Close()
	ev.header = r.Header()
	for {
		record, err := r.Next()
		if errors.Is(err, io.EOF) {
			ev.endJournal()
			if torn := r.Ignored(); torn != "" {
				ev.ignored = append(ev.ignored, torn)
			}
			return nil
		}
		if err != nil {
			return err
		}
		where := fmt.Sprintf("%v at %s", ev.header.Node, record.At.UTC().Format("15:04:05.000"))
		switch {
		case record.Durable != nil:
			err = ev.addDurable(where, record.Durable)
		case record.Message != nil:
			message, _, err2 := wire.ReadMessage(record.Message)
			if err = err2; err == nil {
				err = ev.message(where, record.From, message)
			}
		case record.Synced:
			ev.synced()
		case record.Ended != "":
			ev.ended = fmt.Sprintf("the recording of %v ended early: %s", ev.header.Node, record.Ended)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
}

// synced records that the node's own votes are now durable.
func (ev *evidence) synced() {
	for _, v := range ev.own {
		ev.ballot(v.slot, v.Ballot).accept(v.Voter)
	}
	ev.own = ev.own[:0]
}

// endJournal records that the node's last votes may not have become durable.
func (ev *evidence) endJournal() {
	for _, v := range ev.own {
		b := ev.ballot(v.slot, v.Ballot)
		b.unsure = append(b.unsure, v.Voter)
	}
	ev.own = ev.own[:0]
}

// addDurable adds the durable state that a node started from. Below Decided, it holds decisions
// instead of votes.
func (ev *evidence) addDurable(where string, d *paxos.Durable) error {
	if d.Slot != 0 {
		ev.state(where, d.Slot, &d.State)
	}
	for slot, vote := range d.Accepted.All() {
		if d.Slot <= slot && slot < d.Decided {
			if err := ev.decision(where, slot, vote.Proposal); err != nil {
				return err
			}
		}
		if vote.BallotNum != paxos.NullBallot {
			if err := ev.propose(where, slot, vote.BallotNum, vote.Proposal); err != nil {
				return err
			}
			ev.ballot(slot, vote.BallotNum).accept(paxos.Voter{Address: ev.header.Node, Disk: d.Disk})
		}
	}
	return nil
}

func (ev *evidence) message(where string, from paxos.Address, message paxos.Message) error {
	switch m := message.(type) {
	case paxos.Accept:
		return ev.propose(where, m.Slot, m.BallotNum, m.Proposal)
	case paxos.Accepted:
		ev.accepted(m.Slot, m.BallotNum, paxos.Voter{Address: from, Disk: m.Disk})
	case paxos.Promise:
		for slot, vote := range m.AcceptedProposals.All() {
			if vote.BallotNum == paxos.NullBallot {
				return violated("%s: the promise of %v has a vote without a ballot in slot %d", where,
					from, slot)
			}
			if err := ev.propose(where, slot, vote.BallotNum, vote.Proposal); err != nil {
				return err
			}
			ev.accepted(slot, vote.BallotNum, paxos.Voter{Address: from, Disk: m.Disk})
		}
	case paxos.Decision:
		return ev.decision(where, m.Slot, m.Proposal)
	case paxos.Welcome:
		ev.state(where, m.Slot, &m.State)
		for slot, p := range m.Decisions.All() {
			if err := ev.decision(where, slot, p); err != nil {
				return err
			}
		}
	}
	return nil
}

func (ev *evidence) ballot(slot paxos.Slot, n paxos.Ballot) *ballot {
	list := ev.ballots[slot]
	i, found := slices.BinarySearchFunc(list, n, func(b ballot, n paxos.Ballot) int {
		return cmp.Or(cmp.Compare(b.N, n.N), cmp.Compare(b.Leader, n.Leader))
	})
	if !found {
		list = slices.Insert(list, i, ballot{Ballot: n})
		ev.ballots[slot] = list
	}
	return &list[i]
}

// accepted adds a vote. Other nodes receive a vote only once it is durable; the voter itself sees
// it earlier.
func (ev *evidence) accepted(slot paxos.Slot, n paxos.Ballot, v paxos.Voter) {
	if v.Address == ev.header.Node {
		ev.own = append(ev.own, vote{slot, n, v})
	} else {
		ev.ballot(slot, n).accept(v)
	}
}

func (b *ballot) accept(v paxos.Voter) {
	if !slices.Contains(b.accepted, v) {
		b.accepted = append(b.accepted, v)
	}
}

func (ev *evidence) propose(where string, slot paxos.Slot, n paxos.Ballot, p paxos.Proposal) error {
	b := ev.ballot(slot, n)
	if b.proposal == nil {
		b.proposal = &value{p, where}
	} else if b.proposal.Proposal != p {
		return violated("slot %d: ballot %v has two proposals, %s and %s (%s, %s)", slot, n,
			abbreviate(b.proposal.Proposal), abbreviate(p), b.proposal.where, where)
	}
	return nil
}

func (ev *evidence) decision(where string, slot paxos.Slot, p paxos.Proposal) error {
	if was, ok := ev.decided[slot]; !ok {
		ev.decided[slot] = value{p, where}
	} else if was.Proposal != p {
		return violated("slot %d has two decisions, %s and %s (%s, %s)", slot, abbreviate(was.Proposal), abbreviate(p),
			was.where, where)
	}
	return nil
}

func (ev *evidence) state(where string, slot paxos.Slot, s *paxos.State) {
	if !slices.ContainsFunc(ev.states[slot], func(seen state) bool { return seen.Machine == s.Machine }) {
		ev.states[slot] = append(ev.states[slot], state{*s, where})
	}
}

func abbreviate(p paxos.Proposal) string { return abbrev.Truncate(p.String(), 100) }
