package space

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRejectsDamagedCheckpoints(t *testing.T) {
	path := filepath.Join(t.TempDir(), "checkpoint")
	system, o := System{Protocol: counter{most: 1000}}, Options{Checkpoint: path, MaxStates: 100}
	require.False(t, mustExplore(t, system, o).Complete)
	good, err := os.ReadFile(path)
	require.NoError(t, err)
	_, err = system.Explore(t.Context(), io.Discard, o)
	require.ErrorContains(t, err, "already exists: resume from it", "a forgotten flag must not lose an hour's work")
	require.FileExists(t, path)

	o.Resume = true
	fails := func(want string, text []byte) {
		require.NoError(t, os.WriteFile(path, text, 0o600))
		_, err := system.Explore(t.Context(), io.Discard, o)
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, err, path)
	}
	flipped := func(at int) []byte {
		edited := bytes.Clone(good)
		edited[at] ^= 64
		return edited
	}
	fails("is truncated", good[:len(good)-1])
	fails("is truncated", nil)
	fails("trailing bytes", append(bytes.Clone(good), 1))
	fails("checkpoint", []byte("{}\n"))
	fails("checksum", flipped(len(good)-1))
	for at := 0; at < len(good); at += 1 + len(good)/300 { // includes the header, whose sizes the reader relies on
		fails("", flipped(at))
	}
	o.Seed = 3
	fails("belongs to another model", good)
}

// The error must come at the start, not when the first checkpoint is due.
func TestUnwritableCheckpointFailsEarly(t *testing.T) {
	dir := t.TempDir()
	for path, want := range map[string]string{dir: "not a regular file",
		filepath.Join(dir, "none", "checkpoint"): "no such file"} {
		out, err := System{Protocol: counter{most: 5}}.Explore(t.Context(), io.Discard, Options{Checkpoint: path})
		require.ErrorContains(t, err, want)
		require.ErrorContains(t, err, dir)
		require.Zero(t, out.States)
	}
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
}
