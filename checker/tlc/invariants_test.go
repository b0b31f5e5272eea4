package tlc

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const protocolSpec = "../../spec"

// held finds the invariants in the tables of MCInvariants.tla and MCLogInvariants.tla,
// with their names.
var held = regexp.MustCompile(`([A-Z]\w+) \|-> ([A-Z]\w+)(!1!1)?[,\]]`)

// invariants are the names in these tables.
func invariants(t *testing.T, module string) (names []string) {
	text, err := os.ReadFile(filepath.Join(protocolSpec, module))
	require.NoError(t, err)
	for _, m := range held.FindAllSubmatch(text, -1) {
		if string(m[1]) == string(m[2]) {
			names = append(names, string(m[1]))
		}
	}
	require.NotEmpty(t, names)
	return names
}

func checkedBy(config string) []string {
	return configWords(filepath.Join(protocolSpec, config), "INVARIANT", "INVARIANTS", "PROPERTY", "PROPERTIES")
}

// TestModelsCheckAllInvariants holds that no model of the protocol leaves out an invariant, and
// neither does the judge of traces.
func TestModelsCheckAllInvariants(t *testing.T) {
	entries, err := ReadModels(filepath.Join(protocolSpec, ModelsFile))
	require.NoError(t, err)
	all := invariants(t, "MCInvariants.tla")
	for _, e := range entries {
		pair := strings.HasPrefix(e.Name, "pair-")
		if e.Module != "MC.tla" && e.Module != "MultiPaxos.tla" && !pair || e.Expect != ExpectPass {
			continue
		}
		want := all
		if pair {
			want = append(slices.Clone(all), "Refinement")
		}
		if e.Name == "welcome" { // it begins with decisions for which nobody voted
			want = slices.DeleteFunc(slices.Clone(all), func(name string) bool { return name == "DecidedChosen" })
		}
		require.ElementsMatch(t, want, checkedBy(e.Cfg), e.Name)
	}
	require.ElementsMatch(t, append(slices.Clone(all), "StepsAreNamed"), checkedBy("TraceStrict.cfg"))
	judge, err := os.ReadFile(filepath.Join(protocolSpec, "Trace.tla"))
	require.NoError(t, err)
	for _, name := range all {
		require.True(t, regexp.MustCompile(`->\s+"`+name+`"`).Match(judge),
			"Trace.tla reports no violation of %s", name)
	}
}

// TestPropertiesAreBroken holds that a model breaks each property that others check: one that is
// always true would pass all of those.
func TestPropertiesAreBroken(t *testing.T) {
	entries, err := ReadModels(filepath.Join(protocolSpec, ModelsFile))
	require.NoError(t, err)
	broken := append(invariants(t, "MCInvariants.tla"), invariants(t, "MCLogInvariants.tla")...)
	for _, e := range entries {
		broken = append(broken, e.Property)
	}
	for _, e := range entries {
		if e.Expect != ExpectPass {
			continue
		}
		for _, name := range checkedBy(e.Cfg) {
			require.Contains(t, append(broken, "BreaksTheseAlone"), name,
				"%s checks it, and no model breaks it", e.Name)
		}
	}
}
