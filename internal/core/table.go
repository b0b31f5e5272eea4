package core

import "slices"

// args holds the arguments of a function. The elements of every sort are numbered from 0; false is
// 0 and true is 1.
type args [4]int32

// A table stores a function of up to three arguments whose value is 0 almost everywhere. It has one
// row for each combination of all arguments but the last.
type table struct {
	arity  int
	dense  []row             // up to two arguments
	sparse map[[2]int32]*row // three arguments
}

// A row holds the values from index base on. Its first and last cells are not 0.
type row struct {
	base  int32
	cells []int32
}

// find returns the row for a, which may be nil, and the index of a in it.
func (t *table) find(a args) (*row, int32) {
	if t.arity == 3 {
		return t.sparse[[2]int32{a[0], a[1]}], a[2]
	}
	i, j := a[0], a[1]
	if t.arity < 2 {
		i, j = 0, a[0]
	}
	if int(i) >= len(t.dense) {
		return nil, j
	}
	return &t.dense[i], j
}

func (t *table) get(a args) int32 {
	r, i := t.find(a)
	if r == nil || uint32(i-r.base) >= uint32(len(r.cells)) {
		return 0
	}
	return r.cells[i-r.base]
}

func (t *table) set(a args, v int32) {
	r, i := t.find(a)
	switch {
	case r != nil:
	case t.arity == 3:
		if t.sparse == nil {
			t.sparse = map[[2]int32]*row{}
		}
		r = new(row)
		t.sparse[[2]int32{a[0], a[1]}] = r
	default:
		for r == nil {
			t.dense = append(t.dense, row{})
			r, _ = t.find(a)
		}
	}
	r.set(i, v)
}

// extent returns an interval of last arguments outside of which the row for a is 0.
func (t *table) extent(a args) interval {
	r, _ := t.find(a)
	if r == nil {
		return interval{}
	}
	return interval{r.base, r.base + int32(len(r.cells))}
}

func (r *row) set(i, v int32) {
	switch {
	case len(r.cells) == 0:
		r.base = i
	case i < r.base:
		r.base, r.cells = i, slices.Insert(r.cells, 0, make([]int32, r.base-i)...)
	}
	for int(i-r.base) >= len(r.cells) {
		r.cells = append(r.cells, 0)
	}
	r.cells[i-r.base] = v
	for len(r.cells) > 0 && r.cells[len(r.cells)-1] == 0 {
		r.cells = r.cells[:len(r.cells)-1]
	}
	for len(r.cells) > 0 && r.cells[0] == 0 {
		r.base, r.cells = r.base+1, r.cells[1:]
	}
}
