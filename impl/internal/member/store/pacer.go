package store

import "time"

// Pacer decides how large the open transaction of a store, the application's database, may grow
// before it is committed. Commands and queries wait during a commit, so the Pacer keeps commits
// near a target duration, by measuring them.
//
// Part of a commit's duration does not depend on its size: a few fsyncs, and writing the mark,
// which is the member's own record in each commit. If that part alone misses the target, small
// commits would only lower the throughput. The target therefore rises to a multiple of the fixed
// part.
//
// Invariant: Budget is at most the limit of NewPacer, and at most the larger of maxBudget and
// markFactor times the mark.
type Pacer struct {
	limit    int
	budget   int
	markSize int
	fixed    time.Duration // estimates the duration of an empty commit
}

const (
	// Budgets are in the units of Machine.Cost.
	minBudget     = 128 << 10
	initialBudget = 1 << 20
	maxBudget     = 8 << 20

	// Every commit writes the whole mark, so the budget may grow to this multiple of its size.
	markFactor = 8
	// The target is at least this multiple of a commit's fixed part.
	fixedFactor = 3
	// The estimate of the fixed part loses this fraction with each commit, until it is measured
	// again. Otherwise a disk that was slow once would cause long pauses for ever.
	fixedDecay = 64
)

// NewPacer returns a Pacer whose budget never exceeds limit.
func NewPacer(limit int) *Pacer { return &Pacer{limit: limit, budget: min(initialBudget, limit)} }

// Budget returns the Machine.Cost at which the open transaction is to be committed, also while the
// log is replayed. The rest of a batch, and decisions that have waited behind a gap, may exceed it.
func (p *Pacer) Budget() int { return p.budget }

// A Commit is the measurement of one commit.
type Commit struct {
	Cost     int
	MarkSize int
	Took     time.Duration
}

// Observe adapts the budget to a commit.
func (p *Pacer) Observe(c Commit, target time.Duration) {
	if p.budget <= p.lowest() {
		p.fixed = c.Took
	} else {
		p.fixed = min(c.Took, p.fixed-p.fixed/fixedDecay)
	}
	target = max(target, fixedFactor*p.fixed)

	// One measurement may be an outlier, so it changes the budget by a factor of two at most. A small
	// commit, such as that for a backup, says nothing about how long a full one takes.
	if c.Cost >= p.budget/2 {
		proportional := float64(c.Cost) * float64(target) / float64(max(c.Took, 1))
		p.budget = int(min(max(proportional, float64(p.budget/2)), float64(2*p.budget)))
	}

	p.markSize = c.MarkSize
	p.budget = min(max(p.budget, p.lowest()), p.highest())
}

func (p *Pacer) lowest() int  { return min(p.limit, max(minBudget, p.markSize)) }
func (p *Pacer) highest() int { return min(p.limit, max(maxBudget, markFactor*p.markSize)) }
