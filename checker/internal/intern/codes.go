package intern

import "slices"

// Codes gives each distinct list of a fixed length a number, in the order in which the lists are
// added. A model checker uses it for its states, each of which is such a list, called a code. The
// lists are stored in one block without pointers, which the garbage collector need not scan.
type Codes struct {
	width int      // width is the length of each list.
	codes []uint32 // codes holds all lists, one after the other.
	slots []uint32 // slots is a hash table of 1 + the number of a list; 0 marks a free slot.
}

// NewCodes returns an empty Codes for lists of the given length.
func NewCodes(width int) *Codes { return &Codes{width: width, slots: make([]uint32, 64)} }

// Len returns the number of lists.
func (t *Codes) Len() int { return len(t.codes) / t.width }

// At returns the list with the given number. The caller must not modify it.
func (t *Codes) At(id uint32) []uint32 { return t.codes[int(id)*t.width:][:t.width:t.width] }

// Add returns the number of a list, and reports whether the list is new.
func (t *Codes) Add(code []uint32) (id uint32, isNew bool) {
	slot := t.find(code)
	if id := t.slots[slot]; id != 0 {
		return id - 1, false
	}
	id = uint32(t.Len())
	t.codes = append(t.codes, code...)
	t.slots[slot] = id + 1
	if 3*t.Len() > 2*len(t.slots) {
		t.slots = make([]uint32, 2*len(t.slots))
		for i := range uint32(t.Len()) {
			t.slots[t.find(t.At(i))] = i + 1
		}
	}
	return id, true
}

// find returns the slot of a list, or the free slot for it.
func (t *Codes) find(code []uint32) int {
	hash, mask := uint64(1), len(t.slots)-1
	for _, n := range code {
		hash = Mix(hash ^ uint64(n))
	}
	at := int(hash) & mask
	for t.slots[at] != 0 && !slices.Equal(code, t.At(t.slots[at]-1)) {
		at = (at + 1) & mask
	}
	return at
}
