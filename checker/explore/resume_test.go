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

	"multipaxos/checker/model"
)

// stopAndGoOn explores in pieces of so many states, each from the checkpoint of the one before.
func stopAndGoOn(t *testing.T, o Options, piece int) (out Outcome, pieces int) {
	o.Checkpoint = filepath.Join(t.TempDir(), "checkpoint")
	for !out.Complete {
		pieces++
		o.MaxStates += piece
		out = explored(t, o)
		o.Resume = true
		require.Less(t, pieces, 1000)
	}
	return out, pieces
}

// numbers are what must not depend on how a search went.
func numbers(o Outcome) []int {
	return []int{o.States, o.Steps, o.Stutters, o.Depth, o.Widest, o.Terminals, o.Messages}
}

// TestResume stops explorations again and again. In the end they have found what one in one go
// finds, with and without reductions, with one worker or two, and with a frontier on disk.
func TestResume(t *testing.T) {
	for _, o := range []Options{
		{Model: named(t, "checkpoint")},
		{Model: named(t, "clients"), Workers: 2, chunk: 16, Frontier: 64},
		{Model: named(t, "single"), Symmetry: true, Reduction: true},
		{Model: named(t, "fill"), Workers: 2, chunk: 256},
	} {
		if testing.Short() && o.Model.States > 10_000 {
			continue
		}
		t.Run(o.Model.Name, func(t *testing.T) {
			piece := o.Model.States / 20
			if o.Model.States > 100_000 { // reading and writing them takes longer than the search
				piece = o.Model.States / 6
			}
			out, pieces := stopAndGoOn(t, o, max(100, piece))
			requireOK(t, out)
			require.Greater(t, pieces, 2)
			inOneGo := whole(t, o.Model)
			if o.Symmetry || o.Reduction {
				inOneGo = explored(t, o)
			}
			require.Equal(t, numbers(inOneGo), numbers(out))
		})
	}
}

// TestPauses saves at each depth, and whenever a moment has passed, and goes on at once.
func TestPauses(t *testing.T) {
	o := Options{Model: named(t, "clients"), Checkpoint: filepath.Join(t.TempDir(), "checkpoint"),
		Every: time.Millisecond, chunk: 64}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_, err := Run(ctx, io.Discard, o)
	require.NoError(t, err)
	require.FileExists(t, o.Checkpoint)
	o.Resume = true // from the first state: the search saves all the time
	out := explored(t, o)
	require.Equal(t, o.Model.States, out.States)
	requireOK(t, out)
}

// TestBadCheckpoints are errors that say what is wrong.
func TestBadCheckpoints(t *testing.T) {
	path := filepath.Join(t.TempDir(), "checkpoint")
	o := Options{Model: named(t, "clients"), Checkpoint: path, MaxStates: 2000}
	require.False(t, explored(t, o).Complete)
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
	for at := 0; at < len(good); at += len(good) / 300 { // also in the head, in whose numbers the code trusts
		edited := bytes.Clone(good)
		edited[at] ^= 64
		fails("", edited, o)
	}
	other := o
	other.Seed = 3
	fails("belongs to another model", good, other)
	config, err := model.ReadConfig("../../spec/MC.tla", "testdata/found.cfg")
	require.NoError(t, err)
	compared := Options{Equal: config, Checkpoint: path}
	compared.Model, err = FromSpec("found", config)
	require.NoError(t, err)
	_, err = Run(context.Background(), io.Discard, compared)
	require.ErrorContains(t, err, "cannot be combined with a comparison")
}

// TestNowhereToSave is an error at once, not when the first checkpoint is due.
func TestNowhereToSave(t *testing.T) {
	dir := t.TempDir()
	for path, want := range map[string]string{dir: "not a regular file",
		filepath.Join(dir, "none", "checkpoint"): "no such file"} {
		out, err := Run(context.Background(), io.Discard, Options{Model: named(t, "clients"), Checkpoint: path})
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, err, path[:len(dir)])
		require.Zero(t, out.States)
	}
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
}
