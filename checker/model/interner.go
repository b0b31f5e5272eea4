package model

import (
	"encoding/binary"
	"slices"
	"sync"
)

// An interner assigns equal numbers to equal parts of states. Workers share it, and consult it only
// for parts that are new to them.
type interner struct {
	mu               sync.RWMutex
	checksInvariants bool // invariants are checked, so cells need their derived fields
	nodes            map[string]uint32
	messages         map[string]uint32
	cells            map[string]uint32
	sets             map[string]uint32 // sets of messages to one node
	answers          map[string]uint32 // sets of answers

	nodeAt    []*Node
	messageAt []*Message
	cellAt    []*Cell
	setAt     [][]uint32
	answersAt [][]Answer
}

func newInterner() *interner {
	in := &interner{nodes: map[string]uint32{}, messages: map[string]uint32{}, cells: map[string]uint32{},
		sets: map[string]uint32{}, answers: map[string]uint32{}}
	in.answerSet(nil)
	return in
}

// internKey returns the number of key, and assigns the next one if key is new. The caller holds the
// lock.
func internKey[T any](numbers map[string]uint32, at *[]T, key []byte, made func(number uint32) T) uint32 {
	if n, ok := numbers[string(key)]; ok {
		return n
	}
	n := uint32(len(*at))
	numbers[string(key)] = n
	*at = append(*at, made(n))
	return n
}

func (in *interner) node(x *Node) uint32 {
	return internKey(in.nodes, &in.nodeAt, x.encode(nil), func(uint32) *Node {
		kept := x.clipped()
		return &kept
	})
}

func (in *interner) message(m *Message) uint32 {
	return internKey(in.messages, &in.messageAt, m.encode(nil), func(uint32) *Message {
		kept := m.clipped()
		return &kept
	})
}

// clipped returns n without its output and with clipped tables, which any worker may then extend.
func (n Node) clipped() Node {
	n.Acceptor.Accepted = slices.Clip(n.Acceptor.Accepted)
	n.Replica.Proposals = slices.Clip(n.Replica.Proposals)
	n.Replica.Decisions = slices.Clip(n.Replica.Decisions)
	n.Replica.MachineState = n.Replica.MachineState.clipped()
	n.Replica.Told = slices.Clip(n.Replica.Told)
	n.Leader.Proposals = slices.Clip(n.Leader.Proposals)
	n.Scout.AcceptedProposals = slices.Clip(n.Scout.AcceptedProposals)
	n.Commanders = slices.Clip(n.Commanders)
	n.Bootstrap.Decisions = slices.Clip(n.Bootstrap.Decisions)
	n.Seed.Disks = slices.Clip(n.Seed.Disks)
	n.Disk.State = n.Disk.State.clipped()
	n.Disk.Log.Accepted = slices.Clip(n.Disk.Log.Accepted)
	n.Out, n.Answers = nil, nil
	return n
}

func (s MachineState) clipped() MachineState {
	s.Sessions = slices.Clip(s.Sessions)
	s.Votes = slices.Clip(s.Votes)
	return s
}

// inbox interns messages, and returns their numbers as a sorted set.
func (in *interner) inbox(messages []Message) []uint32 {
	var numbers []uint32
	for i := range messages {
		numbers = append(numbers, in.message(&messages[i]))
	}
	return sortedSet(numbers)
}

func sortedSet(numbers []uint32) []uint32 {
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

func key(numbers []uint32) []byte {
	b := make([]byte, 0, 4*len(numbers)+4)
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint32(b, n)
	}
	return b
}

// cell returns the number of a cell. The caller holds the lock, and never changes inbox again.
func (in *interner) cell(node uint32, inbox []uint32) uint32 {
	places := key(inbox)
	return internKey(in.cells, &in.cellAt, binary.LittleEndian.AppendUint32(places, node), func(id uint32) *Cell {
		at := &Cell{Node: in.nodeAt[node], id: id, node: node, inbox: inbox}
		for _, m := range inbox {
			at.Inbox = append(at.Inbox, in.messageAt[m])
		}
		if in.checksInvariants {
			at.deriveFields()
		}
		return at
	})
}

func (in *interner) set(inbox []uint32) uint32 {
	return internKey(in.sets, &in.setAt, key(inbox), func(uint32) []uint32 { return inbox })
}

func (in *interner) answerSet(set []Answer) uint32 {
	return internKey(in.answers, &in.answersAt, appendList(nil, set, Answer.encode),
		func(uint32) []Answer { return set })
}

// locked runs f with the lock held.
func locked[T any](in *interner, f func() T) T {
	in.mu.Lock()
	defer in.mu.Unlock()
	return f()
}

// lookCell and lookAnswers may be called without the lock.
func (in *interner) lookCell(id uint32) *Cell {
	in.mu.RLock()
	defer in.mu.RUnlock()
	return in.cellAt[id]
}

func (in *interner) lookAnswers(id uint32) []Answer {
	in.mu.RLock()
	defer in.mu.RUnlock()
	return in.answersAt[id]
}
