package savedrun_test

import (
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/shrink"
	"multipaxos/internal/testutil/saveas"
	"multipaxos/internal/text/textfile"
)

var smallFailure = sync.OnceValues(func() (shrink.Result, error) {
	return shrink.FromBootstrap(runs.Run{Roles: faultyroles.Plants["pliant"]},
		shrink.Options{Property: "PromisesNeverFall"})
})

// smallFile returns the saved run of a short failure of a faulty Acceptor.
func smallFile(t *testing.T) *savedrun.File {
	small, err := smallFailure()
	require.NoError(t, err)
	small.First = small.Outcome
	f, err := small.File("", "an Acceptor promises less than it has promised")
	require.NoError(t, err)
	return f
}

func TestPageShowsWhatTheWrongStepReceived(t *testing.T) {
	path, err := smallFile(t).Save(t.TempDir(), "pliant")
	require.NoError(t, err)
	_, history := savedrun.Pages(path)
	html, err := os.ReadFile(history)
	require.NoError(t, err)
	assert.Regexp(t, `First wrong step.*It received <code>N\d-&gt;N\d Accept slot=\d bal=\(\d,N\d\)`, string(html))
}

// A saved run is read back unchanged. It is reproduced with its mutant, and passes without.
func TestSavedRunRoundTrip(t *testing.T) {
	f := smallFile(t)
	path, err := f.Save(t.TempDir(), "pliant")
	require.NoError(t, err)
	assert.FileExists(t, strings.TrimSuffix(path, ".txtar")+".html")
	assert.FileExists(t, strings.TrimSuffix(path, ".txtar")+".history.html")
	read, err := savedrun.Read(path)
	require.NoError(t, err)
	assert.Equal(t, f.String(), read.String())
	assert.Equal(t, []string{"Refinement", "PromisesNeverFall"}, read.Properties(), "the wrong step comes first")
	assert.Contains(t, f.String(), "\nRefinement: event 11, ReceiveAccept: ")
	assert.Contains(t, f.Verdicts, "FAILED Refinement: event 11, ReceiveAccept: ")
	assert.Contains(t, f.Verdicts, "\nthen PromisesNeverFall: ")

	real, err := read.Replay()
	require.NoError(t, err)
	assert.False(t, real.Reproduced(), "the run passes without the mutant")
	assert.NotEmpty(t, real.Differences)
	assert.Empty(t, real.Rerun.Failure)

	read.Run.Roles = faultyroles.Plants["pliant"]
	mutated, err := read.Replay()
	require.NoError(t, err)
	assert.True(t, mutated.Reproduced())
	assert.Empty(t, mutated.Differences)
}

// Each corruption gives an error of one line that names the file and the line.
func TestParseRejectsInvalidFiles(t *testing.T) {
	good := smallFile(t).String()
	line := func(text string) string { // returns "f:N:" for the line that begins with text
		at := strings.Index(good, "\n"+text)
		require.GreaterOrEqual(t, at, 0, text)
		return strings.TrimSpace(strings.Join([]string{"f:",
			strconv.Itoa(2 + strings.Count(good[:at], "\n")), ":"}, ""))
	}
	replace := func(old, new string) string {
		require.Equal(t, 1, strings.Count(good, old), old)
		return strings.Replace(good, old, new, 1)
	}
	for name, c := range map[string]struct{ text, want string }{
		"empty":       {"", "f:1: saved run is empty"},
		"no sections": {"hello\n", "f:1: expected section meta.json, got the end of the file"},
		"cut":         {good[:len(good)-7], "file is truncated: the last line has no newline"},
		"cut in the middle": {good[:strings.Index(good, "-- ladder.txt --")],
			"expected section ladder.txt, got the end of the file"},
		"binary": {replace("-- ladder.txt --\n", "-- ladder.txt --\n\xff\n"), "invalid UTF-8"},
		"too long": {good + strings.Repeat("x", textfile.MaxSize) + "\n",
			"f:1: file is larger than 16777216 bytes"},
		"other format": {replace(`"multipaxos-run"`, `"multipaxos-walk"`),
			line(`{`) + ` unknown format "multipaxos-walk"`},
		"other version": {replace(`"version": 2,`+"\n  \"title", `"version": 3,`+"\n  \"title"),
			line(`{`) + " unsupported version 3"},
		"other trace":   {replace(`"trace_version": `, `"trace_version": 99`), "unsupported trace version 99"},
		"unknown field": {replace(`  "steps"`, `  "stops"`), `meta.json: json: unknown field "stops"`},
		"key twice":     {replace(`  "steps"`, `  "version": 1,`+"\n"+`  "steps"`), "want"},
		"unknown section": {replace("-- ladder.txt --", "-- letter.txt --"),
			line("-- ladder.txt") + " expected section ladder.txt, got letter.txt"},
		"one section more": {good + "-- more --\n", "unexpected section more"},
		"unknown schedule": {replace("\nschedule 1\n", "\nschedule 9\n"),
			line("schedule 1") + ` expected "schedule 1", got "schedule 9"`},
		"unknown act": {replace("\nend\n", "\n4000 jump 1\nend\n"), line("end") + " unknown act"},
		"number of nodes": {replace("\nmachine kv\nnodes ", "\nmachine kv\nnodes x"),
			line("nodes") + " nodes must be a non-negative number"},
		"CR": {saveas.CR(good), "f:1: line ends in a carriage return alone"},
	} {
		_, err := savedrun.Parse("f", c.text)
		require.Error(t, err, name)
		assert.Contains(t, err.Error(), c.want, name)
		assert.Contains(t, err.Error(), "f:", name)
		assert.NotContains(t, err.Error(), "\n", name)
	}
	_, err := savedrun.Read(filepath.Join(t.TempDir(), "none.txtar"))
	assert.ErrorContains(t, err, "none.txtar")
}

// Changes that editors, Git and people make to white space and comments do not affect a replay.
func TestParseToleratesEditors(t *testing.T) {
	f, err := savedrun.New("two operations", "", "",
		runs.Run{Machine: "kv", Nodes: 2, Clients: 1, Operations: 2, Acts: nil})
	require.NoError(t, err)
	good := f.String()
	variants := map[string]string{
		"blank lines at the end": good + "\n \n",
		"spaces at ends":         strings.ReplaceAll(good, "\n", " \n"),
		"no last newline":        strings.TrimSuffix(good, "\n"),
		"a note on top":          "seen on Monday\n" + good,
		"spaces in meta.json":    strings.Replace(good, `  "steps"`, `      "steps"`, 1),
		"a comment":              strings.Replace(good, "\nend\n", "\n\n\t # nothing is lost here\n  end\n", 1),
	}
	maps.Copy(variants, saveas.Variants(good))
	for name, text := range variants {
		assert.NotEqual(t, good, text, name)
		read, err := savedrun.Parse("f", text)
		require.NoError(t, err, name)
		again, err := read.Replay()
		require.NoError(t, err, name)
		assert.Empty(t, again.Differences, name)
	}
}
