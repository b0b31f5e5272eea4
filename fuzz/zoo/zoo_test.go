package zoo

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/testenv"
)

var moduleRoot = testenv.Root()

// Each mutant that has a scenario must fail it, with the message that its header names.
// README.md lists the checkers that find the other mutants.
func TestMutantsFailTheirScenarios(t *testing.T) {
	testenv.Need(t, testenv.Release)
	test, err := BuildTestTogether(t.Context(), moduleRoot, t.TempDir(), "./impl/paxos")
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(test.binary.Merged), 70, "most bugs should share one build")
	t.Run("unmodified", func(t *testing.T) {
		played := 0
		for _, b := range Bugs() {
			if b.Scenario != "" {
				cmd, err := test.binary.Command(t.Context(), mutant.None)
				require.NoError(t, err)
				output, passed := playScenario(t, cmd, b.Scenario)
				require.True(t, passed, output)
				played++
			}
		}
		require.GreaterOrEqual(t, played, 27, "a flaw of the published algorithm has lost its scenario")
	})
	for _, b := range Bugs() {
		if b.Scenario == "" {
			continue
		}
		t.Run(b.ID, func(t *testing.T) {
			cmd, err := test.Command(t.Context(), b.ID)
			require.NoError(t, err)
			output, passed := playScenario(t, cmd, b.Scenario)
			require.False(t, passed, "%s breaks %s, but the scenario %s passes", b.ID, b.Breaks, b.Scenario)
			require.Contains(t, output, b.Shows)
			t.Logf("caught: %s", b.Shows)
		})
	}
}

// No two mutants have the same change or the same title.
func TestBugsAreDistinct(t *testing.T) {
	all, seen := Bugs(), map[string]string{}
	require.GreaterOrEqual(t, len(all), 48)
	for _, b := range all {
		change := ""
		for _, h := range b.Hunks {
			change += fmt.Sprintln(h.File, h.Old, h.New)
		}
		require.Empty(t, seen[change], "%s is the same change", b.ID)
		require.Empty(t, seen[b.Title], "%s has the same title", b.ID)
		seen[change], seen[b.Title] = b.ID, b.ID
	}
}

// playScenario plays one scenario of impl/paxos in a compiled test binary.
func playScenario(t *testing.T, test *exec.Cmd, scenario string) (output string, passed bool) {
	_, err := os.Stat(filepath.Join(moduleRoot, "impl/paxos/testdata", scenario+".txt"))
	require.NoError(t, err)
	test.Args = append(test.Args, "-test.v", "-test.run", "^TestScenario$/^"+scenario+"$")
	test.Dir = filepath.Join(moduleRoot, "impl/paxos")
	out, err := test.CombinedOutput()
	verdict := "PASS"
	if err != nil {
		verdict = "FAIL"
	}
	// Require a verdict on this very scenario: a binary that crashed or ran no test proves nothing.
	require.Contains(t, string(out), fmt.Sprintf("--- %s: TestScenario/%s ", verdict, scenario))
	return string(out), err == nil
}

func TestInvalidHeaders(t *testing.T) {
	for header, want := range map[string]string{
		"# color: red\n": `bugs/T.diff: unknown header "color"`,
		"# title: t\n":   "bugs/T.diff: the headers title, breaks and source are required",
		"# title: t\n# breaks: b\n# source: s\n# shows: h\n": "bugs/T.diff: the headers scenario and shows " +
			"require each other",
	} {
		_, err := parse("T", header+"--- a.go\n@@\n-x\n")
		require.EqualError(t, err, want)
	}
}

func parse(id, text string) (Bug, error) {
	m, err := mutant.Parse("bugs/"+id+".diff", text)
	if err != nil {
		return Bug{}, err
	}
	return fromMutant(m)
}

func TestFindBug(t *testing.T) {
	b, err := Find("S1")
	require.NoError(t, err)
	require.Equal(t, "safety", b.Breaks)
	_, err = Find("S99")
	require.ErrorContains(t, err, `unknown bug "S99"`)
}

// diff returns a diff of one file with a complete header.
