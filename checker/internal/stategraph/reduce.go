package stategraph

// This file applies the reduction of spec/Reduction.tla after each step: every cell, which is a
// node with the messages sent to it, keeps only the messages that can still have an effect.
// model.Config.Useful decides which those are, and this file caches its results.
//
// The result depends on other cells in one way. A Prepare that an Acceptor has promised is open
// while its sender waits for the Promise, and only then is it kept.

import (
	"slices"

	"multipaxos/checker/internal/intern"
	"multipaxos/checker/model"
)

// A promisedPrepare is a Prepare of the ballot that its receiver has promised.
type promisedPrepare struct {
	prepare, promise uint32 // the numbers of the Prepare, and of the Promise that it would get
	from             uint32 // the index of its sender
}

// reduceCell returns cell i of w.unreduced with only the useful messages. The result is cached
// under a bit mask of the inputs from outside the cell:
//
//	bit 0     a node may still crash
//	bit k+1   the sender of v.prepares[k] still waits for the Promise
func (w *worker) reduceCell(i int, mayCrash bool) uint32 {
	v := w.cacheOf(w.unreduced[i])
	inputs := uint32(0)
	if mayCrash {
		inputs = 1
	}
	for k, a := range v.prepares {
		if w.isOpen(w.cacheOf(w.unreduced[a.from]), a.promise) {
			inputs |= 2 << k
		}
	}
	return intern.Memoize(&v.reduced, inputs, func() uint32 { return w.useful(v, mayCrash, inputs) })
}

// useful computes the result that reduceCell caches.
func (w *worker) useful(v *cellCache, mayCrash bool, inputs uint32) uint32 {
	if len(v.prepares) > 30 {
		panic("stategraph: more than 30 Prepares of one ballot at one node")
	}
	at := v.cell
	open := func(m *model.Message) bool {
		for k, a := range v.prepares {
			if at.Inbox[slices.Index(at.inbox, a.prepare)] == m {
				return inputs&(2<<k) != 0
			}
		}
		panic("stategraph: a Prepare of the promised ballot is missing from cellCache.prepares")
	}
	kept := w.c.Useful(at.Node, at.Inbox, mayCrash, open)
	return locked(w.in, func() uint32 { return w.in.cell(at.node, w.in.inbox(kept)) })
}

// isOpen reports whether a Promise has not been sent to v, and would count there.
func (w *worker) isOpen(v *cellCache, number uint32) bool {
	return intern.Memoize(&v.open, number, func() bool {
		m := locked(w.in, func() *model.Message { return w.in.messageAt[number] })
		return !slices.Contains(v.cell.inbox, number) && w.c.PromiseCounts(v.cell.Node, m)
	})
}
