package triage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"multipaxos/fuzz/shrink"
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
