package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/filekind"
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

// The same bytes mean another run to another target.
func TestReplayRefusesAnInputOfAnotherTarget(t *testing.T) {
	inputs, err := filepath.Glob(testenv.Path("fuzz/testdata/fuzz/FuzzKV/[^.]*"))
	require.NoError(t, err)
	code, _, stderr := check(t, "replay", inputs[0])
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "go test -run")
}

func TestOnlyTheNameOfATargetMakesADirectoryItsCorpus(t *testing.T) {
	for dir, want := range map[string]filekind.Kind{
		"Fuzzing": filekind.FuzzInput, "Fuzz inputs": filekind.FuzzInput, "FuzzKV": filekind.OtherFuzzInput,
	} {
		path := filepath.Join(t.TempDir(), dir, "input")
		require.NoError(t, os.Mkdir(filepath.Dir(path), 0o755))
		in, err := filekind.Identify(putFile(t, path, "go test fuzz v1\n[]byte(\"\")\n"))
		require.NoError(t, err)
		assert.Equal(t, want, in.Kind)
	}
}
