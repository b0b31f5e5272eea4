package tlc

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/testenv"
)

var protocolSpec = testenv.Path("spec")

// invariantEntry matches an entry of the tables in MCInvariants.tla and MCLogInvariants.tla.
var invariantEntry = regexp.MustCompile(`([A-Z]\w+) \|-> ([A-Z]\w+)(!1!1)?[,\]]`)

// invariants returns the names in a module's table of invariants.
func invariants(t *testing.T, module string) (names []string) {
	text, err := os.ReadFile(filepath.Join(protocolSpec, module))
	require.NoError(t, err)
	for _, m := range invariantEntry.FindAllSubmatch(text, -1) {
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

// Every model of the protocol, and trace validation, must check every invariant.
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
		if e.Name == "welcome" { // This model starts with decisions that have no votes.
			want = slices.DeleteFunc(slices.Clone(all), func(name string) bool { return name == "DecidedChosen" })
		}
		require.ElementsMatch(t, want, checkedBy(e.Cfg), e.Name)
	}
	require.ElementsMatch(t, append(slices.Clone(all), "StepsAreNamed"), checkedBy("TraceStrict.cfg"))
	validator, err := os.ReadFile(filepath.Join(protocolSpec, "Trace.tla"))
	require.NoError(t, err)
	for _, name := range all {
		require.True(t, regexp.MustCompile(`->\s+"`+name+`"`).Match(validator),
			"Trace.tla reports no violation of %s", name)
	}
}

// Each property that a model checks must be violated by some other model. Otherwise it could be
// vacuous. For Argument.tla and MCDetours.tla, a mutant takes the place of that model.
func TestEveryPropertyIsViolatedBySomeModel(t *testing.T) {
	entries, err := ReadModels(filepath.Join(protocolSpec, ModelsFile))
	require.NoError(t, err)
	broken := append(invariants(t, "MCInvariants.tla"), invariants(t, "MCLogInvariants.tla")...)
	for _, e := range entries {
		broken = append(broken, e.Property)
	}
	shared, err := mutant.Load(os.DirFS(testenv.Path("checker/tracetlc")), "testdata/shared")
	require.NoError(t, err)
	for _, m := range shared { // TLC finds each of these on a trace.
		if m.Header["only-in"] == "" {
			broken = append(broken, "Argument_"+m.Header["breaks"])
		}
	}
	for _, m := range removedRules(t) {
		broken = append(broken, m.Header["violates"])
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
