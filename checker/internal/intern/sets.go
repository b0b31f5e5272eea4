package intern

import (
	"encoding/binary"
	"slices"
)

// Sets gives each distinct list of numbers a number of its own, so that a model checker can store a
// set of messages as one word, and compare two sets in one step. The empty list has the number 0.
// Union, Sum and Without treat lists as sets or multisets, and need them sorted.
type Sets struct {
	Members [][]uint32        // Members holds each list at its number.
	ids     map[string]uint32 // ids has the number of each list, by its encoding.
	merged  map[uint64]uint32 // merged caches the results of merge.
	key     []byte            // key is the encoding of the last list looked up.
}

// NewSets returns a Sets that holds only the empty list.
func NewSets() *Sets {
	s := &Sets{ids: map[string]uint32{}, merged: map[uint64]uint32{}}
	s.ID(nil)
	return s
}

// ID returns the number of a list, and adds the list if it is new.
func (s *Sets) ID(list []uint32) uint32 {
	if id, ok := s.Find(list); ok {
		return id
	}
	id := uint32(len(s.Members))
	s.Members = append(s.Members, slices.Clone(list))
	s.ids[string(s.key)] = id // Find has left the encoding in key.
	return id
}

// Find returns the number of a list, and reports whether it has one.
func (s *Sets) Find(list []uint32) (id uint32, ok bool) {
	s.key = s.key[:0]
	for _, m := range list {
		s.key = binary.AppendUvarint(s.key, uint64(m))
	}
	id, ok = s.ids[string(s.key)]
	return id, ok
}

// Union returns the union of the sets a and b.
func (s *Sets) Union(a, b uint32) uint32 {
	if a == b {
		return a
	}
	return s.merge(a, b, true)
}

// Sum returns the sum of the multisets a and b.
func (s *Sets) Sum(a, b uint32) uint32 { return s.merge(a, b, false) }

// merge returns the number of two lists together, without duplicates if isUnion is set. It caches
// its results, so one Sets must not be used for both Union and Sum.
func (s *Sets) merge(a, b uint32, isUnion bool) uint32 {
	switch {
	case b == 0:
		return a
	case a == 0:
		return b
	}
	pair := uint64(a)<<32 | uint64(b)
	if u, ok := s.merged[pair]; ok {
		return u
	}
	list := slices.Concat(s.Members[a], s.Members[b])
	slices.Sort(list)
	if isUnion {
		list = slices.Compact(list)
	}
	u := s.ID(list)
	s.merged[pair] = u
	return u
}
