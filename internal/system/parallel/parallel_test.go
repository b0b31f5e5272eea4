package parallel

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEachIndexRunsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		var done [3][]int
		require.NoError(t, For(t.Context(), len(done), 7, func(worker, i int) error {
			done[worker] = append(done[worker], i)
			time.Sleep(time.Second)
			return nil
		}))
		require.ElementsMatch(t, []int{0, 1, 2, 3, 4, 5, 6}, slices.Concat(done[:]...))
		require.Equal(t, 3*time.Second, time.Since(start), "three workers need three rounds")
	})
}

func TestFirstErrorEndsTheWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failures := []error{errors.New("slow"), errors.New("fast"), nil}
		finished := make([]bool, len(failures))
		err := For(t.Context(), 2, len(failures), func(_, i int) error {
			time.Sleep(time.Duration(2-i) * time.Second)
			finished[i] = true
			return failures[i]
		})
		require.EqualError(t, err, "fast")
		require.Equal(t, []bool{true, true, false}, finished)
	})
}

func TestContextEndsTheWork(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	calls := 0
	err := For(ctx, 0, 5, func(_, _ int) error {
		calls++
		cancel()
		return nil
	})
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, 1, calls)
}
