package command

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/impl/sim"
	"multipaxos/internal/testutil/testenv"
)

func scheduleWith(acts string) string {
	return "schedule 1\nmachine bank\nnodes 3\nclients 2\noperations 4\ncheckpoint 0\nwindow 0\nseed 1\n" +
		acts + "end\n"
}

func putFile(t *testing.T, path, text string) string {
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

func projectFile(t *testing.T, path string) string {
	text, err := os.ReadFile(testenv.Path(path))
	require.NoError(t, err)
	return string(text)
}

// flagValues has a value for each flag of the commands that read files. It would change the result
// for any input of writeInputs to which the flag applies.
var flagValues = map[string]string{
	"dir": "nowhere", "workers": "2", "here": "true", "update": "true", "explain": "true", "shrink": "true",
	"walk": "true",
	"out":  "new", "page": "new.html", "o": "new.html", "html": "new.html", "event": "3", "from": "1h", "to": "1ms",
	"model": "queue", "initial": "7", "returns": "old", "order": "time", "ops": "0=put", "layout": "clients",
	"errors": "E1=missing", "ignore": "extra", "omitted": "zero", "unused": "none",

	// These are left out: they need Java, or only move the point at which there is no verdict.
	"tlc": "", "properties": "", "segment": "", "timeout": "", "partial": "",
}

// writeInputs fills a new working directory with an input of each kind, and returns their names.
func writeInputs(t *testing.T) []string {
	files := map[string]string{
		"schedule": "schedule 1\nmachine kv\nnodes 2\nclients 1\noperations 2\ncheckpoint 0\nwindow 0\nseed 1\nend\n",
		"scenario": "# One node.\n\ncluster 1\nbootstrap\ninvoke N1 c1#1 \"add x 1\"\nsettle\n----\n",
		"behavior": projectFile(t, "checker/tlc/replay/testdata/flaws/C.ndjson"),
		"foreign":  `{"f": "read", "result": 7, "call": 1, "return": 2}`,
	}
	t.Chdir(t.TempDir())
	names := []string{"run", "run/trace.ndjson", "run/history.ndjson", "saved.txtar"}
	for name, text := range files {
		names = append(names, putFile(t, name, text))
	}
	r, err := runs.ReadRun("schedule")
	require.NoError(t, err)
	_, _, err = r.Save("run", "")
	require.NoError(t, err)
	f, err := savedrun.New("a run", "", "", r)
	require.NoError(t, err)
	_, err = f.Save(".", "saved")
	require.NoError(t, err)
	return names
}

// varying matches measured times, and the temporary directory of a scenario's run.
var varying = regexp.MustCompile(` *[\d.]+ ?(ns|µs|ms|s)\b|/scenario-\d+`)

// observe runs the program. Its effect is the exit code, the output, and the names of the files
// that flagValues asks for.
func observe(t *testing.T, args ...string) (code int, effect, stderr string) {
	code, stdout, stderr := check(t, args...)
	created, err := filepath.Glob("new*")
	require.NoError(t, err)
	for _, path := range created {
		require.NoError(t, os.RemoveAll(path))
	}
	return code, fmt.Sprint(code, varying.ReplaceAllString(stdout, ""), created), stderr
}

// With each kind of input, each flag either changes what a command does, or gets a note.
func TestNoFlagIsSilentlyIgnored(t *testing.T) {
	inputs := writeInputs(t)
	for _, name := range []string{"verify", "replay", "history", "trace", "ladder", "page"} {
		words, command := strings.Fields(name), rootCommand()
		for _, word := range words {
			command = command.Command(word)
		}
		for _, input := range inputs {
			code, without, stderr := observe(t, append(words, input)...)
			assert.NotContains(t, stderr, "note:", "%s %s", name, input)
			if code == 2 {
				continue // the command does not take this kind
			}
			for _, f := range command.VisibleFlags() {
				flag := f.Names()[0]
				value, ok := flagValues[flag]
				require.True(t, ok, "add --%s to flagValues", flag)
				if value == "" {
					continue
				}
				_, with, stderr := observe(t, append(words, "--"+flag+"="+value, input)...)
				noted := strings.Contains(stderr, "note: --"+flag+" has no effect")
				// The command that a violation prints repeats the flags.
				with = strings.NewReplacer(" --"+flag+" "+value, "", " --"+flag+" '"+value+"'", "").Replace(with)
				if input == "foreign" && slices.Contains(describeHarness, flag) {
					assert.False(t, noted, "%s --%s %s", name, flag, input)
					continue
				}
				assert.Equal(t, with == without, noted, "is there a note for %s --%s %s?", name, flag, input)
			}
		}
	}
}

// describeHarness lists the flags that state facts about a harness. They apply to all its
// histories, also to one whose verdict does not depend on them.
var describeHarness = []string{"returns", "order", "errors", "ignore", "omitted", "unused"}

func TestFlagOfAnotherModeGetsNote(t *testing.T) {
	for line, flag := range map[string]string{
		"run --nodes 1 --ops 1 --faults none --options {} --out " + t.TempDir(): "options",
		"spec --dir ../../spec --list --repin --tier quick votes":               "repin",
		"spec --dir ../../spec --list --seed 2":                                 "seed",
		"spec --dir ../../spec --list --tier full votes":                        "tier",
	} {
		code, stdout, stderr := check(t, strings.Fields(line)...)
		assert.Zero(t, code, stderr)
		assert.NotContains(t, stdout, "note:")
		assert.Contains(t, stderr, "note: --"+flag+" has no effect")
		assert.Equal(t, 1, strings.Count(stderr, "note:"), stderr)
	}
}

// results.edn marks a directory as one run of Jepsen, so --layout has nothing to choose there.
func TestLayoutOfAJepsenTestGetsNote(t *testing.T) {
	t.Chdir(t.TempDir())
	putFile(t, "history.edn", "{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :value nil}\n")
	_, _, stderr := check(t, "history", "--layout", "runs", ".")
	assert.NotContains(t, stderr, "note:")
	putFile(t, "results.edn", "{:valid? true}\n")
	_, _, stderr = check(t, "history", "--layout", "runs", ".")
	assert.Contains(t, stderr, "note: --layout has no effect")
}

func TestScheduleWritesItsFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	putFile(t, "s.txt", scheduleWith("40 kill 0 0\n"))
	for _, line := range []string{"replay --out run --page p.html s.txt", "verify run", "page s.txt"} {
		code, _, stderr := check(t, strings.Fields(line)...)
		assert.Zero(t, code, stderr)
		assert.NotContains(t, stderr, "note:")
	}
	assert.FileExists(t, "p.html")
	assert.FileExists(t, "s.html")
}

func TestSummarySaysWhetherScheduleHasFaults(t *testing.T) {
	t.Chdir(t.TempDir())
	for acts, want := range map[string]string{"": "none", "4 step 1\n": "none", "40 kill 0 0\n": "scheduled"} {
		_, stdout, _ := check(t, "replay", putFile(t, "s.txt", scheduleWith(acts)))
		assert.Contains(t, stdout, ", faults "+want+"\n")
	}
}

func TestIdleActsGetNotes(t *testing.T) {
	t.Chdir(t.TempDir())
	for acts, want := range map[string]string{
		"40 partition 0 1\n":        `s.txt:9: note: "partition 0 1" has no effect: its first number`,
		"40 partition 1 0\n":        "faults end with the last act",
		"40 skew 1 0\n":             "faults end with the last act",
		"40 mend\n":                 "no link is cut",
		"4 restart 0\n9 kill 0 0\n": "no node is waiting to restart",
		"1 kill 0 9\n2 kill 0 9\n3 kill 0 9\n4 torn 0\n": "the event causes no step",
		"4 partition 1 0\n5 partition 1 1\n6 mend\n":     `s.txt:10: note: "partition 1 1" has no effect: these links`,
		"90 campaign 1\n91 campaign 1\n":                 `s.txt:10: note: "campaign 1" has no effect: the node leads`,
		"4 partition 1 0\n9 mend\n":                      "",
		"4 kill 0 0\n5 restart 0\n":                      "",
	} {
		code, stdout, stderr := check(t, "replay", putFile(t, "s.txt", scheduleWith(acts)))
		assert.Zero(t, code, stderr)
		assert.NotContains(t, stdout, "note:")
		assert.Contains(t, stderr, want, acts)
		assert.Equal(t, min(len(want), 1), strings.Count(stderr, "has no effect"), stderr)
	}
}

func TestGeneratedSchedulesGetNoNotes(t *testing.T) {
	t.Chdir(t.TempDir())
	s, err := runs.ParseSchedule("", scheduleWith("1 mend\n2 deliver 1\n3 fire 0\n4 turn 0\n5 kill 0 0\n6 restart 0\n"))
	require.NoError(t, err)
	explained, err := s.Text()
	require.NoError(t, err)
	s.Acts = slices.Repeat([]sim.Act{{Kind: sim.Mend}}, 30)

	for _, text := range []string{explained, s.String()} {
		_, _, stderr := check(t, "replay", putFile(t, "s.txt", text))
		assert.Empty(t, stderr)
		_, _, stderr = check(t, "replay", putFile(t, "s.txt", "# Edited.\n"+text))
		assert.Contains(t, stderr, `"mend" has no effect`)
	}
}

func TestHistoryOfAnotherRunGetsNote(t *testing.T) {
	t.Chdir(t.TempDir())
	record := func(flags string) {
		code, _, stderr := check(t, strings.Fields("run --nodes 1 --clients 1 --faults none "+flags)...)
		require.Zero(t, code, stderr)
	}
	record("--ops 2 --out a")
	for _, flags := range []string{"--ops 2 --seed 2", "--ops 3"} {
		record(flags + " --out b")
		require.NoError(t, os.Rename("b/history.ndjson", "a/history.ndjson"))
		code, _, stderr := check(t, "verify", "a")
		assert.Zero(t, code)
		assert.Contains(t, stderr, "of another run")
	}
}

// check verify notes a history whose seed differs from the trace's, since it is of another run. But
// one that real clients wrote has no seed.
func TestHistoryWithoutSeedGetsNoNote(t *testing.T) {
	writeInputs(t)
	history, err := os.ReadFile("run/history.ndjson")
	require.NoError(t, err)
	require.Contains(t, string(history), `"seed":1`)
	putFile(t, "run/history.ndjson", strings.Replace(string(history), `"seed":1`, `"seed":0`, 1))
	code, _, stderr := check(t, "verify", "run")
	assert.Zero(t, code)
	assert.NotContains(t, stderr, "note:")
}

func TestFuzzInputNamesItsCommand(t *testing.T) {
	t.Chdir(testenv.Root())
	for _, name := range []string{"trace", "page"} {
		code, _, stderr := check(t, name, "fuzz/testdata/fuzz/FuzzSchedule/cut-off")
		assert.Equal(t, 2, code)
		assert.Contains(t, stderr, " replay fuzz/testdata/fuzz/FuzzSchedule/cut-off'\n")
	}
}
