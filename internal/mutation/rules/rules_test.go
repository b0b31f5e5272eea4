package rules

import (
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/docs"
	"multipaxos/checker/proof"
	"multipaxos/checker/tlc"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/text/markdown"
	"multipaxos/internal/verify/tlamodule"
)

var update = flag.Bool("update", false, "rewrite the table in README.md")

const root = "../../.."

// flawedModels returns the names of the models that remove a rule from MultiPaxos.tla.
func flawedModels(t *testing.T) (names []string) {
	entries, err := tlc.ReadModels(filepath.Join(root, "spec", tlc.ModelsFile))
	require.NoError(t, err)
	for _, e := range entries {
		// A model named sometimes-… shows that a state is reachable.
		if e.Expect != tlc.ExpectViolates || strings.HasPrefix(e.Name, "sometimes-") {
			continue
		}
		modules, err := tlamodule.Read(filepath.Join(root, "spec", e.Module))
		require.NoError(t, err)
		if slices.ContainsFunc(modules, func(m tlamodule.Module) bool { return m.File == "MultiPaxos.tla" }) {
			names = append(names, e.Name)
		}
	}
	return names
}

func TestEveryModelAndVariantHasAnID(t *testing.T) {
	var models []string
	variants := map[string]bool{}
	for i, r := range All {
		assert.Equal(t, i, slices.IndexFunc(All, func(other Rule) bool { return other.ID == r.ID }), "duplicate ID")
		models = append(models, r.Models...)
		for _, name := range r.Variants {
			variants[name] = true
		}
	}
	assert.ElementsMatch(t, flawedModels(t), models, "update internal/mutation/rules/rules.go")

	source, err := proof.ReadFile(filepath.Join(root, proof.DefaultSource))
	require.NoError(t, err)
	var declared []string
	for _, v := range source.Variants {
		declared = append(declared, v.Name)
	}
	assert.ElementsMatch(t, declared, slices.Collect(maps.Keys(variants)), "update internal/mutation/rules/rules.go")
	for _, o := range source.Obligations() {
		for _, word := range append(strings.Fields(o.Name), string(o.Kind), o.Group) {
			assert.Empty(t, Find(word).Variants, "check proof %s is ambiguous", word)
		}
	}
}

func TestDocs(t *testing.T) {
	list := func(names []string) string { return markdown.Code(strings.Join(names, "`, `")) }
	table := markdown.Header("ID", "mutant", "scenario", "models", "proof variants")
	bugs := zoo.Bugs()
	for _, r := range All {
		mutant, scenario := "", ""
		if i := slices.IndexFunc(bugs, func(b zoo.Bug) bool { return b.ID == r.ID }); i >= 0 {
			mutant = fmt.Sprintf("[%s](../../../fuzz/zoo/bugs/%s.diff)", bugs[i].Title, r.ID)
			if name := bugs[i].Scenario; name != "" {
				scenario = fmt.Sprintf("[%s](../../../impl/paxos/testdata/%[1]s.txt)", name)
			}
		}
		table += markdown.Row(markdown.Code(r.ID), mutant, scenario, list(r.Models), list(r.Variants))
	}
	require.NoError(t, docs.Check("README.md", "rules", table, *update))
}
