package stategraph

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/testenv"
)

var moduleRoot = testenv.Root()

// TestMutants edits one function of the Go model at a time. The comparison with TLC's state graphs
// must report a difference in one of the actions that the mutant's killed-by header names.
func TestMutants(t *testing.T) {
	testenv.Need(t, testenv.Release)
	graphs := comparisons(t)
	mutants, err := mutant.Load(os.DirFS("."), "testdata/mutants")
	require.NoError(t, err)
	target := mutant.Target{Root: moduleRoot, Dir: t.TempDir(),
		Package: "./checker/internal/stategraph/testdata/compare"}
	binary, err := target.BuildAll(t.Context(), mutants)
	require.NoError(t, err)
	for _, m := range mutants {
		t.Run(m.ID, func(t *testing.T) {
			actions := strings.Fields(m.Header["killed-by"])
			cmd, err := binary.Command(t.Context(), m.ID, compareArguments(graphs, actions)...)
			require.NoError(t, err)
			out, err := cmd.CombinedOutput()
			require.Error(t, err, "%s survived", m.Path)
			action, _, found := strings.Cut(string(out), " differs in state ")
			require.True(t, found, "%s", out)
			require.Contains(t, actions, action, "%s", out)
		})
	}
}

// A comparison is a small model with its TLC state graph and its actions.
type comparison struct {
	module, cfg, dot string
	actions          []string
}

// comparisons returns the small models, smallest graph first.
func comparisons(t *testing.T) (graphs []comparison) {
	size := func(g comparison) int64 {
		info, err := os.Stat(g.dot)
		require.NoError(t, err)
		return info.Size()
	}
	for _, e := range quickModels(t) {
		g := comparison{filepath.Join("testdata", e.Module), filepath.Join("testdata", e.Cfg),
			graphFile(t, e.Name), nil}
		c, err := ReadConfig(g.module, g.cfg)
		require.NoError(t, err)
		g.actions = c.Next
		graphs = append(graphs, g)
	}
	slices.SortFunc(graphs, func(a, b comparison) int { return cmp.Compare(size(a), size(b)) })
	return graphs
}

// compareArguments returns the command line for testdata/compare. Graphs that have one of the
// actions come first, as they are the likeliest to expose the mutant.
func compareArguments(graphs []comparison, actions []string) (list []string) {
	for _, shows := range []bool{true, false} {
		for _, g := range graphs {
			if slices.ContainsFunc(actions, func(a string) bool { return slices.Contains(g.actions, a) }) == shows {
				list = append(list, g.module, g.cfg, g.dot)
			}
		}
	}
	return list
}

// TestMutantsOfSpec is the converse of TestMutants: it edits the specification and keeps the model.
func TestMutantsOfSpec(t *testing.T) {
	testenv.Need(t, testenv.Release)
	mutants, err := mutant.Load(os.DirFS("."), "testdata/spec-mutants")
	require.NoError(t, err)
	for _, m := range mutants {
		t.Run(m.ID, func(t *testing.T) {
			t.Parallel()
			edited, err := m.Apply(moduleRoot)
			require.NoError(t, err)
			report := compareEdited(t, edited, m.Header["model"])
			if action := m.Header["killed-by"]; action == "Init" {
				require.Contains(t, report, "the initial states differ")
			} else {
				require.True(t, strings.HasPrefix(report, action+" differs in state "), report)
			}
		})
	}
}

// compareEdited compares the Go model with TLC's state graph of the edited specification.
func compareEdited(t *testing.T, edited map[string]string, model string) string {
	testenv.NeedTLC(t)
	dir := t.TempDir()
	modules, err := tlamodule.Read(filepath.Join(spec, "MC.tla"))
	require.NoError(t, err)
	for _, m := range modules {
		text := cmp.Or(edited["spec/"+m.File], m.Text)
		require.NoError(t, os.WriteFile(filepath.Join(dir, m.File), []byte(text), 0o644))
	}
	entries, err := Options{Dir: "testdata", Names: []string{model}}.entries()
	require.NoError(t, err)
	cfg, err := os.ReadFile(filepath.Join("testdata", entries[0].Cfg))
	require.NoError(t, err)
	constants, _, _ := bytes.Cut(cfg, []byte("INVARIANTS")) // an edit may break them, and TLC would stop there
	require.NoError(t, os.WriteFile(filepath.Join(dir, "MC.cfg"), constants, 0o644))
	dot := filepath.Join(dir, "graph.dot")
	_, err = tlc.Run(t.Context(), tlc.Model{Module: filepath.Join(dir, "MC.tla"), Config: filepath.Join(dir, "MC.cfg"),
		Workers: 1, DotFile: dot, Short: true})
	require.NoError(t, err)
	report, err := Compare(spec+"/MC.tla", filepath.Join(dir, "MC.cfg"), dot)
	require.NoError(t, err)
	require.NotEmpty(t, report, "the mutant survived")
	return report
}
