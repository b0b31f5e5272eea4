package triage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/search"
	"multipaxos/fuzz/shrink"
	"multipaxos/impl/sim/probe"
)

func TestLimitOnlyLowersBudgets(t *testing.T) {
	for left, want := range map[time.Duration]Failure{
		-time.Second:    {ShrinkBudget: 1, HarmBudget: 1}, // 0 would select the defaults
		8 * time.Second: {ShrinkBudget: 1_000_000, HarmBudget: 1_000_000},
		24 * time.Hour:  {ShrinkBudget: shrink.Budget},
	} {
		var f Failure
		f.Limit(left)
		assert.Equal(t, want, f, "%v", left)
	}
}

// If only a membership change is stuck, the page of that run would show no client that suffers.
func TestStallWithoutAnOpenCallNeedsAProbe(t *testing.T) {
	var o runs.Outcome
	o.Failures, o.Stuck = []runs.Failure{{Property: "Liveness"}}, new(probe.Report)
	f := NewFailure(runs.Run{}, &o, "found by a test")
	assert.True(t, f.needsProbe())

	o.Stuck.Client = 1
	assert.False(t, f.needsProbe())
}

func TestOriginalRunReplacesASearchThatFindsLess(t *testing.T) {
	breaking := func(property string) *runs.Outcome {
		return &runs.Outcome{Failures: []runs.Failure{{Property: property}}}
	}
	for _, c := range []struct{ original, found, want string }{
		{"Agreement", "", "Agreement"},
		{"Agreement", "PromisesNeverFall", "Agreement"},
		{"Agreement", "Liveness", "Liveness"},
		{"Agreement", runs.Linearizability, runs.Linearizability},
		{"PromisesNeverFall", "", "PromisesNeverFall"},
	} {
		f := NewFailure(runs.Run{}, breaking(c.original), "found by a test")
		assert.Equal(t, c.want, f.orOriginal(search.Result{Failure: breaking(c.found)}).Failure.Property(), "%v", c)
	}
}
