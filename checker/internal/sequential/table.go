package sequential

import "hash/maphash"

// A table is an immutable map. A Go map would have to be copied at each step of a model, so a history
// of many accounts would take quadratic time. The zero table is empty.
//
// It is a treap: a search tree by name, and a heap by the hash of the name. Equal tables therefore
// have the same shape, and a change copies only a path of logarithmic length.
type table[V comparable] struct {
	root *node[V]
	hash uint64 // the sum of the entries' hashes
}

type node[V comparable] struct {
	name        string
	value       V
	left, right *node[V]
}

var seed = maphash.MakeSeed()

func (n *node[V]) priority() uint64 { return maphash.String(seed, n.name) }

func (n *node[V]) hash() uint64 { return (n.priority() | 1) * maphash.Comparable(seed, n.value) }

// newTable links nodes that are sorted by name, in linear time.
func newTable[V comparable](sorted []node[V]) (t table[V]) {
	var spine []*node[V] // the path from the root to the last node
	for i := range sorted {
		n := &sorted[i]
		for len(spine) > 0 && spine[len(spine)-1].priority() < n.priority() {
			n.left, spine = spine[len(spine)-1], spine[:len(spine)-1]
		}
		if len(spine) > 0 {
			spine[len(spine)-1].right = n
		}
		spine = append(spine, n)
		t = table[V]{spine[0], t.hash + n.hash()}
	}
	return t
}

func (t table[V]) get(name string) (value V, exists bool) {
	if n := t.root.find(name); n != nil {
		return n.value, true
	}
	return value, false
}

func (t table[V]) with(name string, value V) table[V] {
	n, old := &node[V]{name: name, value: value}, t.root.find(name)
	if old == nil {
		below, above := t.root.split(name)
		return table[V]{below.join(n).join(above), t.hash + n.hash()}
	}
	n.left, n.right = old.left, old.right
	return table[V]{t.root.replace(old, n), t.hash - old.hash() + n.hash()}
}

// without removes a name, which must exist.
func (t table[V]) without(name string) table[V] {
	old := t.root.find(name)
	return table[V]{t.root.replace(old, old.left.join(old.right)), t.hash - old.hash()}
}

// first returns the lowest name. The table must not be empty.
func (t table[V]) first() string {
	n := t.root
	for n.left != nil {
		n = n.left
	}
	return n.name
}

func (t table[V]) equal(other table[V]) bool { return t.root.equal(other.root) }

func (n *node[V]) find(name string) *node[V] {
	for n != nil && n.name != name {
		if name < n.name {
			n = n.left
		} else {
			n = n.right
		}
	}
	return n
}

// withChildren returns a copy of n with other children.
func (n *node[V]) withChildren(left, right *node[V]) *node[V] {
	return &node[V]{n.name, n.value, left, right}
}

// replace returns the tree with another subtree in the place of old.
func (n *node[V]) replace(old, subtree *node[V]) *node[V] {
	switch {
	case n == old:
		return subtree
	case old.name < n.name:
		return n.withChildren(n.left.replace(old, subtree), n.right)
	}
	return n.withChildren(n.left, n.right.replace(old, subtree))
}

// split divides the tree at a name that it does not have.
func (n *node[V]) split(name string) (below, above *node[V]) {
	switch {
	case n == nil:
		return nil, nil
	case name < n.name:
		below, above = n.left.split(name)
		return below, n.withChildren(above, n.right)
	}
	below, above = n.right.split(name)
	return n.withChildren(n.left, below), above
}

// join merges the tree with one whose names are all greater.
func (n *node[V]) join(above *node[V]) *node[V] {
	switch {
	case n == nil:
		return above
	case above == nil:
		return n
	case n.priority() < above.priority():
		return above.withChildren(n.join(above.left), above.right)
	}
	return n.withChildren(n.left, n.right.join(above))
}

func (n *node[V]) equal(m *node[V]) bool {
	if n == m || n == nil || m == nil {
		return n == m
	}
	return n.name == m.name && n.value == m.value && n.left.equal(m.left) && n.right.equal(m.right)
}

// each visits the entries in the order of their names.
func (n *node[V]) each(visit func(name string, value V)) {
	if n != nil {
		n.left.each(visit)
		visit(n.name, n.value)
		n.right.each(visit)
	}
}
