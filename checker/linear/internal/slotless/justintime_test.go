package slotless

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear/internal/semantics"
	"multipaxos/checker/linear/internal/work"
)

// The set must dominate every configuration that was added, and no member may be dominated by an
// earlier one.
func TestConfigurationSetDropsDominated(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	pending := bitSet{0b1100}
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
			x := configuration{state: random.Int32N(4), done: bitSet{random.Uint64N(16)}}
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
	require.Greater(t, largest, 2*maxScanned)
}

// A value reaches a key through another one, so the first transaction shares no key with the read.
func TestRelatedKeysAreTransitive(t *testing.T) {
	model, initial := restore(t, "transactions", "0")
	operations := []Operation{
		{Input: "[w a 1]", Output: "ok", Call: 0, Return: 9},
		{Input: "[cas a 1 2] [w b 3]", Output: "ok", Call: 1, Return: 8},
		{Input: "[r b]", Output: "3", Call: 2, Return: 3},
	}
	verdict, at := newJustInTime(model, initial, operations, &work.Allowance{Steps: 1000}).run(nil)
	require.Equal(t, Linearizable, verdict, "%d", at)
}

func TestOnlyTheOptimisticSearchAbandonsPendingOperations(t *testing.T) {
	model, initial := restore(t, "counter", "0")
	for sum, want := range map[string]Verdict{"0": Linearizable, "2": Linearizable, "1": Violation} {
		operations := []Operation{{Input: "add 1", Return: Never}} // This one is abandoned.
		for i := range int64(300) {
			operations = append(operations, Operation{Input: "add 2", Call: i + 1, Return: Never})
		}
		operations = append(operations, Operation{Input: "read", Output: sum, Call: 400, Return: 401})
		search := newJustInTime(model, initial, operations, &work.Allowance{Steps: 1 << 20})
		verdict, _ := search.run(nil)
		require.Equal(t, Unknown, verdict, sum)

		search = newJustInTime(model, initial, operations, &work.Allowance{Steps: 1 << 20})
		search.optimistic = true
		verdict, _ = search.run(nil)
		require.Equal(t, want, verdict, sum)
	}
}

// Either of two writes explains the first read, so the abandoned one has taken effect in some
// configurations. The second read inherits its bit, and must not count as done there.
func TestBitOfAnAbandonedOperationIsCleared(t *testing.T) {
	model, initial := restore(t, "cas-register", "0")
	search := newJustInTime(model, initial, []Operation{
		{Input: "write 1", Call: 0, Return: Never},
		{Input: "cas 0 1", Call: 1, Return: Never},
		{Input: "read", Output: "1", Call: 2, Return: 3},
		{Input: "write 2", Call: 4, Return: Never},
		{Input: "read", Output: "7", Call: 5, Return: 6},
	}, &work.Allowance{Steps: 1000})
	search.free, search.optimistic = bitSet{0b111}, true
	verdict, _ := search.run(nil)
	require.Equal(t, Violation, verdict)
}

// With only a few bits, short histories make the optimistic search abandon operations.
func TestAbandoningPendingOperationsPassesNoViolation(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for name, inputs := range map[string][]string{
		"counter":      {"read", "add 1", "add 2"},
		"cas-register": {"read", "write 1", "write 2", "cas 1 2", "cas 2 3"},
		"transactions": {"[r a]", "[r b]", "[w a 1]", "[w a 2] [w b 2]", "[cas a 1 3] [w b 1]", "[r a] [w b 3]"},
	} {
		model, initial := restore(t, name, "0")
		rescued, violations := 0, 0
		for range 2000 {
			// An operation takes effect 0 to 2 times, which often violates the model.
			operations, state := make([]Operation, 9), initial.Clone()
			for i := range operations {
				o := Operation{Input: inputs[random.IntN(len(inputs))], Call: int64(2 * i), Return: Never}
				if model.ReadOnly(o.Input) || random.IntN(4) == 0 {
					o.Output, o.Return = state.Clone().Apply(o.Input), o.Call+1
				}
				for range random.IntN(3) {
					state.Apply(o.Input)
				}
				operations[i] = o
			}
			search := func(optimistic bool) Verdict {
				f := newJustInTime(model, initial, operations, &work.Allowance{Steps: 1 << 20})
				f.free, f.optimistic = bitSet{0b111}, optimistic
				verdict, _ := f.run(nil)
				return verdict
			}
			exact, optimistic := search(false), search(true)
			if hasOrder(initial, operations) {
				require.NotEqual(t, Violation, exact, "%v", operations)
				if exact == Unknown && optimistic == Linearizable {
					rescued++
				}
			} else {
				require.NotContains(t, []Verdict{exact, optimistic}, Linearizable, "%v", operations)
				violations++
			}
		}
		require.Greater(t, min(rescued, violations), 20, name)
	}
}

// hasOrder tries every order of the operations.
func hasOrder(state semantics.State, operations []Operation) bool {
	deadline := int64(Never)
	for _, o := range operations {
		deadline = min(deadline, o.Return)
	}
	if deadline == Never {
		return true
	}
	for i, o := range operations {
		next := state.Clone()
		if o.Call < deadline && (next.Apply(o.Input) == o.Output || o.Pending()) &&
			hasOrder(next, slices.Delete(slices.Clone(operations), i, i+1)) {
			return true
		}
	}
	return false
}

// A search must not retain every state of a long history.
func TestStateCacheIsBounded(t *testing.T) {
	model, initial := restore(t, "counter", "0")
	operations := inSequence(slices.Repeat([]string{"add 1 -> ok"}, 50)...)
	f := newJustInTime(model, initial, operations, &work.Allowance{Steps: work.StepsIn(time.Minute)})
	for i := range int32(manyTransitions) {
		f.automaton.transitions[transition{-1, i}] = result{}
	}
	verdict, at := f.run(nil)
	require.Equal(t, Linearizable, verdict, "%d", at)
	require.Less(t, len(f.automaton.transitions), 1000)
	require.Less(t, len(f.automaton.states), 1000)
}

func TestWorkOnLargeStatesIsCharged(t *testing.T) {
	var operations []Operation
	for i := range int64(2000) {
		operations = append(operations, Operation{Input: fmt.Sprint("insert ", i), Output: "ok",
			Call: 2 * i, Return: 2*i + 1})
	}
	model, initial := restore(t, "set", "[]")
	linear := (accessCost + 1) * len(operations)
	verdict, _ := checkInferred(model, initial, operations, work.NewBudget(linear, nil))
	require.Equal(t, Linearizable, verdict, "a replay does not copy the set")
	verdict, _ = newJustInTime(model, initial, operations, work.NewBudget(3*linear, nil).Allow(1<<30)).run(nil)
	require.Equal(t, Unknown, verdict, "a search does")
}
