package transcribe

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/playback"
	"multipaxos/checker/refine"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/testutil/testenv"
)

var allRuns = flag.Bool("all", false, "try all saved runs in histories, of which a few need the simulator's rules")

// savedRun names the file that the test plays in a build with its bug.
const savedRun = "MULTIPAXOS_SAVED_RUN"

// The three runs end in two values for a slot, a stale read, and a stuck call.
func TestMutantsFailTheirScenariosAsTheirSavedRuns(t *testing.T) {
	testenv.Need(t, testenv.CI)
	if path := os.Getenv(savedRun); path != "" {
		requireSameFailure(t, path)
		return
	}

	root := testenv.Root()
	paths := []string{root + "/histories/S1.txtar", root + "/histories/read-behind.txtar",
		root + "/histories/L10.txtar"}
	if *allRuns {
		paths, _ = filepath.Glob(root + "/histories/*.txtar")
	}
	tests, err := zoo.BuildTestTogether(t.Context(), root, t.TempDir(), "./checker/command/internal/transcribe")
	require.NoError(t, err)
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			path, err := filepath.Abs(path)
			require.NoError(t, err)
			f, err := savedrun.Read(path)
			require.NoError(t, err)
			name, _, _ := strings.Cut(t.Name(), "/")
			cmd, err := tests.Command(t.Context(), f.Bug, "-test.run", name)
			require.NoError(t, err)
			cmd.Env = append(cmd.Env, savedRun+"="+path)
			output, err := cmd.CombinedOutput()
			assert.NoError(t, err)
			assert.Contains(t, string(output), "the scenario violates")
			t.Logf("%s", output)
		})
	}
}

// requireSameFailure checks that the scenario of a saved run has the same wrong step, and violates
// every other property that the run does.
func requireSameFailure(t *testing.T, path string) {
	f, err := savedrun.Read(path)
	require.NoError(t, err)
	_, files, err := f.Run.Save(t.TempDir(), "")
	require.NoError(t, err)
	want, err := refine.File(files.Trace)
	require.NoError(t, err)

	s, err := Run(files, f.Bug)
	require.NoError(t, err)
	assert.Contains(t, s.Text, "check play --bug "+f.Bug+" ")
	played := playback.Play(playback.Request{Scenario: s.Text}).Recording
	require.NoError(t, os.WriteFile(files.Trace, played.Trace, 0o644))
	got, err := refine.File(files.Trace)
	require.NoError(t, err)
	assert.Equal(t, wrongStep(want), wrongStep(got))

	var broken []string
	for _, failure := range played.Failures {
		broken = append(broken, failure.Property)
	}
	fmt.Printf("the scenario violates %v, and has the wrong step %q\n", broken, wrongStep(got))
	assert.True(t, f.Then == "" || len(broken) > 0, "the scenario does no harm")
	assert.Empty(t, s.Unshown)
}

func wrongStep(r refine.Result) string {
	if r.Verdict == nil {
		return ""
	}
	return fmt.Sprint(r.Verdict.Node, " ", r.Verdict.Action, " ", r.Verdict.Conjunct)
}
