package ddmin

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func always() bool { return true }

// containsAll returns a Try that fails as long as the candidate has all the needed elements.
func containsAll(needed []int, tries *int) Try[int] {
	return func(candidate []int) ([]int, bool) {
		*tries++
		return candidate, !slices.ContainsFunc(needed, func(n int) bool { return !slices.Contains(candidate, n) })
	}
}

func TestKeepsExactlyTheNeededElementsInOrder(t *testing.T) {
	for _, reduce := range []func([]int, func() bool, Try[int]) []int{Reduce[int], ReduceBackward[int]} {
		for seed := range uint64(100) {
			random := rand.New(rand.NewPCG(seed, 0))
			list := random.Perm(1 + random.IntN(1000))
			original := slices.Clone(list)
			needed := slices.DeleteFunc(slices.Clone(list), func(n int) bool { return n >= int(seed%5) })
			tries := 0
			got := reduce(list, always, containsAll(needed, &tries))
			require.True(t, slices.Equal(needed, got), "seed %d: got %v, want %v", seed, got, needed)
			require.Equal(t, original, list, "the input was modified")
			require.LessOrEqual(t, tries, 1+30*len(needed), "seed %d: tries must grow logarithmically", seed)
		}
	}
}

func TestReduceDirectionDecidesSurvivor(t *testing.T) {
	nonEmpty := func(candidate []int) ([]int, bool) { return candidate, len(candidate) > 0 }
	require.Equal(t, []int{4}, Reduce([]int{1, 2, 3, 4}, always, nonEmpty))
	require.Equal(t, []int{1}, ReduceBackward([]int{1, 2, 3, 4}, always, nonEmpty))
}

func TestStopsWhenBudgetIsSpent(t *testing.T) {
	tries := 0
	got := Reduce([]int{1, 2, 3, 4}, func() bool { return tries < 2 }, containsAll([]int{4}, &tries))
	require.Equal(t, []int{3, 4}, got)
	require.Equal(t, 2, tries)
}
