package command

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/filekind"
	"multipaxos/fuzz/runs"
	"multipaxos/internal/testutil/testenv"
)

func TestReplayRunsAnInputOfFuzzSchedule(t *testing.T) {
	for tag, want := range map[string]string{
		"": "a list of acts\n", "WALK": "a walk\n", "PLAN": "a plan\n",
		"SOAK": "a seed of check soak\n", "BATCH": "\nverdicts\n",
	} {
		dir := t.TempDir()
		path, out := filepath.Join(dir, "input"), filepath.Join(dir, "run")
		require.NoError(t, os.WriteFile(path, []byte("go test fuzz v1\n[]byte(\""+tag+"abcdefghijkl\")\n"), 0o644))

		code, stdout, stderr := check(t, "replay", "--explain", "--out", out, path)
		require.Zero(t, code, stderr)
		assert.Contains(t, stdout, want)
		assert.Regexp(t, `(?s)Prepare.*\n(schedule|choices) \d\n`, stdout)
		_, saved, _ := strings.Cut(textOf(t, filepath.Join(out, "summary.txt")), "\n")
		saved, _, _ = strings.Cut(saved, "verdicts")
		assert.Contains(t, stdout, saved, "the files are those of the run that was checked")
	}
}

func TestReplayExplainsEachMove(t *testing.T) {
	t.Chdir(t.TempDir())
	putFile(t, "input", "go test fuzz v1\n[]byte(\"MOVES3b00 b 13o 2w 3w\")\n")
	code, stdout, stderr := check(t, "replay", "--explain", "input")
	require.Zero(t, code, stderr)
	assert.Regexp(t, `^# input is, for FuzzSchedule, a schedule for a cluster of 3 with the bank
# after event \d+ +b  N1 becomes the leader.*
# after event \d+ +o  the link from N1 to N3 is cut one way
# after event \d+ +w  the disk of N2 is wiped
# after event \d+ +w  the disk of N3 is wiped \(refused: .+\)
# after event \d+ +a random walk continues the run
`, stdout)
	assert.Less(t, strings.Count(stdout, "\n"), 500, "the walk is not drawn")
	_, withWalk, _ := check(t, "replay", "--walk", "input")
	assert.Greater(t, strings.Count(withWalk, "\n"), 5000)

	putFile(t, "input", "go test fuzz v1\n[]byte(\"MOVES3b00 b 2E\")\n")
	code, _, stderr = check(t, "replay", "input")
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, `input: "E" is no move, after " b 2"`)
}

func TestReplayTakesATypedSchedule(t *testing.T) {
	t.Chdir(t.TempDir())
	const schedule = "MOVES3b00 b 2n 1c . $"
	code, want, stderr := check(t, "replay", "--explain", schedule)
	require.Zero(t, code, stderr)
	assert.Contains(t, want, "(no effect: no message can reach N2)")

	for _, text := range []string{schedule, "\ufeff\r\n " + schedule + "\r\n", "MOVES3b00 b\n\t2n 1c .\n$\n"} {
		code, stdout, stderr := check(t, "replay", "--explain", putFile(t, "plain.txt", text))
		require.Zero(t, code, stderr)
		assert.Equal(t, strings.Replace(want, schedule, "plain.txt", 1), stdout)
	}
	for mistake, want := range map[string]string{"moves3b00 b": "must start with MOVES", "MOVES3b00 $ b": "may follow"} {
		code, _, stderr = check(t, "replay", mistake)
		assert.Equal(t, 2, code)
		assert.Contains(t, stderr, want)
	}
}

// The same bytes mean another run to another target.
func TestReplayReadsAnInputAsItsTargetDoes(t *testing.T) {
	require.Equal(t, slices.Sorted(maps.Keys(runs.Palettes)), filekind.ScheduleTargets)
	seen := map[string]string{}
	for _, target := range filekind.ScheduleTargets {
		path := filepath.Join(t.TempDir(), target, "input")
		require.NoError(t, os.Mkdir(filepath.Dir(path), 0o755))
		putFile(t, path, "go test fuzz v1\n[]byte(\"bbbbcdefghijklmnopqrs\")\n")

		code, stdout, stderr := check(t, "replay", "--explain", path)
		require.Zero(t, code, stderr)
		heading, run, _ := strings.Cut(stdout, "\n")
		assert.Contains(t, heading, "is, for "+target+", a list of acts")
		run = strings.ReplaceAll(strings.ReplaceAll(run, path, ""), target, "")
		assert.Empty(t, seen[run], "%s has the run of another target", target)
		seen[run] = target
	}
}

func TestReplayRefusesAnInputOfATargetWithoutASchedule(t *testing.T) {
	inputs, err := filepath.Glob(testenv.Path("fuzz/testdata/fuzz/FuzzRoles/[^.]*"))
	require.NoError(t, err)
	code, _, stderr := check(t, "replay", inputs[0])
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "go test -run")
}

func TestOnlyTheNameOfATargetMakesADirectoryItsCorpus(t *testing.T) {
	for dir, want := range map[string]filekind.Kind{
		"Fuzzing": filekind.FuzzInput, "Fuzz inputs": filekind.FuzzInput, "FuzzRoles": filekind.OtherFuzzInput,
	} {
		path := filepath.Join(t.TempDir(), dir, "input")
		require.NoError(t, os.Mkdir(filepath.Dir(path), 0o755))
		in, err := filekind.Identify(putFile(t, path, "go test fuzz v1\n[]byte(\"\")\n"))
		require.NoError(t, err)
		assert.Equal(t, want, in.Kind)
	}
}
