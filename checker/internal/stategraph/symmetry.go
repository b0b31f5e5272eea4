package stategraph

// This file lets a search visit only one of the states that differ in nothing but the clients'
// names. It applies every renaming of the clients to a state, and takes the least of the resulting
// codes as the canonical one. A code is a list of numbers: one for each cell, which is a node with
// the messages sent to it, and a last one for the clients' answers and the crashes. The interner
// w.in assigns those numbers. Each cell is renamed only once, and the result is cached.

import (
	"slices"

	"multipaxos/checker/model"
)

// canonical returns the least code among the states that differ from s only in client names.
func (w *worker) canonical(s code) code {
	least := s
	for r := range w.renamings {
		if w.rename(s, r); slices.Compare(w.renamed, least) < 0 {
			least = slices.Clone(w.renamed)
		}
	}
	return least
}

// rename sets w.renamed to s with the clients renamed by w.renamings[r].
func (w *worker) rename(s code, r int) {
	last := len(s) - 1
	for i, id := range s[:last] {
		cache := w.cacheOf(id)
		if cache.renamed == nil {
			cache.renamed = w.renameCell(cache.cell)
		}
		w.renamed[i] = cache.renamed[r]
	}
	w.renamed[last] = s[last]
	if set := answersOf(s); set != 0 {
		w.renamed[last] = withAnswers(s[last], w.renameAnswers(set, r))
	}
}

// renameCell returns the number of the cell under each renaming.
func (w *worker) renameCell(at *cell) []uint32 {
	var renamed []uint32
	for _, to := range w.renamings {
		node := to.Node(*at.Node)
		var inbox []model.Message
		for _, m := range at.Inbox {
			inbox = append(inbox, to.Message(*m))
		}
		renamed = append(renamed, locked(w.in, func() uint32 { return w.in.cell(w.in.node(&node), w.in.inbox(inbox)) }))
	}
	return renamed
}

// renameAnswers returns the number of a set of answers under w.renamings[r].
func (w *worker) renameAnswers(set uint32, r int) uint32 {
	var renamed []model.Answer
	for _, a := range w.in.lookUpAnswers(set) {
		renamed = append(renamed, w.renamings[r].Answer(a))
	}
	slices.SortFunc(renamed, model.CompareAnswers)
	return locked(w.in, func() uint32 { return w.in.answerSet(renamed) })
}
