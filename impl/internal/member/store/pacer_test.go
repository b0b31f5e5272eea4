package store

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const testTarget = 50 * time.Millisecond

// A database takes a fixed time for each commit, and more for each KiB.
type database struct{ fixed, perKiB time.Duration }

// commit returns the average duration and cost of some full commits.
func (d database) commit(p *Pacer, commits int) (took time.Duration, cost int) {
	for range commits {
		c := Commit{Cost: p.Budget(), MarkSize: 100, Took: d.fixed + time.Duration(p.Budget()>>10)*d.perKiB}
		p.Observe(c, testTarget)
		took += c.Took
		cost += c.Cost
	}
	return took / time.Duration(commits), cost / commits
}

func TestPacerReachesItsTarget(t *testing.T) {
	p := NewPacer(64 << 20)
	for _, perKiB := range []time.Duration{25 * time.Microsecond, 200 * time.Microsecond, 10 * time.Microsecond} {
		d := database{5 * time.Millisecond, perKiB}
		d.commit(p, 8)
		took, _ := d.commit(p, 100)
		require.InEpsilon(t, testTarget, took, 0.05)
	}
}

func TestPacerDoesNotShrinkCommitsOfASlowDisk(t *testing.T) {
	p := NewPacer(64 << 20)
	slow := database{time.Second, 25 * time.Microsecond}
	_, cost := slow.commit(p, 1000)
	require.Greater(t, cost, maxBudget/2)

	fast := database{5 * time.Millisecond, 25 * time.Microsecond}
	fast.commit(p, 300)
	took, _ := fast.commit(p, 10)
	require.InEpsilon(t, testTarget, took, 0.05, "the disk is no longer slow")
}

func TestPacerStaysWithinItsBounds(t *testing.T) {
	for limit, want := range map[int]int{6 << 10: 6 << 10, 2 << 20: 2 << 20, 64 << 20: maxBudget} {
		p := NewPacer(limit)
		database{}.commit(p, 10)
		require.Equal(t, want, p.Budget())
	}

	p := NewPacer(64 << 20)
	p.Observe(Commit{Cost: 1, MarkSize: 100, Took: time.Hour}, testTarget)
	require.Equal(t, initialBudget, p.Budget(), "a small commit says nothing")
	for range 10 {
		p.Observe(Commit{Cost: p.Budget(), MarkSize: 4 << 20}, testTarget)
	}
	require.Equal(t, markFactor*4<<20, p.Budget())
}
