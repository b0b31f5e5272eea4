package explore

import (
	"context"
	"io"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// A few steps reach a small share of the states, and many steps reach most.
func TestShareGrowsWithSteps(t *testing.T) {
	o := ShareOptions{Model: findModel(t, "single"), Steps: 100_000, Seed: 1}
	h, err := ShareOf(context.Background(), io.Discard, o)
	require.NoError(t, err)
	require.Equal(t, o.Model.States, h.Reachable)
	require.Greater(t, h.Walks, 100)
	require.Len(t, h.Points, 4)
	for i, p := range h.Points[1:] {
		require.Greater(t, p.States, h.Points[i].States)
	}
	require.Greater(t, h.Points[3].States, h.Reachable/2)
	require.Less(t, h.Points[0].States, h.Reachable/10)
	again, err := ShareOf(context.Background(), io.Discard, o)
	require.NoError(t, err)
	require.Equal(t, h, again)
	_, err = ShareOf(context.Background(), io.Discard, ShareOptions{Model: findModel(t, "history"), Steps: 1})
	require.ErrorContains(t, err, "neither InFlight nor History")
}

// The context is canceled after a thousand walks. The full number of steps would take days.
func TestShareStopsOnCancellation(t *testing.T) {
	ctx := &countdownContext{Context: t.Context()}
	ctx.looks.Store(1000)
	_, err := ShareOf(ctx, io.Discard, ShareOptions{Model: findModel(t, "single"), Steps: 1 << 40, Seed: 1})
	require.ErrorIs(t, err, context.Canceled)
	require.Zero(t, ctx.looks.Load())
}

// An countdownContext is a context that is canceled after a number of calls to Err.
type countdownContext struct {
	context.Context
	looks atomic.Int64
}

func (e *countdownContext) Err() error {
	if e.looks.Load() == 0 {
		return context.Canceled
	}
	e.looks.Add(-1)
	return nil
}

func TestShareWithCorpusKeepsWalks(t *testing.T) {
	o := ShareOptions{Model: findModel(t, "clients"), Steps: 100_000, Seed: 1, Corpus: true}
	h, err := ShareOf(context.Background(), io.Discard, o)
	require.NoError(t, err)
	require.Greater(t, h.Corpus, 100)
	require.Less(t, h.Corpus, h.Walks)
	o.Corpus = false
	plain, err := ShareOf(context.Background(), io.Discard, o)
	require.NoError(t, err)
	require.Zero(t, plain.Corpus)
	require.NotEqual(t, h.Points, plain.Points)
}
