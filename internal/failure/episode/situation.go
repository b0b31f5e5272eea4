package episode

import (
	"math/bits"

	"multipaxos/impl/paxos"
)

// A situation classifies a message by how it relates to its receiver, as in "a late Promise from a
// replaced disk reaches a Scout during a membership change". Code coverage sees each of these
// conditions alone, and only where the code tests it; a bug is often a test that is missing. Each
// [SlotState] is a situation, too.
const situationBits = 12

// Situations is a set of hashed situations.
type Situations [1 << situationBits / 64]uint64

func (s *Situations) add(situation uint32) {
	hash := situation * 0x9e3779b1 >> (32 - situationBits)
	s[hash/64] |= 1 << (hash % 64)
}

// fields are the parts of a message that matter for its situation. Those that it lacks are zero.
type fields struct {
	kind   kind
	ballot paxos.Ballot
	slot   paxos.Slot
	disk   paxos.DiskID
}

func describe(m paxos.Message) fields {
	switch m := m.(type) {
	case paxos.Propose:
		return fields{kind: propose, slot: m.Slot}
	case paxos.Prepare:
		return fields{kind: prepare, ballot: m.BallotNum, slot: m.Slot}
	case paxos.Promise:
		return fields{kind: promise, ballot: m.BallotNum, slot: m.AcceptedProposals.Last(), disk: m.Disk}
	case paxos.Accept:
		return fields{kind: accept, ballot: m.BallotNum, slot: m.Slot}
	case paxos.Accepted:
		return fields{kind: accepted, ballot: m.BallotNum, slot: m.Slot, disk: m.Disk}
	case paxos.Preempted:
		return fields{kind: preempted, ballot: m.PreemptedBy, slot: m.Slot}
	case paxos.Decision:
		return fields{kind: decision, slot: m.Slot}
	case paxos.Active:
		return fields{kind: active, ballot: m.BallotNum}
	case paxos.Join:
		return fields{kind: join, disk: m.Disk}
	case paxos.Welcome:
		return fields{kind: welcome, slot: m.Slot}
	case paxos.Ask:
		return fields{kind: ask}
	case paxos.Told:
		return fields{kind: told, slot: m.Slot, disk: m.Disk}
	}
	return fields{}
}

// situationOf returns the situation in which the node n receives a message.
func situationOf(n *paxos.Node, e paxos.Envelope, late bool) uint32 {
	m := describe(e.Message)
	conditions := []bool{late}
	if n != nil && n.Replica != nil {
		r := n.Replica
		conditions = append(conditions,
			m.slot != 0 && m.slot < r.First,
			m.slot != 0 && r.Decided(m.slot),
			m.disk != 0 && m.disk != r.Voters.DiskOf(e.From),
			r.Voters.Members(r.Slot) != r.Voters.MembersFrom(r.Slot),
			r.Voters.Votes(n.Self, n.Disk, r.Slot))
	}
	if n != nil && n.Acceptor != nil && n.Leader != nil {
		promised := n.Acceptor.BallotNum
		conditions = append(conditions,
			m.ballot != paxos.NullBallot && m.ballot.Less(promised),
			promised.Less(m.ballot),
			n.Acceptor.Accepted.Has(m.slot),
			n.Leader.Active,
			n.Leader.Scout != nil)
	}
	return encode(m.kind, conditions...)
}

func encode(k kind, conditions ...bool) uint32 {
	code := uint32(k)
	for i, holds := range conditions {
		if holds {
			code |= 16 << i
		}
	}
	return code
}

// Reward reports the situations to Go's fuzzer, which then keeps each input that reaches a new one.
//
// The fuzzer has no interface for that: it only counts the branches that an input takes. So each
// situation gets a branch of its own. The compiler makes a copy of a generic function for each
// array type, and each of the four levels below multiplies the copies of the last function by four.
func (s *Situations) Reward() {
	for i, word := range s {
		for ; word != 0; word &= word - 1 {
			level1[byte](i*64 + bits.TrailingZeros64(word))
		}
	}
}

func level1[T any](n int) {
	[...]func(int){level2[[0]T], level2[[1]T], level2[[2]T], level2[[3]T]}[n%4](n / 4)
}

func level2[T any](n int) {
	[...]func(int){level3[[0]T], level3[[1]T], level3[[2]T], level3[[3]T]}[n%4](n / 4)
}

func level3[T any](n int) {
	[...]func(int){level4[[0]T], level4[[1]T], level4[[2]T], level4[[3]T]}[n%4](n / 4)
}

func level4[T any](n int) {
	[...]func(int){branch[[0]T], branch[[1]T], branch[[2]T], branch[[3]T]}[n%4](n / 4)
}

// branch has a branch for each n below 16.
//
//go:noinline
func branch[T any](n int) {
	switch n {
	case 0:
	case 1:
	case 2:
	case 3:
	case 4:
	case 5:
	case 6:
	case 7:
	case 8:
	case 9:
	case 10:
	case 11:
	case 12:
	case 13:
	case 14:
	case 15:
	}
}
