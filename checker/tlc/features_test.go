package tlc

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/manual"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/markdown"
)

var quotedFeature = regexp.MustCompile(`"([a-z ]+)"`)

func featuresIn(text string) (features []string) {
	for _, m := range quotedFeature.FindAllStringSubmatch(text, -1) {
		features = append(features, m[1])
	}
	return features
}

// TestEveryPairOfFeaturesMeets generates the table of spec/README.md. It may trust the constant
// Features of a model: unless they all occur in one behavior, the action FeaturesMeet is never
// taken, and the model fails.
func TestEveryPairOfFeaturesMeets(t *testing.T) {
	definitions := map[string]string{}
	require.NoError(t, ReadDefinitions(filepath.Join(protocolSpec, "MCLog.tla"), definitions))
	features := featuresIn(definitions["Occurs"])
	require.NotEmpty(t, features)
	entries, err := ReadModels(filepath.Join(protocolSpec, ModelsFile))
	require.NoError(t, err)
	models := map[string][]string{} // by feature
	for _, e := range entries {
		settings, err := ReadConfig(filepath.Join(protocolSpec, e.Cfg))
		require.NoError(t, err)
		i := slices.IndexFunc(settings, func(s Setting) bool { return strings.HasPrefix(s.Text, "Features =") })
		if i < 0 || e.Module != "MCLog.tla" || e.Expect != ExpectPass || e.Tier == Full {
			continue
		}
		require.Empty(t, e.Cover, e.Name)
		require.Contains(t, definitions[configWords(filepath.Join(protocolSpec, e.Cfg), "NEXT")[0]], `\/ FeaturesMeet`)
		for _, f := range featuresIn(settings[i].Text) {
			models[f] = append(models[f], e.Name)
		}
	}
	table := markdown.Header("", features[:len(features)-1])
	for i, a := range features[1:] {
		cells := make([]string, len(features)-1)
		for j, b := range features[:i+1] {
			both := slices.IndexFunc(models[a], func(name string) bool { return slices.Contains(models[b], name) })
			require.NotEqual(t, -1, both, "%s and %s meet in no model of the quick tier", a, b)
			cells[j] = strings.TrimPrefix(models[a][both], "pair-")
		}
		table += markdown.Row(a, cells)
	}
	require.NoError(t, manual.Check(testenv.Path("spec/README.md"), "pairs", table, *update))
}
