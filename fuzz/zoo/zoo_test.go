package zoo

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutant"
)

const moduleRoot = "../.."

// TestMutantsFailTheirScenarios plants each bug that has a scenario, and plays it. The script must fail, and
// for the reason that the bug is known for. docs/bugs.md says who finds the others.
func TestMutantsFailTheirScenarios(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the protocol with bugs")
	}
	test, err := BuildTestTogether(t.Context(), moduleRoot, t.TempDir(), "./impl/paxos")
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(test.binary.Merged), 70, "most bugs should share one build")
	for _, b := range Bugs() {
		if b.Scenario == "" {
			continue
		}
		t.Run(b.ID, func(t *testing.T) {
			cmd, err := test.Command(t.Context(), b.ID)
			require.NoError(t, err)
			output, passed := playScenario(t, cmd, b.Scenario)
			require.False(t, passed, "%s breaks %s, but the scenario %s passes", b.ID, b.Breaks, b.Scenario)
			require.True(t, strings.Contains(output, b.Shows), "want it to show %q, found\n%s", b.Shows, output)
			t.Logf("caught: %s", b.Shows)
		})
	}
}

// TestNoBugPassesEveryScenario is the other half: without a plant, the same scripts pass.
func TestNoBugPassesEveryScenario(t *testing.T) {
	test, played := build(t), 0
	for _, b := range Bugs() {
		if b.Scenario != "" {
			output, passed := playScenario(t, exec.Command(test), b.Scenario)
			require.True(t, passed, output)
			played++
		}
	}
	require.GreaterOrEqual(t, played, 27, "a flaw of the published algorithm has lost its scenario")
}

// TestBugs checks that the zoo is as large as it says, and that no two animals are the same.
func TestBugs(t *testing.T) {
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

// build compiles the tests of impl/paxos as they are.
func build(t *testing.T) string {
	test := filepath.Join(t.TempDir(), "paxos.test")
	cmd := exec.Command("go", "test", "-c", "-ldflags=-s -w", "-o", test, "./impl/paxos")
	cmd.Dir = moduleRoot
	output, err := cmd.CombinedOutput()
	require.NoError(t, err, string(output))
	return test
}

// playScenario runs one scenario script of impl/paxos with a compiled test.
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
	// The verdict must be about this very script: a test that crashed, or that ran
	// nothing, says nothing.
	require.Contains(t, string(out), fmt.Sprintf("--- %s: TestScenario/%s ", verdict, scenario))
	return string(out), err == nil
}

// TestOverlay checks that hunks apply one after the other, and leave the source alone.
func TestOverlay(t *testing.T) {
	root, dir := t.TempDir(), t.TempDir()
	source := filepath.Join(root, "a.go")
	require.NoError(t, os.WriteFile(source, []byte("x\ny\nx\n"), 0o644))
	b, err := parse("T", diff("a.go", "@@\n y\n-x\n+z\n@@\n-x\n y\n"))
	require.NoError(t, err)
	overlay, err := b.Overlay(root, dir)
	require.NoError(t, err)
	text, err := os.ReadFile(overlay)
	require.NoError(t, err)
	require.JSONEq(t, fmt.Sprintf(`{"Replace": {%q: %q}}`, source, filepath.Join(dir, "T-a.go")), string(text))
	changed, err := os.ReadFile(filepath.Join(dir, "T-a.go"))
	require.NoError(t, err)
	require.Equal(t, "y\nz\n", string(changed))
	unchanged, err := os.ReadFile(source)
	require.NoError(t, err)
	require.Equal(t, "x\ny\nx\n", string(unchanged))
}

func TestInvalidHeaders(t *testing.T) {
	for header, want := range map[string]string{
		"# color: red\n": `bugs/T.diff: unknown header "color"`,
		"# title: t\n":   "bugs/T.diff: the headers title, breaks and source are required",
		"# title: t\n# breaks: b\n# source: s\n# shows: h\n": "bugs/T.diff: the headers scenario and shows require each other",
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

func TestFind(t *testing.T) {
	b, err := Find("S1")
	require.NoError(t, err)
	require.Equal(t, "safety", b.Breaks)
	_, err = Find("S99")
	require.ErrorContains(t, err, `unknown bug "S99"`)
}

// diff is a diff of one file with a whole header.
func diff(file, hunks string) string {
	header := strings.Join([]string{"# title: t", "# breaks: b", "# source: s", "# scenario: c", "# shows: h"}, "\n")
	return header + "\n--- " + file + "\n" + hunks
}
