package command

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/schedules"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/savedrun"
	"multipaxos/impl/sim"
	"multipaxos/internal/mutant/overlay"
	"multipaxos/internal/testutil/testenv"
)

// savedRun returns a saved run that passes, and its path.
func savedRun(t *testing.T) (f *savedrun.File, path string) {
	f, err := savedrun.New("two operations", "", "",
		runs.Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 2})
	require.NoError(t, err)
	path, err = f.Save(t.TempDir(), "run")
	require.NoError(t, err)
	return f, path
}

func TestReplayComparesWithTheFile(t *testing.T) {
	_, path := savedRun(t)
	code, stdout, stderr := check(t, "replay", path)
	assert.Equal(t, 0, code, stderr)
	assert.Contains(t, stdout, "reproduced: the run is what the file says, byte for byte")

	dir := filepath.Join(t.TempDir(), "out")
	code, stdout, _ = check(t, "replay", "--out", dir, path)
	assert.Equal(t, 0, code)
	assert.Contains(t, stdout, filepath.Join(dir, "trace.ndjson"))
	code, _, stderr = check(t, "trace", filepath.Join(dir, "trace.ndjson"))
	assert.Equal(t, 0, code, stderr)
}

func TestReplayNamesTheCode(t *testing.T) {
	s := runs.Run{Machine: "kv", Nodes: 1, Clients: 1, Operations: 1, Roles: faultyroles.Plants["forgetful"]}
	f, err := savedrun.New("a lost write", "", "", s)
	require.NoError(t, err)
	replay := scheduleReplay(replayCommand())
	stdout := capture(t, &os.Stdout, func() { assert.NoError(t, replay.Saved(f, "run.txtar")) })
	assert.Regexp(t, `\nreceived: +N1->N1 Prepare bal=`, stdout)
	assert.Regexp(t, `\ncode: +\(\*Acceptor\)\.HandlePrepare \(impl/paxos/acceptor\.go:\d+\)\n`, stdout)
}

// A file that records a failure is not reproduced by a run that passes.
func TestReplayReportsDifferences(t *testing.T) {
	f, path := savedRun(t)
	f.Failure = "Agreement: two values"
	require.NoError(t, os.WriteFile(path, []byte(f.String()), 0o644))
	code, stdout, _ := check(t, "replay", path)
	assert.Equal(t, 1, code)
	assert.Contains(t, stdout, "NOT reproduced\n  meta.json:")
	assert.Regexp(t, `the saved failure is gone.*\n.*\n  cp .*txtar'? fuzz/testdata/regressions/\n`, stdout)
	code, _, _ = check(t, "replay", "--update", path)
	assert.Equal(t, 1, code, "--update must not change the violated property")

	f, path = savedRun(t)
	f.Steps++
	require.NoError(t, os.WriteFile(path, []byte(f.String()), 0o644))
	code, _, _ = check(t, "replay", path)
	assert.Equal(t, 1, code)
	code, stdout, _ = check(t, "replay", "--update", path)
	assert.Equal(t, 0, code, stdout)
	code, _, _ = check(t, "replay", path)
	assert.Equal(t, 0, code)
}

// A run from before a change of the protocol is neither a pass nor a violation, in any command that
// would run it again. The commands that only read the file still work.
func TestOutdatedSavedRunHasNoVerdict(t *testing.T) {
	const message = "cannot replay: the protocol has changed since this run was saved (trace version 1, now "
	f, path := savedRun(t)
	f.TraceVersion = 1
	require.NoError(t, os.WriteFile(path, []byte(f.String()), 0o644))
	released := testenv.Path("fuzz/savedrun/testdata/S3.v1.txtar") // names a mutant
	out := filepath.Join(t.TempDir(), "out")
	for _, file := range []string{path, released} {
		for _, args := range [][]string{
			{}, {"verify"}, {"replay"}, {"replay", "--here"}, {"replay", "--out", out}, {"replay", "--page", out},
			{"page", "-o", out},
		} {
			code, _, stderr := check(t, append(args, file)...)
			assert.Equal(t, 2, code, args)
			assert.Contains(t, stderr, file+": "+message, args)
			assert.Equal(t, 1, strings.Count(stderr, "\n"), stderr)
			_, err := os.Stat(out)
			assert.ErrorIs(t, err, os.ErrNotExist, args)
		}
	}
	for _, verb := range []string{"history", "ladder"} {
		code, _, stderr := check(t, verb, path)
		assert.Zero(t, code, stderr)
	}

	code, _, stderr := check(t, "replay", "--update", path)
	require.Zero(t, code, stderr)
	code, _, stderr = check(t, "replay", path)
	assert.Zero(t, code, stderr)

	f.Failure = "Agreement: two values"
	require.NoError(t, os.WriteFile(path, []byte(f.String()), 0o644))
	code, _, stderr = check(t, "replay", "--update", path)
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "no longer violates the same properties")
}

// A new version of the protocol leaves most runs as they were. Of a long trace, the file has only
// the beginning and a digest.
func TestSavedRunOfEarlierVersionReplaysIfUnchanged(t *testing.T) {
	for _, operations := range []int{1, 30} {
		repro := runs.Run{Machine: "kv", Nodes: 1, Clients: 1, Operations: operations}
		f, err := savedrun.New("no faults", "", "", repro)
		require.NoError(t, err)
		var whole strings.Builder
		_, err = repro.Do(&whole)
		require.NoError(t, err)
		require.Equal(t, operations > 1, len(f.Trace) < whole.Len())

		older := strings.NewReplacer(fmt.Sprint(`"version":`, f.TraceVersion),
			fmt.Sprint(`"version":`, f.TraceVersion-1))
		f.TraceVersion--
		f.Trace = older.Replace(f.Trace)
		path := filepath.Join(t.TempDir(), "run.txtar")
		for lastEvent, want := range map[string]int{"": 0, "{}\n": 2} {
			f.TraceSHA256 = fmt.Sprintf("%x", sha256.Sum256([]byte(older.Replace(whole.String())+lastEvent)))
			require.NoError(t, os.WriteFile(path, []byte(f.String()), 0o644))
			for _, args := range [][]string{{"replay"}, {"page", "-o", path + ".html"}} {
				code, _, stderr := check(t, append(args, path)...)
				assert.Equal(t, want, code, "%v: %s", args, stderr)
			}
		}
	}
}

func TestReplayHereNamesTheMissingMutant(t *testing.T) {
	const advice = `the run needs the mutant "S1"`
	f, path := savedRun(t)
	f.Bug = "S1"
	assert.False(t, schedules.LacksMutant(f), "the run has its saved result, as after an edit of the source")

	f.Failure = "Agreement: two values"
	putFile(t, path, f.String())
	code, stdout, _ := check(t, "replay", "--here", path)
	assert.Equal(t, 1, code)
	assert.Contains(t, stdout, advice)

	f.TraceVersion--
	putFile(t, path, f.String())
	for _, update := range []string{"--update=false", "--update"} {
		code, _, stderr := check(t, "replay", "--here", update, path)
		assert.Equal(t, 2, code)
		assert.Contains(t, stderr, advice)
		assert.NotContains(t, stderr, "has changed")
	}

	t.Setenv(overlay.Switch, "S1")
	_, _, stderr := check(t, "replay", "--here", path)
	assert.Contains(t, stderr, "the protocol has changed", "in a build with the mutant")
}

// A violation by today's protocol is reported, however old the schedule is.
func TestOutdatedSavedRunThatStillFails(t *testing.T) {
	f, path := savedRun(t)
	f.TraceVersion, f.Run.Roles = 1, faultyroles.Plants["forgetful"]
	stdout := capture(t, &os.Stdout, func() {
		assert.ErrorIs(t, schedules.CheckOutdated(f, path, false), console.ErrViolated)
	})
	assert.Contains(t, stdout, "its schedule now FAILS: Refinement: ")
	assert.ErrorContains(t, schedules.CheckOutdated(f, path, true), "cannot replay",
		"a mutant's violation is not today's")
}

func TestDelegateAdoptsExitCode(t *testing.T) {
	for code := range 3 {
		stderr := capture(t, &os.Stderr, func() {
			assert.Equal(t, code, exitCode(console.Delegate(t.Context(),
				exec.Command("sh", "-c", fmt.Sprint("exit ", code)))))
		})
		assert.Empty(t, stderr)
	}
}

func TestReplayRejectsInvalidFiles(t *testing.T) {
	f, path := savedRun(t)
	for name, text := range map[string]string{
		"empty":        "",
		"cut":          f.String()[:len(f.String())-3],
		"unknown bug":  strings.Replace(f.String(), `  "failure"`, `  "bug": "S99",`+"\n"+`  "failure"`, 1),
		"other format": strings.Replace(f.String(), "multipaxos-run", "multipaxos-ran", 1),
	} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		code, _, stderr := check(t, "replay", path)
		assert.Equal(t, 2, code, name)
		assert.Contains(t, stderr, path, name)
		assert.Equal(t, 1, strings.Count(stderr, "\n"), "%s: the error is not one line: %q", name, stderr)
	}
	code, _, stderr := check(t, "replay")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "no file given")
}

// The report of a seed begins with the wrong step, goes on to the harm, and names both pages.
func TestSeedReportShowsCauseAndEffect(t *testing.T) {
	t.Chdir(t.TempDir())
	o, err := runs.Run{Source: runs.FromSeed, Machine: "kv", Nodes: 3, Clients: 3, Operations: 30, Faults: sim.AllFaults(), Seed: 1,
		Roles: faultyroles.Plants["forgetful"]}.Do(nil)
	require.NoError(t, err)
	stderr := capture(t, &os.Stderr, func() {
		require.ErrorIs(t, schedules.ReportSeed(t.Context(), o.Seed, o, ""), console.ErrViolated)
	})
	found, err := filepath.Glob(filepath.Join(console.OutDir, "*linearizability*.txtar"))
	require.NoError(t, err)
	require.Len(t, found, 1)
	f, err := savedrun.Read(found[0])
	require.NoError(t, err)
	assert.Equal(t, runs.Refinement, f.Property())
	assert.Contains(t, f.Properties(), runs.Linearizability)
	assert.Regexp(t, `^first wrong step: Receive\w+, then Linearizability broken, found by seed 1`, f.Title)
	assert.Contains(t, stderr, "seed 1 FAILED: Refinement: ")
	assert.Contains(t, stderr, "reproduce it with\n  go run ./checker/cmd/check replay "+found[0]+"\n")
	trace, history := savedrun.Pages(found[0])
	for _, page := range []string{trace, history} {
		assert.FileExists(t, page)
		assert.Contains(t, stderr, " "+page+"\n")
	}
}
