package space

import (
	"fmt"
	"slices"

	"multipaxos/checker/internal/intern"
)

// This file maps states that differ only by a renaming to one representative, so that the search
// visits only one of them.

// canonicalize replaces s by the least of its images under the renamings.
func (w *monotoneWorker) canonicalize(s []uint64) {
	if w.renamings == 0 {
		return
	}
	copy(w.best, s)
	for r := range w.renamings {
		if w.renameState(r, s); slices.Compare(w.image, w.best) < 0 {
			w.image, w.best = w.best, w.image
		}
	}
	copy(s, w.best)
}

// renameState stores the image of s under renaming r in w.image.
func (w *monotoneWorker) renameState(r int, s []uint64) {
	copy(w.image, s)
	for n := range w.nodes {
		w.parts[w.symmetry.RenameNode(r, n)].set(w.image, w.cachedRename(r, n, w.parts[n].get(s)))
	}
}

func (w *monotoneWorker) cachedRename(r, n int, e uint32) uint32 {
	list := &w.renamed[r*w.nodes+n]
	for len(*list) <= int(e) {
		*list = append(*list, make([]uint32, len(*list)+1024)...)
	}
	if (*list)[e] == 0 {
		(*list)[e] = w.renameExtended(r, n, e) + 1
	}
	return (*list)[e] - 1
}

// renameExtended returns the image of node n's extended state e under renaming r. It is a state of
// the renamed node.
func (m *monotone) renameExtended(r, n int, e uint32) uint32 {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer m.logLookup(m, m.size(), lookup{Kind: lookupRename, A: uint32(r), B: uint32(n), C: e})
	x := &m.extended[n].list[e]
	if x.renamed == nil {
		x.renamed = make([]uint32, m.renamings)
	}
	if x.renamed[r] == 0 {
		to := m.symmetry.RenameNode(r, n)
		id := m.extend(to, m.renameBase(r, n, x.base), m.renameSet(r, n, to, x.sent))
		m.extended[n].list[e].renamed[r] = id + 1 // extend may have moved the list
	}
	return m.extended[n].list[e].renamed[r] - 1
}

// renameBase repeats the step that first led to the base b under the new names.
func (m *monotone) renameBase(r, n int, b uint32) uint32 {
	from := m.memo.nodes[n].bases[b]
	if from.renamed == nil {
		from.renamed = make([]uint32, m.renamings)
	}
	if from.renamed[r] == 0 {
		from.renamed[r] = m.renameStep(r, n, from.origin) + 1
	}
	return from.renamed[r] - 1
}

func (m *monotone) renameStep(r, n int, from origin) uint32 {
	to := m.symmetry.RenameNode(r, n)
	if from.base == none {
		return 0 // The initial state is the first base of every node.
	}
	before := m.renameBase(r, n, from.base)
	if from.message != none {
		if t := m.receive(to, before, m.renameMessage(r, from.message)); t.taken {
			return t.to
		}
	} else {
		action := m.symmetry.RenameChoice(r, from.action)
		for _, step := range m.choices(to, before) {
			if t := m.memo.nodes[to].steps[step]; t.action == action {
				return t.to
			}
		}
	}
	panic(&ModelError{fmt.Errorf(
		"renaming %d is not a symmetry: N%d can take the step %q, but N%d cannot take its image",
		r, n+1, from.action, to+1)})
}

func (m *monotone) renameMessage(r int, id uint32) uint32 {
	return m.message(m.symmetry.RenameMessage(r, &m.messages[id]))
}

// renameSet returns the image of a set of messages that node n has sent, as a set of node to.
func (m *monotone) renameSet(r, n, to int, sent uint32) uint32 {
	var list []uint32
	for _, id := range m.extended[n].sent.Members[sent] {
		list = append(list, m.renameMessage(r, id))
	}
	slices.Sort(list)
	return m.extended[to].sent.ID(list)
}

// StandsFor returns the number of states that an exploration without Symmetry would visit: the sum
// of the orbits of the visited states. It panics unless the network is the default one and the
// Outcome is Exact.
func (v *Visited) StandsFor() (states int) {
	w, ok := v.search.space.worker().(*monotoneWorker)
	if !ok || w.width != 1 {
		panic("space: StandsFor requires the default network and states of one word")
	}
	for i := range intern.Shards {
		for words := range slices.Chunk(v.search.table.Words(i), 2) {
			states += w.orbitSize(stateOf(words[0]))
		}
	}
	return states
}

func (w *monotoneWorker) orbitSize(state uint64) int {
	images := map[uint64]bool{state: true}
	for r := range w.renamings {
		w.renameState(r, []uint64{state})
		images[w.image[0]] = true
	}
	return len(images)
}

// stateOf inverts search.key for a state of one word.
func stateOf(key uint64) uint64 {
	unshift := func(x uint64, shift uint) uint64 { // the inverse of x ^ x>>shift
		for y := x; ; {
			next := x ^ y>>shift
			if next == y {
				return y
			}
			y = next
		}
	}
	return unshift(unshift(unshift(key, 31)*0x319642b2d24d8ec3, 27)*0x96de1b173f119089, 30) - keyOffset
}
