package intern

import (
	"math/bits"
	"sync"
)

// Visited is the set of states that a model checker has visited. It holds only a 64-bit key of each
// state, which must be nonzero and well mixed, and the key of the state's parent, from which a
// counterexample is rebuilt.
//
// It is a hash table with linear probing, divided into shards so that goroutines rarely wait for
// each other. A shard that has grown is between half and four fifths full. Add, Insert and Size may
// be called concurrently.
type Visited struct{ shards [Shards]shard }

const (
	shardBits = 7
	// Shards is the number of shards. Each has its own lock.
	Shards = 1 << shardBits
)

type shard struct {
	mu    sync.Mutex
	slots []slot
	used  int
	sink  uint64   // sink keeps the prefetching loads of insert from being optimized away.
	_     [64]byte // The padding prevents false sharing.
}

// A slot holds one visited state. The key 0 marks a free slot.
type slot struct{ key, parent uint64 }

// NewVisited returns an empty set.
func NewVisited() *Visited {
	t := &Visited{}
	for i := range t.shards {
		t.shards[i].slots = make([]slot, 64)
	}
	return t
}

// ShardOf returns the shard of a key: its highest bits. The next bits give the slot, so a shard is
// nearly sorted and can be grown in one sequential pass.
func ShardOf(key uint64) int { return int(key >> (64 - shardBits)) }

// home returns the slot at which the search for a key begins, in a shard of n slots.
func home(key uint64, n int) int {
	high, _ := bits.Mul64(key<<shardBits, uint64(n))
	return int(high)
}

// Add adds a state, and reports whether it is new.
func (t *Visited) Add(key, parent uint64) bool {
	return len(t.Insert(ShardOf(key), []uint64{key}, []uint64{parent}, nil)) > 0
}

// Insert adds keys that all belong to one shard, with their parents. It appends the indexes of the
// new keys to fresh, and returns the result.
func (t *Visited) Insert(shard int, keys, parents []uint64, fresh []int32) []int32 {
	s := &t.shards[shard]
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.insert(keys, parents, fresh)
}

func (s *shard) insert(keys, parents []uint64, fresh []int32) []int32 {
	for 5*(s.used+len(keys)) > 4*len(s.slots) { // It would be more than four fifths full.
		s.grow()
	}
	const batch = 16
	var at [batch]int
	for start := 0; start < len(keys); start += batch {
		n := min(batch, len(keys)-start)
		var touched uint64
		for i := range n { // These loads are independent, so their cache misses overlap.
			at[i] = home(keys[start+i], len(s.slots))
			touched |= s.slots[at[i]].key
		}
		s.sink = touched
		for i := range n {
			if s.put(at[i], keys[start+i], parents[start+i]) {
				fresh = append(fresh, int32(start+i))
			}
		}
	}
	return fresh
}

// put adds a key, and reports whether it is new.
func (s *shard) put(at int, key, parent uint64) bool {
	for {
		switch s.slots[at].key {
		case key:
			return false
		case 0:
			s.slots[at] = slot{key, parent}
			s.used++
			return true
		}
		if at++; at == len(s.slots) {
			at = 0
		}
	}
}

// grow enlarges a shard by 60 percent.
func (s *shard) grow() {
	old := s.slots
	s.slots, s.used = make([]slot, len(old)*8/5), 0
	for _, o := range old {
		if o.key != 0 {
			s.put(home(o.key, len(s.slots)), o.key, o.parent)
		}
	}
}

// Parent returns the key of the state from which a state was first reached.
func (t *Visited) Parent(key uint64) uint64 { return t.find(key).parent }

// Has reports whether a state was visited.
func (t *Visited) Has(key uint64) bool { return t.find(key).key == key }

// find returns the slot of a state, or a free one if it was not visited.
func (t *Visited) find(key uint64) slot {
	s := &t.shards[ShardOf(key)]
	for at := home(key, len(s.slots)); ; at = (at + 1) % len(s.slots) {
		if s.slots[at].key == key || s.slots[at].key == 0 {
			return s.slots[at]
		}
	}
}

// Size returns the number of states and the size of the table in bytes.
func (t *Visited) Size() (states, bytes int) {
	for i := range t.shards {
		s := &t.shards[i]
		s.mu.Lock()
		states += s.used
		bytes += 16 * len(s.slots)
		s.mu.Unlock()
	}
	return states, bytes
}

// Words lists the visited states of a shard: each key, followed by its parent's.
func (t *Visited) Words(shard int) []uint64 {
	s := &t.shards[shard]
	list := make([]uint64, 0, 2*s.used)
	for _, slot := range s.slots {
		if slot.key != 0 {
			list = append(list, slot.key, slot.parent)
		}
	}
	return list
}

// Room returns the capacity of a shard.
func (t *Visited) Room(shard int) int { return len(t.shards[shard].slots) }

// Reserve empties a shard, and gives it a capacity.
func (t *Visited) Reserve(shard, room int) {
	t.shards[shard].slots, t.shards[shard].used = make([]slot, max(64, room)), 0
}
