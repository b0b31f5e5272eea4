package model

// This file limits the size of a catch-up response: the Decisions, or the Welcome (a checkpoint and
// the decisions after it), with which a Replica brings a lagging node up to date. The TLA+
// specification lets a response cover any number of slots that its constant BatchSizes allows. The
// protocol's code counts bytes too. So to compare a trace exactly, the Go specification counts the
// same bytes, wherever it knows the commands' inputs.

import "cmp"

// CatchupBatch is the maximum number of Decisions in one catch-up response.
const CatchupBatch = 64

// catchupBytes is the size of the commands' inputs at which a response ends. catchupLimit returns
// it, except for old traces, which had no limit.
const catchupBytes = 256 << 10

// decisionCost is the bytes that a decision counts besides its input against Config.CatchupWindow,
// an optional limit on the bytes of a response of Decisions.
const decisionCost = 256

// responseEnd returns the end of the range of slots, from slot on, that fits into a response of
// Decisions.
func (c *Config) responseEnd(x *Node, slot int) int {
	if c.CatchupWindow <= 0 {
		return c.catchupEnd(x, slot)
	}
	size := 0
	for _, e := range x.Replica.Decisions.From(slot) {
		if size += len(e.Value.Input) + decisionCost; size >= c.CatchupWindow {
			return e.Slot + 1
		}
	}
	return x.Replica.Decisions.Last() + 1
}

// catchupEnd returns the end of the range of slots, from slot on, that fits into a Welcome, or into
// any catch-up response if there is no CatchupWindow.
func (c *Config) catchupEnd(x *Node, slot int) int {
	size, end := 0, slot+cmp.Or(c.Batch, CatchupBatch)
	for _, e := range x.Replica.Decisions.From(slot).Below(end) {
		if size += len(e.Value.Input); size >= c.catchupLimit() {
			return e.Slot + 1
		}
	}
	return end
}
