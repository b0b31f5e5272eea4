package fuzz

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/host"
	"multipaxos/checker/linear"
	"multipaxos/fuzz/filed"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/shrink"
	"multipaxos/fuzz/testkit"
	"multipaxos/fuzz/zoo"
	"multipaxos/impl/paxos"
)

// fakeT records the failure message of Report.
type fakeT struct{ text string }

func (f *fakeT) Helper() {}

func (f *fakeT) Fatalf(format string, args ...any) { f.text = fmt.Sprintf(format, args...) }

// listTree lists everything below a directory, with the modification times of files.
func listTree(t *testing.T, root string) (list []string) {
	require.NoError(t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		require.NoError(t, err)
		info, err := entry.Info()
		if !entry.IsDir() {
			path += " " + info.ModTime().String()
		}
		list = append(list, strings.TrimPrefix(path, root))
		return err
	}))
	return list
}

// Failures are saved below histories/out. Nothing is written elsewhere: not beside the tests, among
// temporary files, or at home. A run that passes writes nothing.
func TestReportWritesOnlyBelowHistoriesOut(t *testing.T) {
	root := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(root, "go.mod"), nil, 0o644))
	for _, dir := range []string{"fuzz", "tmp", "home"} {
		require.NoError(t, os.Mkdir(filepath.Join(root, dir), 0o755))
	}
	t.Chdir(filepath.Join(root, "fuzz"))
	t.Setenv("TMPDIR", filepath.Join(root, "tmp"))
	t.Setenv("HOME", filepath.Join(root, "home"))
	before := listTree(t, root)
	checkSchedule(t, runs.AllActs.Schedule(testkit.RandomBytes(1, 400)))
	require.Equal(t, before, listTree(t, root))

	small, err := shrink.FromFounding(runs.Schedule{Roles: testkit.Plants["forgetful"]},
		shrink.Options{Property: runs.Refinement})
	require.NoError(t, err)
	s := *small.Repro.Schedule
	var first, second fakeT
	Report(&first, small.Outcome, s)
	Report(&second, small.Outcome, s)
	assert.Equal(t, first, second, "the report is deterministic")
	assert.Regexp(t, `(?s)^FAILED Refinement: .*\nthen Linearizability: client \d got the response`, first.text)
	files, err := filepath.Glob(filepath.Join(root, "histories", "out", "*"))
	require.NoError(t, err)
	require.Len(t, files, 4, "%v", files)
	assert.Contains(t, first.text, "\nPorcupine page: "+files[0]+"\n")
	assert.Regexp(t, `\ncode: +\(\*Acceptor\)\.HandlePrepare \(impl/paxos/acceptor\.go:\d+\)\n`, first.text)
	assert.Contains(t, first.text, "\ntrace page:     "+files[1]+"\n")
	assert.Contains(t, first.text, "\n  go run ./checker/cmd/check replay "+host.Quoted(files[2])+"\n")
	assert.Equal(t, before, slices.DeleteFunc(listTree(t, root), func(path string) bool {
		return strings.HasPrefix(path, "/histories")
	}))

	s.Roles = paxos.Constructors{}
	Report(&first, small.Outcome, s)
	assert.Contains(t, first.text, "not saved: shrink: "+shrink.ErrPasses.Error())
}

func TestExplicitFlagsOverrideFuzzDefaults(t *testing.T) {
	flags := flag.NewFlagSet("test", flag.ContinueOnError)
	minimize, run := flags.String("test.fuzzminimizetime", "60s", ""), flags.String("test.run", "", "")
	require.NoError(t, flags.Parse([]string{"-test.fuzzminimizetime=60s"}))
	require.NoError(t, setDefaults(flags, fuzzDefaults))
	assert.Equal(t, "60s", *minimize, "explicit, although equal to Go's default")
	assert.Equal(t, "^$", *run)
	for name := range fuzzDefaults {
		assert.NotNil(t, flag.Lookup(name), "package testing has no flag %s", name)
	}
}

// With a bug in the protocol, many seeds of the fuzz targets fail. The test binary prints one
// report and saves one run, whose short history is not linearizable.
func TestMutantsGiveOneReport(t *testing.T) {
	binary, err := zoo.BuildTestTogether(t.Context(), "..", t.TempDir(), "./fuzz")
	require.NoError(t, err)
	root := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(root, "go.mod"), nil, 0o644))
	require.NoError(t, os.CopyFS(filepath.Join(root, "testdata"), os.DirFS("testdata")))
	cmd, err := binary.Command(t.Context(), "promise-skips-slot", "-test.run", "^Fuzz(Schedule|Restart)$")
	require.NoError(t, err)
	cmd.Dir = root
	output, err := cmd.CombinedOutput()
	require.Error(t, err)
	assert.Greater(t, strings.Count(string(output), "    --- FAIL: "), 1, "%s", output)
	assert.Equal(t, 1, strings.Count(string(output), "Porcupine page: "), "%s", output)

	saved, _, err := filed.ReadGallery(filepath.Join(root, "histories", "out"))
	require.NoError(t, err)
	require.Len(t, saved, 1)
	history, err := linear.Read(strings.NewReader(saved[0].History), "history")
	require.NoError(t, err)
	assert.LessOrEqual(t, len(history.Operations()), 8)
	assert.Equal(t, linear.Violation, linear.Porcupine(history, linear.Options{KeepPending: true}))
}
