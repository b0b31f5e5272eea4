package nodes

import (
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/space"
)

// greedy is a node that leads from its third order on.
type greedy struct{ orders int }

func (g *greedy) Do(string, *Out) bool         { g.orders++; return true }
func (*greedy) Receive(int, string, *Out) bool { return true }
func (g *greedy) Status() Status               { return Status{Leads: g.orders > 2} }

func greedyModel(name string, orders ...string) Model {
	return Model{Name: name, Size: 2, New: func(int) Node { return new(greedy) }, May: orders}
}

func runMain(t *testing.T, models []Model, args ...string) (code int, stdout, stderr string) {
	var out, errs strings.Builder
	c := &command{stdout: &out, stderr: &errs, program: "test"}
	return c.main(t.Context(), args, models), out.String(), errs.String()
}

func TestCommandLineExitCodes(t *testing.T) {
	few := greedyModel("few", "N1 go", "N2 go", "N1 stay")
	many := greedyModel("many", "N1 a", "N1 b", "N1 c", "N2 a", "N2 b", "N2 c")
	known, fixed := many, few
	known.Name, known.Finds = "known bug", "election safety"
	fixed.Name, fixed.Finds = "fixed", "election safety"
	models, dir := []Model{few, many, known, fixed}, filepath.Join(t.TempDir(), "new", "directory")

	code, out, _ := runMain(t, models, "few")
	require.Zero(t, code)
	require.Contains(t, out, "Complete: no run of this model breaks a rule.")
	require.Contains(t, out, "Rules checked: no panic or hang.")
	require.Contains(t, out, "Nothing to check: election safety (no leader); ")

	code, out, errs := runMain(t, models, "many", "-pages", dir, "few")
	require.Equal(t, 1, code)
	require.Contains(t, out, "VIOLATION of model many after 6 steps: election safety: N1 and N2 both lead at once")
	require.Contains(t, out, "Reproduce it: test many\n")
	require.FileExists(t, filepath.Join(dir, "many.html"))
	require.Contains(t, errs, "model many breaks a rule")

	code, _, errs = runMain(t, models, "fixed")
	require.Equal(t, 1, code)
	require.Contains(t, errs, `model fixed: got the violation "", want one that contains "election safety"`)

	code, out, _ = runMain(t, models, "-random", "-seed", "7", "-steps", "200", "-pages", dir, "known bug")
	require.Zero(t, code)
	require.Contains(t, out, "VIOLATION of model known bug after 6 steps")
	require.Contains(t, out, "Reproduce it: test -random -seed 7 -runs 1 -steps 200 'known bug'\n")

	code, out, _ = runMain(t, models, "-known", "-pages", dir, "many", "known bug")
	require.Zero(t, code)
	require.NotContains(t, out, "model many")

	code, out, _ = runMain(t, models, "-help")
	require.Zero(t, code)
	require.Contains(t, out, "N1 go; N2 go; N1 stay")

	for want, args := range map[string][]string{
		`unknown model "fwe"`:                              {"fwe"},
		"flag provided but not defined: -state":            {"-state", "3"},
		"-checkpoint needs a single model":                 {"-checkpoint", filepath.Join(dir, "c")},
		"model few: a random search needs":                 {"-random", "-time", "-1s", "few"},
		"-states cannot be combined with random runs":      {"-random", "-states", "5"},
		"-seed requires -random":                           {"-seed", "5"},
		"option Resume requires a Checkpoint":              {"-resume", "few"},
		"the number of workers must not be negative":       {"-workers", "-1", "few"},
		"model few: no verdict: the limit of states ended": {"-states", "1", "few"},
	} {
		code, _, errs := runMain(t, models, args...)
		require.Equal(t, 2, code, args)
		require.Contains(t, errs, want)
	}
}

func TestCommandResumesCheckpoint(t *testing.T) {
	for _, once := range []bool{false, true} {
		m := greedyModel("counts", "N1 a", "N1 b", "N2 a", "N2 b")
		m.Once = once
		path := filepath.Join(t.TempDir(), "checkpoint")
		code, out, _ := runMain(t, []Model{m}, "-states", "1", "-checkpoint", path)
		require.Equal(t, 2, code)
		require.Contains(t, out, "not complete: the limit of states ended it")
		code, out, errs := runMain(t, []Model{m}, "-checkpoint", path, "-resume")
		require.Zero(t, code, errs)
		require.Contains(t, out, "counts: 16 states")

		otherModel, otherCode := m, m
		otherModel.May = m.May[1:]
		otherCode.New = func(int) Node { return &greedy{orders: -1} }
		for want, m := range map[string]Model{"belongs to another model": otherModel, "has changed": otherCode} {
			code, _, errs = runMain(t, []Model{m}, "-checkpoint", path, "-resume")
			require.Equal(t, 2, code)
			require.Contains(t, errs, want)
		}
	}
}

// A search that a limit stops has no cross-check, so repeating steps must find this by itself.
func TestRecheckFindsHiddenState(t *testing.T) {
	m := greedyModel("hidden")
	m.Size, m.Always, m.Ignore = 1, []string{"tick"}, []string{"orders"}
	m.New = func(int) Node { return &greedy{orders: 1} }
	p, err := m.plan()
	require.NoError(t, err)
	x := &execution{plan: p, inputs: make([]*inputLog, 1), history: p.newHistory(), coverage: p.newCoverage()}
	search, err := p.newProtocol(x) // This skips the setup, which would tick forever.
	require.NoError(t, err)
	_, err = search.system().Explore(t.Context(), io.Discard, space.Options{})
	require.ErrorContains(t, err, "the ignored field orders differs")
}

// The module that the manual tells users to create has no go.sum.
func TestPackageNeedsNoOtherModule(t *testing.T) {
	const otherModule = "{{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}"
	output, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", otherModule).CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.Empty(t, strings.Fields(string(output)))
}
