package explore

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/stategraph"
	"multipaxos/internal/testutil/testenv"
)

// exploreInPieces explores a model in pieces of the given number of states, each resumed from the
// previous checkpoint.
func exploreInPieces(t *testing.T, o Options, piece int) (out Outcome, pieces int) {
	o.Checkpoint = filepath.Join(t.TempDir(), "checkpoint")
	for !out.Complete {
		pieces++
		o.MaxStates += piece
		out = mustRun(t, o)
		o.Resume = true
		require.Less(t, pieces, 1000)
	}
	return out, pieces
}

// searchCounts returns the results that must not depend on workers, checkpoints or the frontier.
func searchCounts(o Outcome) []int {
	return []int{o.States, o.Steps, o.Stutters, o.Depth, o.Widest, o.Terminals, o.Messages}
}

// A search that is repeatedly stopped and resumed must find what an uninterrupted one does: with
// and without reductions, with several workers, and with the frontier on disk.
func TestResumedSearchFindsSameStates(t *testing.T) {
	checkResume(t, Options{Model: findModel(t, "single"), Workers: 2, chunk: 16, Frontier: 64}, 4)
	if !testenv.AtLeast(testenv.CI) {
		return
	}
	checkResume(t, Options{Model: findModel(t, "checkpoint")}, 20)
	checkResume(t, Options{Model: findModel(t, "clients"), Workers: 2, chunk: 16, Frontier: 64}, 20)
	checkResume(t, Options{Model: findModel(t, "single"), Symmetry: true, Reduction: true}, 20)
}

func TestLongResumedSearchFindsSameStates(t *testing.T) {
	testenv.Need(t, testenv.Release)
	checkResume(t, Options{Model: findModel(t, "fill"), Workers: 2, chunk: 256}, 3)
}

func checkResume(t *testing.T, o Options, pieces int) {
	t.Run(o.Model.Name, func(t *testing.T) {
		out, runs := exploreInPieces(t, o, o.Model.States/pieces)
		requireOK(t, out)
		require.Greater(t, runs, 2)
		uninterrupted := fullSearch(t, o.Model)
		if o.Symmetry || o.Reduction {
			uninterrupted = mustRun(t, o)
		}
		require.Equal(t, searchCounts(uninterrupted), searchCounts(out))
	})
}

func TestFrequentCheckpointsDoNotChangeResult(t *testing.T) {
	o := Options{Model: findModel(t, "clients"), Checkpoint: filepath.Join(t.TempDir(), "checkpoint"),
		Every: time.Millisecond, chunk: 64}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_, err := Run(ctx, io.Discard, o)
	require.NoError(t, err)
	require.FileExists(t, o.Checkpoint)
	o.Resume = true // resume from the initial state, and save every millisecond
	out := mustRun(t, o)
	require.Equal(t, o.Model.States, out.States)
	requireOK(t, out)
}

func TestRejectsDamagedCheckpoints(t *testing.T) {
	path := filepath.Join(t.TempDir(), "checkpoint")
	o := Options{Model: findModel(t, "clients"), Checkpoint: path, MaxStates: 2000}
	require.False(t, mustRun(t, o).Complete)
	good, err := os.ReadFile(path)
	require.NoError(t, err)
	_, err = Run(context.Background(), io.Discard, o)
	require.ErrorContains(t, err, "already exists: resume from it",
		"an hour's work must not be lost by a forgotten flag")
	require.FileExists(t, path)
	o.Resume = true
	fails := func(want string, text []byte, o Options) {
		require.NoError(t, os.WriteFile(path, text, 0o600))
		_, err := Run(context.Background(), io.Discard, o)
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, err, path)
	}
	fails("is truncated", good[:len(good)-1], o)
	fails("is truncated", nil, o)
	fails("trailing bytes", append(bytes.Clone(good), 1), o)
	fails("checkpoint", []byte("{}\n"), o)
	edited := bytes.Clone(good)
	edited[len(edited)-100] ^= 1
	fails("checksum", edited, o)
	for at := 0; at < len(good); at += len(good) / 300 { // includes the header, whose sizes the reader relies on
		edited := bytes.Clone(good)
		edited[at] ^= 64
		fails("", edited, o)
	}
	other := o
	other.Seed = 3
	fails("belongs to another model", good, other)
	config, err := stategraph.ReadConfig(testenv.Path("spec/MC.tla"), "testdata/found.cfg")
	require.NoError(t, err)
	compared := Options{Equal: config, Checkpoint: path}
	compared.Model, err = fromSpec("found", config)
	require.NoError(t, err)
	_, err = Run(context.Background(), io.Discard, compared)
	require.ErrorContains(t, err, "cannot be combined with a comparison")
}

// The error must come at the start, not when the first checkpoint is due.
func TestUnwritableCheckpointFailsEarly(t *testing.T) {
	dir := t.TempDir()
	for path, want := range map[string]string{dir: "not a regular file",
		filepath.Join(dir, "none", "checkpoint"): "no such file"} {
		out, err := Run(context.Background(), io.Discard, Options{Model: findModel(t, "clients"), Checkpoint: path})
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, err, path[:len(dir)])
		require.Zero(t, out.States)
	}
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
}
