package linearize

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// In register, an input is the value to write, or nil for a read.
var register = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, input, output any) (bool, any) {
		if input != nil {
			return true, input
		}
		return output == state, state
	},
}

// linearization returns operations that each overlap up to reach others on either side.
func linearization(random *rand.Rand, length, reach int64) (order []porcupine.Operation) {
	value := 0
	for at := range length {
		o := porcupine.Operation{Call: at - random.Int64N(reach+1), Return: at + random.Int64N(reach+1), Output: value}
		if random.IntN(2) == 0 {
			value = random.IntN(4)
			o.Input = value
		}
		order = append(order, o)
	}
	return order
}

func TestWindowsNeverContradictPorcupine(t *testing.T) {
	results := map[porcupine.CheckResult]int{}
	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 0))
		history := linearization(random, 60, 2)
		history[random.IntN(60)].Output = random.IntN(4)
		got, ordered := searchWindows(register, history, Limits{Steps: math.MaxInt}, 8+random.IntN(30))
		results[got]++
		require.Equal(t, got == porcupine.Ok, ordered == len(history), "seed %d", seed)
		if got != porcupine.Unknown {
			require.Equal(t, porcupine.CheckOperationsTimeout(register, history, 0), got, "seed %d", seed)
		}
	}
	assert.Greater(t, results[porcupine.Ok], 500)
	assert.Greater(t, results[porcupine.Illegal], 30)
}

func TestSearchEndsAtEachLimit(t *testing.T) {
	history := linearization(rand.New(rand.NewPCG(1, 0)), 200, 50)
	history[199].Input, history[199].Output = nil, -1
	for name, limits := range map[string]Limits{
		"steps":  {Steps: 10_000},
		"memory": {Steps: math.MaxInt, StateBytes: func(any) int { return 1 << 20 }},
	} {
		reached := "steps"
		limits.OutOfMemory = func() { reached = "memory" }
		got, _ := Search(register, history, limits)
		assert.Equal(t, porcupine.Unknown, got, name)
		assert.Equal(t, name, reached)
	}
}

func TestOnlyAFullWindowCountsAsALackOfMemory(t *testing.T) {
	isOutOfMemory := func(history []porcupine.Operation) (is bool) {
		got, _ := searchWindows(register, history, Limits{Steps: math.MaxInt, OutOfMemory: func() { is = true }}, 8)
		require.Equal(t, porcupine.Unknown, got)
		return is
	}
	history := linearization(rand.New(rand.NewPCG(1, 0)), 20, 0)
	history[19].Input, history[19].Output = nil, -1
	assert.False(t, isOutOfMemory(history), "a later window has no order")

	for i := range history {
		history[i].Input, history[i].Output, history[i].Return = nil, -1, 100
	}
	assert.True(t, isOutOfMemory(history), "all operations are open at once")
}

func TestConfirmChecksEveryResponseAndTime(t *testing.T) {
	const length = 2*pieceSize + 10
	order := linearization(rand.New(rand.NewPCG(1, 0)), length, 0)
	require.Equal(t, length, Confirm(register, order))
	for i, right := range order {
		order[i].Input, order[i].Output = nil, -1
		require.Equal(t, i, Confirm(register, order))

		order[i] = right
		order[i].Call, order[i].Return = right.Call-2, right.Return-2 // before the call of its predecessor
		require.Equal(t, i == 0, Confirm(register, order) == length, i)
		order[i] = right
	}
}
