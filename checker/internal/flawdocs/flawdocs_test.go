package flawdocs

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/draw"
	"multipaxos/internal/testutil/testenv"
)

var (
	update  = flag.Bool("update", false, "regenerate spec/flaws/README.md")
	ladders = flag.Bool("ladders", false, "run TLC to regenerate the counterexamples in testdata")
	only    = flag.String("only", Prefix, "with -ladders, only the models whose names contain this string")
)

var (
	root     = testenv.Root()
	document = root + "/spec/flaws/README.md"
)

// TestDocs does not run TLC. `check spec --tier flaws` verifies the counterexamples' properties.
func TestDocs(t *testing.T) {
	if *ladders {
		writeDiagrams(t)
	}
	list, err := Read(root)
	require.NoError(t, err)
	require.NotEmpty(t, list)
	entries, err := tlc.ReadModels(filepath.Join(root, "spec", tlc.ModelsFile))
	require.NoError(t, err)
	entries = slices.DeleteFunc(entries, func(e tlc.Entry) bool { return !strings.HasPrefix(e.Name, AlonePrefix) })
	text := Document(list, entries)
	if *update {
		require.NoError(t, os.WriteFile(document, []byte(text), 0o644))
	}
	found, err := os.ReadFile(document)
	require.NoError(t, err)
	require.Equal(t, text, string(found), "spec/flaws/README.md is stale: run make docs")
}

func writeDiagrams(t *testing.T) {
	entries, err := tlc.ReadModels(filepath.Join(root, "spec", tlc.ModelsFile))
	require.NoError(t, err)
	var selected []tlc.Entry
	for _, e := range entries {
		if strings.HasPrefix(e.Name, Prefix) && e.Expect == tlc.ExpectViolates && strings.Contains(e.Name, *only) {
			selected = append(selected, e)
		}
	}
	require.NoError(t, os.MkdirAll("testdata", 0o755))
	_, err = tlc.CheckModels(t.Context(), filepath.Join(root, "spec"), selected, 1,
		tlc.Reporter{Done: func(c tlc.Check) {
			require.Empty(t, c.Failures, c.Entry.Name)
			text, ok := draw.Ladder(c.Result.Counterexample())
			require.True(t, ok, c.Entry.Name)
			f := Flaw{Entry: c.Entry}
			require.NoError(t, os.WriteFile(f.Golden(), []byte(text), 0o644))
		}})
	require.NoError(t, err)
}

// Each saved counterexample must end with the property that models.json pins.
func TestCounterexamplesMatchPins(t *testing.T) {
	list, err := Read(root)
	require.NoError(t, err)
	for _, f := range list {
		require.Positive(t, f.steps(), f.ID)
		require.True(t, strings.HasSuffix(f.Diagram, "✗ "+f.Entry.Property+"\n"), f.ID)
		for line := range strings.Lines(f.Diagram) {
			require.LessOrEqual(t, len([]rune(line)), 155, "%s: %s", f.ID, line)
		}
	}
}

func TestOverriddenOperatorsExist(t *testing.T) {
	list, err := Read(root)
	require.NoError(t, err)
	spec := operators(t, "MultiPaxos.tla")
	for _, f := range list {
		require.NotEmpty(t, f.Overrides, f.ID)
		for _, o := range f.Overrides {
			require.NotEmpty(t, spec[o.Operator], f.ID)
		}
	}
}

func TestParseRuleAndConfig(t *testing.T) {
	require.Equal(t, "A rule.", ruleOf("\\* S1: A rule.\nOp(x) ==\n", "Op"))
	require.Empty(t, ruleOf("\\* a comment\nOp(x) ==\n", "Op"))
	require.Empty(t, ruleOf("\\* S1: A rule.\nOther(x) ==\n", "Op"))
	model, overrides := split("a\n    \\* the flaw\n    A <- B\n    \\* the model\n    C <- D\nINVARIANT X\n")
	require.Equal(t, "a\n    C <- D", model)
	require.Equal(t, []Override{{"A", "B"}}, overrides)
}
