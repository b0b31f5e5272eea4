package linear

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
)

// The set must dominate every configuration that was added, and no member may be dominated by an
// earlier one.
func TestConfigurationSetDropsDominated(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	pending := set{0b1100}
	dominated := func(x configuration, others []configuration) bool {
		return slices.ContainsFunc(others, func(y configuration) bool {
			return y.state == x.state && y.done.minus(pending) == x.done.minus(pending) && y.done.within(x.done)
		})
	}
	largest := 0
	for range 100 {
		var c configurations
		var added []configuration
		for range 40 {
			x := configuration{state: random.Int32N(4), done: set{random.Uint64N(16)}}
			c.add(x, pending)
			added = append(added, x)
		}
		for _, x := range added {
			require.True(t, dominated(x, c.items), "%v is not dominated by any of %v", x, c.items)
		}
		for i, x := range c.items {
			require.False(t, dominated(x, c.items[:i]), "%v is dominated by an earlier member of %v", x, c.items)
		}
		largest = max(largest, len(c.items))
	}
	require.Greater(t, largest, 2*few)
}

// Money reaches an account through another one, so the first transfer shares no account with the
// read.
func TestRelatedKeysAreTransitive(t *testing.T) {
	initial, err := newState("bank", initialSnapshot("bank", 3))
	require.NoError(t, err)
	operations := []Operation{
		{Client: 1, Seq: 1, Input: bank.Transfer("k2", "k1", 10), Call: 0, Return: 9},
		{Client: 2, Seq: 1, Input: bank.Transfer("k1", "k0", 20), Call: 1, Return: 8},
		{Client: 3, Seq: 1, Input: bank.GetBalance("k0"), Call: 2, Return: 3},
	}
	machine := initial.clone()
	for i := range operations {
		operations[i].Output = machine.Apply(operations[i].Input)
	}
	f := newFrontier("bank", initial, operations, &effort{left: stepsIn(time.Minute)})
	verdict, at := f.run(nil)
	require.Equal(t, Linearizable, verdict, "%d", at)
	require.Equal(t, "ok 30", operations[2].Output)
}

// A search must not retain every state of a long history.
func TestStateCacheIsBounded(t *testing.T) {
	h := generate(rand.New(rand.NewPCG(1, 2)), "bank", 50, 2, 3, false)
	f := newFrontier("bank", h.initial(), parse(h).operations, &effort{left: stepsIn(time.Minute)})
	for i := range int32(manySteps) {
		f.machine.steps[transition{-1, i}] = result{}
	}
	verdict, at := f.run(nil)
	require.Equal(t, Linearizable, verdict, "%d", at)
	require.Less(t, len(f.machine.steps), 1000)
	require.Less(t, len(f.machine.states), 1000)
}
