package rules

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/coreproof"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/testutil/testenv"
)

var root = testenv.Root()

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
	assert.ElementsMatch(t, flawedModels(t), models, "update checker/internal/rules/rules.go")

	source, err := coreproof.ReadFile(filepath.Join(root, coreproof.DefaultSource))
	require.NoError(t, err)
	var declared []string
	for _, v := range source.Variants {
		declared = append(declared, v.Name)
	}
	assert.ElementsMatch(t, declared, slices.Collect(maps.Keys(variants)), "update checker/internal/rules/rules.go")
	for _, o := range source.Obligations() {
		for _, word := range append(strings.Fields(o.Name), string(o.Kind), o.Group) {
			assert.Empty(t, Find(word).Variants, "check proof %s is ambiguous", word)
		}
	}
}
