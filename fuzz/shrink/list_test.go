package shrink

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

// smaller orders lists by length, then by sum.
func smaller(a, b []int) bool {
	sum := func(list []int) (total int) {
		for _, n := range list {
			total += n
		}
		return total
	}
	return len(a) < len(b) || len(a) == len(b) && sum(a) < sum(b)
}

// shrinkInts shrinks a list while it still fails, and counts the candidates.
func shrinkInts(list []int, fails func([]int) bool) (result []int, tries int) {
	best := list
	result = shrinkList(list, smallerInts, func(c []int) ([]int, bool) {
		tries++
		if !fails(c) || !smaller(c, best) {
			return nil, false
		}
		best = c
		return c, true
	}, func() bool { return true })
	return result, tries
}

// shuffledInts returns a permutation of the numbers below 1,000.
func shuffledInts() []int {
	list := make([]int, 1000)
	for i := range list {
		list[i] = i * 7919 % 1000
	}
	return list
}

// hasInOrder returns a predicate: the list has a subsequence whose elements are at least those of
// want.
func hasInOrder(want ...int) func([]int) bool {
	return func(list []int) bool {
		next := 0
		for _, n := range list {
			if next < len(want) && n >= want[next] {
				next++
			}
		}
		return next == len(want)
	}
}

func TestListFindsTheMinimum(t *testing.T) {
	for name, c := range map[string]struct {
		fails func([]int) bool
		want  []int
	}{
		"whatever":       {func([]int) bool { return true }, []int{}},
		"one element":    {hasInOrder(1), []int{1}},
		"a high one":     {hasInOrder(999), []int{999}},
		"three in order": {hasInOrder(700, 30, 900), []int{700, 30, 900}},
		"a length":       {func(list []int) bool { return len(list) >= 17 }, make([]int, 17)},
		"a place":        {func(list []int) bool { return len(list) > 5 && list[5] > 3 }, []int{0, 0, 0, 0, 0, 4}},
	} {
		got, tries := shrinkInts(shuffledInts(), c.fails)
		assert.Equal(t, c.want, got, name)
		assert.Less(t, tries, 6000, name)
	}
}

// A list of which no reduction fails is returned unchanged.
func TestListKeepsMinimalInput(t *testing.T) {
	list := shuffledInts()
	got, _ := shrinkInts(list, func(c []int) bool { return slices.Equal(c, list) })
	assert.Equal(t, shuffledInts(), got)
	empty, tries := shrinkInts(nil, func([]int) bool { return true })
	assert.Empty(t, empty)
	assert.Zero(t, tries)
}

// The result is 1-minimal even if the predicate is not monotone, like this checksum.
func TestListIsOneMinimal(t *testing.T) {
	fails := func(list []int) bool {
		sum := 1
		for _, n := range list {
			sum = (sum*31 + n) % 97
		}
		return sum%5 == 2
	}
	start := append(shuffledInts(), 0)
	for !fails(start) {
		start[1000]++
	}
	got, _ := shrinkInts(start, fails)
	for i, n := range got {
		assert.False(t, fails(slices.Concat(got[:i], got[i+1:])), "without element %d", i)
		for _, lower := range smallerInts(n) {
			candidate := slices.Clone(got)
			candidate[i] = lower
			assert.False(t, fails(candidate), "with %d for element %d", lower, i)
		}
	}
	assert.Less(t, len(got), 100)
}

// The search ends with its budget, even if each candidate yields a longer list.
func TestListEndsWithItsBudget(t *testing.T) {
	budget := 50
	got := shrinkList(shuffledInts(), smallerInts, func(c []int) ([]int, bool) {
		budget--
		return append(c, 1), true
	}, func() bool { return budget > 0 })
	assert.NotEmpty(t, got)
	assert.Zero(t, budget)
}
