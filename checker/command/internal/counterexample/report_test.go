package counterexample

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/replay"
	"multipaxos/internal/testutil/testenv"
)

// copySpec returns a copy of the specification, which a test may edit.
func copySpec(t *testing.T) (dir string) {
	testenv.NeedTLC(t)
	dir = t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(testenv.Path("spec"))))
	return dir
}

func edit(t *testing.T, path string, change func(text string) string) {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	changed := change(string(text))
	require.NotEqual(t, string(text), changed, "the edit of %s no longer applies", path)
	require.NoError(t, os.WriteFile(path, []byte(changed), 0o644))
}

// violate checks a model that must fail. It returns the output, and the path of the schedule.
func violate(t *testing.T, dir, name string) (output, schedule string) {
	var b strings.Builder
	out := t.TempDir()
	outcome, err := tlc.CheckSpec(t.Context(), &b, tlc.Options{Dir: dir, Names: []string{name},
		Counterexample: func(c tlc.Check) string { return Report(t.Context(), dir, out, c) }})
	require.NoError(t, err)
	require.Equal(t, tlc.Violation, outcome, "%s", &b)
	return b.String(), filepath.Join(out, name+".ndjson")
}

func TestLongDetourIsExplainedAndReplayed(t *testing.T) {
	testenv.Need(t, testenv.CI)
	dir := copySpec(t)
	edit(t, filepath.Join(dir, "MultiPaxos.tla"), func(text string) string { // A vote for the same value is not stored.
		return strings.Replace(text, "Send(IF voted THEN promised",
			`Send(IF m.slot \in DOMAIN a.accepted /\ a.accepted[m.slot].proposal = m.proposal THEN promised`, 1)
	})
	output, schedule := violate(t, dir, "detours-leaders")
	assert.NotRegexp(t, `BeginsAct|ContinuesAct`, output, "the drawing has an empty row")
	assert.Regexp(t, `(?s)the last step violates Argument_AcceptorsTellTruth, with\n.* m = \[[^\n]*"Accepted"`, output)

	result, err := replay.Run(schedule)
	require.NoError(t, err)
	assert.Equal(t, "ReceiveAccept", result.Cause, result.Text)
}

// An invariant that a user adds has a generated name, and this model has model values as clients.
func TestLongAddedInvariantIsExplained(t *testing.T) {
	testenv.Need(t, testenv.CI)
	dir := copySpec(t)
	edit(t, filepath.Join(dir, "Invariants.tla"), func(text string) string {
		end := strings.LastIndex(text, "\n====")
		return text[:end] + "\nNothingExecuted == \\A n \\in Members : replica[n].slot = 1" + text[end:]
	})
	output, _ := violate(t, dir, "repeated")
	assert.Contains(t, output, "the last step violates NothingExecuted, with\n  n = 1\n  replica[1].slot = 2 ")
}

// refusals has the smoke models whose longest runs the code cannot take, and what the report says.
var refusals = map[string]string{
	"paxos-small": "nothing to replay",
	"invariants":  "step 1, BreakOne,",
	"log-choices": "only one of the choices",
	"live-relay":  "step 1, Allowed,",
	"live-left":   "step 1, Allowed,",
}

// In each smoke model, an invariant makes one of the longest runs a counterexample. The
// specification is right, so a replay must not blame the code.
func TestLongRunsOfSmokeModelsAreReplayedOrRefused(t *testing.T) {
	testenv.Need(t, testenv.Release)
	all, err := tlc.ReadModels(testenv.Path("spec/" + tlc.ModelsFile))
	require.NoError(t, err)
	smoke, err := tlc.Select(all, tlc.Smoke, nil)
	require.NoError(t, err)
	for _, e := range smoke {
		if strings.HasPrefix(e.Module, "MCLog") && e.Module != "MCLog.tla" {
			continue // Like Paxos.tla, these modules have no roles. They lack the definition vars too.
		}
		t.Run(e.Name, func(t *testing.T) {
			output, schedule := violate(t, withShortRuns(t, e), e.Name)
			if refusal := refusals[e.Name]; refusal != "" {
				assert.Contains(t, output, refusal)
				assert.Contains(t, output, "no counterpart in the code")
				return
			}
			result, err := replay.Run(schedule)
			require.NoError(t, err, output)
			assert.Equal(t, replay.Fine, result.Outcome, result.Text)
		})
	}
}

// withShortRuns returns a specification with one model, whose longest runs violate an invariant.
func withShortRuns(t *testing.T, e tlc.Entry) (dir string) {
	dir = copySpec(t)
	const text = `---- MODULE Short ----
EXTENDS %s, TLC
IsShort == vars = vars /\ TLCGet("level") < %d \* TLC refuses an invariant without a variable.
====
`
	module := fmt.Sprintf(text, strings.TrimSuffix(e.Module, ".tla"), e.Depth-1)
	e.Module = "Short.tla"
	require.NoError(t, os.WriteFile(filepath.Join(dir, e.Module), []byte(module), 0o644))
	edit(t, filepath.Join(dir, e.Cfg), func(text string) string { return text + "INVARIANT IsShort\n" })
	models, err := json.Marshal([]tlc.Entry{e})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, tlc.ModelsFile), models, 0o644))
	return dir
}
