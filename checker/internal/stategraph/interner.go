package stategraph

// This file gives each distinct part of a state a small number, which is called interning. A search
// visits millions of states, but they are made of far fewer nodes and messages. With numbers for
// those parts, a state takes a few words, and is cheap to compare. A cell is the largest such part:
// one node with the messages sent to it.

import (
	"encoding/binary"
	"slices"
	"sync"

	"multipaxos/checker/model"
)

// An interner assigns equal numbers to equal parts of states. Workers share it, and consult it only
// for parts that are new to them. Unless a method says otherwise, its caller holds the lock.
type interner struct {
	mu               sync.RWMutex
	checksInvariants bool // invariants are checked, so cells need their derived fields

	// The number of each part, by its encoding.
	nodes    map[string]uint32
	messages map[string]uint32
	cells    map[string]uint32
	sets     map[string]uint32 // sets of messages to one node
	answers  map[string]uint32 // sets of answers

	// The parts, by number.
	nodeAt    []*model.Node
	messageAt []*model.Message
	cellAt    []*cell
	setAt     [][]uint32
	answersAt [][]model.Answer
}

// A cell is a model.Cell with the numbers of its parts.
type cell struct {
	model.Cell
	node  uint32
	inbox []uint32 // ascending
}

func newInterner() *interner {
	in := &interner{nodes: map[string]uint32{}, messages: map[string]uint32{}, cells: map[string]uint32{},
		sets: map[string]uint32{}, answers: map[string]uint32{}}
	in.answerSet(nil) // the empty set gets the number 0
	return in
}

// internKey returns the number of key. If key is new, it gets the next number, and newPart is
// called for the part to keep.
func internKey[T any](numbers map[string]uint32, parts *[]T, key []byte, newPart func() T) uint32 {
	if n, ok := numbers[string(key)]; ok {
		return n
	}
	n := uint32(len(*parts))
	numbers[string(key)] = n
	*parts = append(*parts, newPart())
	return n
}

func (in *interner) node(x *model.Node) uint32 {
	return internKey(in.nodes, &in.nodeAt, []byte(x.Key()), func() *model.Node {
		kept := x.Clipped() // a copy that all workers can share
		return &kept
	})
}

func (in *interner) message(m *model.Message) uint32 {
	return internKey(in.messages, &in.messageAt, []byte(m.Key()), func() *model.Message {
		kept := m.Clipped()
		return &kept
	})
}

// inbox interns messages, and returns their numbers as a sorted set.
func (in *interner) inbox(messages []model.Message) []uint32 {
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

// key encodes numbers as the key of a map.
func key(numbers []uint32) []byte {
	b := make([]byte, 0, 4*len(numbers)+4)
	for _, n := range numbers {
		b = binary.LittleEndian.AppendUint32(b, n)
	}
	return b
}

// cell returns the number of a cell. The caller must never change inbox again.
func (in *interner) cell(node uint32, inbox []uint32) uint32 {
	parts := binary.LittleEndian.AppendUint32(key(inbox), node)
	return internKey(in.cells, &in.cellAt, parts, func() *cell {
		at := &cell{Node: in.nodeAt[node], node: node, inbox: inbox}
		for _, m := range inbox {
			at.Inbox = append(at.Inbox, in.messageAt[m])
		}
		if in.checksInvariants {
			at.DeriveFields()
		}
		return at
	})
}

func (in *interner) set(inbox []uint32) uint32 {
	return internKey(in.sets, &in.setAt, key(inbox), func() []uint32 { return inbox })
}

func (in *interner) answerSet(set []model.Answer) uint32 {
	var encoded []byte
	for _, a := range set {
		encoded = append(encoded, a.Key()...)
	}
	return internKey(in.answers, &in.answersAt, encoded, func() []model.Answer { return set })
}

// locked runs f with the lock held.
func locked[T any](in *interner, f func() T) T {
	in.mu.Lock()
	defer in.mu.Unlock()
	return f()
}

// lookUpCell and lookUpAnswers may be called without the lock.
func (in *interner) lookUpCell(id uint32) *cell {
	in.mu.RLock()
	defer in.mu.RUnlock()
	return in.cellAt[id]
}

func (in *interner) lookUpAnswers(id uint32) []model.Answer {
	in.mu.RLock()
	defer in.mu.RUnlock()
	return in.answersAt[id]
}
