package savedrun

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/fuzz/zoo"
	"multipaxos/impl/sim"
	"multipaxos/internal/testutil/testenv"
)

// Different failures get different file names, and the same failure gets the same name.
func TestSaveFoundNamesAreUnique(t *testing.T) {
	dir := t.TempDir()
	names := map[string]bool{}
	for _, machine := range []string{"bank", "kv", "kv"} {
		f, err := New("found", "",
			"", runs.Run{Machine: machine, Nodes: 1, Clients: 1, Operations: 1})
		require.NoError(t, err)
		path, err := f.SaveFound(dir)
		require.NoError(t, err)
		names[path] = true
	}
	require.Len(t, names, 2)
}

// A run that is given by choices, not by a schedule, can be saved and replayed too.
func TestSaveChoices(t *testing.T) {
	faults, err := sim.ParseFaults("loss=0.05,crash")
	require.NoError(t, err)
	repro := runs.Run{
		Source: runs.FromChoices, Machine: "bank", Nodes: 3, Clients: 2, Operations: 4, Faults: faults,
		Choices: []int{0, 7, 0, 9999},
	}
	f, err := New("a lost message", "", "", repro)
	require.NoError(t, err)
	assert.Contains(t, f.Schedule, "faults loss=0.05,crash\n1 7\n3 9999\nend\n")
	read, err := Parse("f", f.String())
	require.NoError(t, err)
	assert.Equal(t, repro, read.Run)
	r, err := read.Replay()
	require.NoError(t, err)
	assert.Empty(t, r.Differences)
}

// A long run is saved with the beginning of its trace, and both ends of its sequence diagram.
func TestTruncateLongRuns(t *testing.T) {
	f, err := New("no faults", "",
		"", runs.Run{Source: runs.FromChoices, Machine: "kv", Nodes: 5, Clients: 5, Operations: 200})
	require.NoError(t, err)
	text := f.String()
	assert.Less(t, len(text), 200_000)
	assert.Contains(t, text, "\n-- trace.head.ndjson --\n")
	assert.Equal(t, headLines, strings.Count(f.Trace, "\n"))
	assert.Equal(t, ladderFirst+ladderLast+1, strings.Count(f.Ladder, "\n"))
	_, err = Parse("f", text)
	assert.NoError(t, err)
}

var gallery = testenv.Path("histories")

// Every run of the gallery can be read, and passes on the unmodified protocol.
func TestGalleryPassesWithoutItsBugs(t *testing.T) {
	files, names, err := ReadGallery(gallery)
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for i, f := range files {
		o, err := f.Run.Do(nil)
		require.NoError(t, err, names[i])
		assert.Empty(t, o.Failure(), names[i])
		for _, page := range f.galleryPages(names[i]) {
			assert.FileExists(t, filepath.Join(gallery, pagesDir, page))
		}
		assert.Equal(t, f.Bug != "", f.Failure != "", "%s: with a bug it fails, and without it passes", names[i])
	}
}

// The gallery shows harm: most runs are not linearizable, whatever their slots say. Each other run
// violates an invariant, stalls, or says why its bug can do neither.
func TestGalleryHasNonLinearizableHistories(t *testing.T) {
	files, names, err := ReadGallery(gallery)
	require.NoError(t, err)
	var anomalies []string
	for i, f := range files {
		h, err := linear.Read(strings.NewReader(f.History), names[i])
		require.NoError(t, err)
		anomaly := linear.Porcupine(h, linear.Options{KeepPending: true}) == linear.Violation
		assert.Equal(t, anomaly, f.Harm != "", names[i])
		if anomaly {
			anomalies = append(anomalies, names[i])
			assert.LessOrEqual(t, len(h.Operations()), 8, names[i])
			if len(h.Nodes) == 1 {
				assert.NotRegexp(t, "quorum|majority", f.Title, "%s needs a script with more nodes", names[i])
			}
		} else if slices.Equal(f.Properties(), []string{runs.Refinement}) {
			assert.Regexp(t, `^The (bug|read) `, f.Note,
				"%s shows only a wrong step; see harmless in fuzz/zoo/score", names[i])
		}
	}
	assert.GreaterOrEqual(t, len(anomalies), 15)
	assert.Contains(t, anomalies, showcase)
}

func TestGalleryKeepsTheVersionOfAnUnchangedRun(t *testing.T) {
	dir := t.TempDir()
	f, err := New("a lost deposit", "", "", lostDeposit())
	require.NoError(t, err)
	for _, isChanged := range []bool{false, true} {
		earlier := f.withTraceVersion(f.TraceVersion - 1)
		want := earlier.String()
		if isChanged {
			earlier.setTrace([]byte(earlier.Trace[:strings.LastIndex(earlier.Trace, `{"seq"`)]))
			want = f.String()
		}
		require.NoError(t, os.WriteFile(filepath.Join(dir, "lost.txtar"), []byte(earlier.String()), 0o644))

		path, err := f.SaveToGallery(dir, "lost")
		require.NoError(t, err)
		found, err := os.ReadFile(path)
		require.NoError(t, err)
		assert.Equal(t, want, string(found))
	}
}

// Generating the trace page of a gallery run leaves its Porcupine page and its link, which are
// under version control, as they are, even if this program would write them differently.
func TestDrawKeepsStandalonePage(t *testing.T) {
	dir := t.TempDir()
	f, err := New("a lost deposit", "", "", lostDeposit())
	require.NoError(t, err)
	require.Equal(t, "Linearizability: client 2 got the response ok 100, want ok 110", f.Harm)
	path, err := f.SaveToGallery(dir, "lost")
	require.NoError(t, err)
	trace, history := Pages(filepath.Join(dir, pagesDir, "lost.txtar"))
	require.NoFileExists(t, trace)
	before, err := os.ReadFile(history)
	require.NoError(t, err)
	assert.NotContains(t, string(before), `href="lost.html`)
	assert.Contains(t, string(before), "It is as if “deposit alice 10” had never happened")
	assert.Contains(t, string(before), runs.CommandToWritePlayground(trace))
	assert.NotRegexp(t, `<a href="[^h]`, string(before), "no other page exists")
	assert.Contains(t, string(before), runs.CommandToWritePage(path))
	assert.FileExists(t, runs.LinkFile(trace))

	require.NoError(t, WriteIndex(dir))
	tracked := []string{history, runs.LinkFile(trace)}
	for _, file := range tracked {
		require.NoError(t, os.WriteFile(file, []byte("earlier"), 0o644))
	}
	require.NoError(t, f.Draw(trace, path))
	assert.FileExists(t, trace)
	for _, file := range tracked {
		after, err := os.ReadFile(file)
		require.NoError(t, err)
		assert.True(t, bytes.Equal([]byte("earlier"), after), file)
	}
}

func TestPlacePage(t *testing.T) {
	other := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(other, pagesDir), 0o755))
	assert.Equal(t, filepath.Join(other, "S1.html"), PlacePage(other, "S1.html"), "a directory that is no gallery")
	assert.Equal(t, filepath.Join(gallery, pagesDir, "D.html"), PlacePage(gallery, "D.html"))
	assert.Equal(t, filepath.Join(gallery, "out", "S1.html"), PlacePage(gallery, "S1.html"), "a committed page")
}

// The commands on a page of the gallery must work when a reader pastes them.
func TestGalleryPagesNameExistingFiles(t *testing.T) {
	files, names, err := ReadGallery(gallery)
	require.NoError(t, err)
	named := regexp.MustCompile(`histories/[\w/-]+\.(?:link|txtar)`)
	for i, f := range files {
		if f.Harm == "" {
			continue
		}
		page, err := os.ReadFile(filepath.Join(gallery, pagesDir, names[i]+".history.html"))
		require.NoError(t, err)
		paths := named.FindAllString(string(page), -1)
		assert.Contains(t, paths, "histories/pages/"+names[i]+".link")
		for _, path := range paths {
			assert.FileExists(t, testenv.Path(path), "named by the page of %s", names[i])
		}
	}
}

func TestUnplayableRunSaysWhy(t *testing.T) {
	f, err := Read(filepath.Join(gallery, showcase+".txtar"))
	require.NoError(t, err)
	f.Trace = strings.Replace(f.Trace, `"machine":"bank"`, `"machine":"locks"`, 1)
	_, err = f.PlaygroundLink("run.txtar")
	assert.EqualError(t, err, "the playground does not have its state machine, locks")
}

// lostDeposit returns a run in which a node that writes no votes acknowledges a deposit and
// restarts.
func lostDeposit() runs.Run {
	return runs.Run{Machine: "bank", Nodes: 1, Clients: 1, Operations: 1, KeepGoing: true,
		Calls: [][]runs.Call{{runs.CallDeposit}}, Roles: faultyroles.Plants["forgetful"],
		Acts: append(make([]sim.Act, 12), sim.Act{Kind: sim.Kill})}
}

// An invariant can fail before the first call, and a history without calls has no report.
func TestRunWithoutCallsGetsItsPages(t *testing.T) {
	f, err := New("a lost deposit", "", "", lostDeposit())
	require.NoError(t, err)
	f.recording.outcome.History.Events = nil
	f.recording.outcome.Report = nil

	path, err := f.Save(t.TempDir(), "early")
	require.NoError(t, err)
	_, history := Pages(path)
	assert.FileExists(t, history)
}

// A later release may word its verdicts differently. The run is reproduced all the same.
func TestReplayIgnoresWording(t *testing.T) {
	f, err := New("a lost deposit", "", "", lostDeposit())
	require.NoError(t, err)
	f.Failure, f.Verdicts, f.Ladder = f.Failure+" in other words", "other words\n", "another diagram\n"
	r, err := f.Replay()
	require.NoError(t, err)
	assert.Empty(t, r.Differences)
	f.History = strings.Replace(f.History, "ok 100", "ok 110", 1)
	r, err = f.Replay()
	require.NoError(t, err)
	assert.Len(t, r.Differences, 1)
}

// A child process of TestMutants has one of these variables.
const (
	replayEnv = "FUZZ_REPLAY" // the files to replay
	blameEnv  = "FUZZ_BLAME"  // the ID of the bug to find
)

// Both subtests need this test binary with all mutants, which is compiled once.
func TestMutants(t *testing.T) {
	testenv.Need(t, testenv.CI)
	if paths := strings.Fields(os.Getenv(replayEnv)); len(paths) > 0 {
		requireExactReplay(t, paths)
		return
	}
	if id := os.Getenv(blameEnv); id != "" {
		printBlame(t, id)
		return
	}

	binary, err := zoo.BuildTestTogether(t.Context(), testenv.Root(), t.TempDir(), "./fuzz/savedrun")
	require.NoError(t, err)
	run := func(t *testing.T, id, variable string) string {
		child, err := binary.Command(t.Context(), id, "-test.run", "^TestMutants$", "-test.v")
		require.NoError(t, err)
		child.Env = append(child.Env, variable)
		output, err := child.CombinedOutput()
		require.NoError(t, err, "%s", output)
		return string(output)
	}
	t.Run("gallery", func(t *testing.T) { testGallery(t, run) })
	t.Run("blame", func(t *testing.T) { testBlame(t, run) })
}

// A childRunner runs TestMutants with a mutant and an environment variable, and returns its output.
type childRunner func(t *testing.T, id, variable string) string

// With its mutant, each run of the gallery is reproduced byte for byte. A file of version 1 can
// still be run.
func testGallery(t *testing.T, run childRunner) {
	files, names, err := ReadGallery(gallery)
	require.NoError(t, err)
	byBug := map[string][]string{}
	for i, f := range files {
		byBug[f.Bug] = append(byBug[f.Bug], filepath.Join(gallery, names[i]+".txtar"))
	}
	byBug["S3"] = append(byBug["S3"], "testdata/S3.v1.txtar")
	for id, paths := range byBug {
		t.Run(id, func(t *testing.T) {
			output := run(t, id, replayEnv+"="+strings.Join(paths, " "))
			assert.Equal(t, len(paths), strings.Count(output, "byte for byte"), "%s", output)
		})
	}
}

func requireExactReplay(t *testing.T, paths []string) {
	for _, path := range paths {
		f, err := Read(path)
		require.NoError(t, err)
		r, err := f.Replay()
		require.NoError(t, err)
		assert.Empty(t, r.Differences, "%s is stale; run: go run ./checker/cmd/check dev gallery", path)
		assert.False(t, r.RolesChanged() && filepath.Dir(path) == gallery,
			"%s has other events now; run: go run ./checker/cmd/check dev gallery", path)
		t.Logf("%s: %s, compared byte for byte", path, r.Rerun.Failure)
	}
}

func TestGalleryReadmeIsCurrent(t *testing.T) {
	want, err := galleryReadme(gallery)
	require.NoError(t, err)
	found, err := os.ReadFile(filepath.Join(gallery, "README.md"))
	require.NoError(t, err)
	assert.Equal(t, want, string(found), "run: go run ./checker/cmd/check dev gallery --readme")
}

func TestGalleryReadmeDoesNotDependOnTheWordingOfVerdicts(t *testing.T) {
	f, err := Read(filepath.Join(gallery, "D.txtar"))
	require.NoError(t, err)
	f.Verdicts = "other words\n"
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "D.txtar"), []byte(f.String()), 0o644))

	readme, err := galleryReadme(dir)
	require.NoError(t, err)
	assert.Contains(t, readme, "`deposit alice 10` → ok 110<br>`get-balance alice` → ok 100")
}

func TestGalleryIsSmall(t *testing.T) {
	files, names, err := ReadGallery(gallery)
	require.NoError(t, err)
	total := int64(0)
	for i, f := range files {
		paths := []string{filepath.Join(gallery, names[i]+".txtar")}
		for _, page := range f.galleryPages(names[i]) {
			paths = append(paths, filepath.Join(gallery, pagesDir, page))
		}
		for _, path := range paths {
			info, err := os.Stat(path)
			require.NoError(t, err)
			total += info.Size()
		}
	}
	assert.Less(t, total, int64(3<<20))
}

// Replaying a run from before a change of the protocol reports that change instead of differences.
func TestReplayOldTraceVersion(t *testing.T) {
	released, err := Read("testdata/S3.v1.txtar")
	require.NoError(t, err)
	assert.Equal(t, 1, released.TraceVersion)
	r, err := released.Replay()
	require.NoError(t, err)
	assert.True(t, r.RolesChanged())
	assert.Empty(t, r.Differences)
	assert.Empty(t, r.Rerun.Failure, "the run passes without its mutant")
}
