package stategraph

// This file applies the reduction of spec/Reduction.tla after each step: every cell, which is a
// node with the messages sent to it, keeps only the messages that can still have an effect.
// model.Config.Useful decides which those are, and this file caches its results.
//
// The result depends on other cells in one way. A Prepare that an Acceptor has promised is open
// while its sender waits for the Promise, and only then is it kept.
//
// Cells and messages are given by their numbers. w.unreduced is the state after the step, with a
// cell for each node. A cell's cache lists its promised Prepares.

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
//	bit k+1   the sender of cache.prepares[k] still waits for the Promise
func (w *worker) reduceCell(i int, mayCrash bool) uint32 {
	cache := w.cacheOf(w.unreduced[i])
	inputs := uint32(0)
	if mayCrash {
		inputs = 1
	}
	for k, p := range cache.prepares {
		if w.isOpen(w.cacheOf(w.unreduced[p.from]), p.promise) {
			inputs |= 2 << k
		}
	}
	return intern.Memoize(&cache.reduced, inputs, func() uint32 { return w.useful(cache, mayCrash, inputs) })
}

// useful computes the result that reduceCell caches.
func (w *worker) useful(cache *cellCache, mayCrash bool, inputs uint32) uint32 {
	if len(cache.prepares) > 30 {
		panic("stategraph: more than 30 Prepares of one ballot at one node")
	}
	at := cache.cell
	open := func(m *model.Message) bool {
		for k, p := range cache.prepares {
			if at.Inbox[slices.Index(at.inbox, p.prepare)] == m {
				return inputs&(2<<k) != 0
			}
		}
		panic("stategraph: a Prepare of the promised ballot is missing from cellCache.prepares")
	}
	kept := w.c.Useful(at.Node, at.Inbox, mayCrash, open)
	return locked(w.in, func() uint32 { return w.in.cell(at.node, w.in.inbox(kept)) })
}

// isOpen reports whether a Promise has not been sent to the sender of its Prepare, and would count
// there.
func (w *worker) isOpen(sender *cellCache, promise uint32) bool {
	return intern.Memoize(&sender.open, promise, func() bool {
		m := locked(w.in, func() *model.Message { return w.in.messageAt[promise] })
		return !slices.Contains(sender.cell.inbox, promise) && w.c.PromiseCounts(sender.cell.Node, m)
	})
}
