package fullsim

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
	"multipaxos/internal/testutil/testenv"
)

// matches returns the first group of each match of a pattern.
func matches(pattern, text string) (found []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	return found
}

// source returns the code of the package in dir, without its tests.
func source(t *testing.T, dir string) string {
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	var all strings.Builder
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".go") && !strings.HasSuffix(e.Name(), "_test.go") && e.Name()[0] != '.' {
			text, err := os.ReadFile(filepath.Join(dir, e.Name()))
			require.NoError(t, err)
			all.Write(text)
		}
	}
	return all.String()
}

// statedInComments lists the names in package member whose comments state their guarantees.
var statedInComments = []string{"Bootstrap", "Remove", "Promote", "TransferLeadership", "Priority",
	"WhileLeading", "Upgrade", "SalvageDisks", "Start", "Close", "Done", "Err", "Status", "Watch", "Window"}

// TestGuaranteesPage holds docs/library/guarantees.md, the comments of package member and README.md
// to the simulator's properties and the member's API.
func TestGuaranteesPage(t *testing.T) {
	text, err := os.ReadFile(testenv.Path("docs/library/guarantees.md"))
	require.NoError(t, err)
	_, guarantees, _ := strings.Cut(string(text), "\n## Commands\n")
	readme, err := os.ReadFile("README.md")
	require.NoError(t, err)
	_, listed, _ := strings.Cut(string(readme), "\n## Properties\n")
	listed, _, _ = strings.Cut(listed, "\n#")

	code := source(t, testenv.Path("impl/internal/fullsim/oracle"))
	properties := matches(`\t(?:property|clause)\w+ += "(\w+)`, code)
	slices.Sort(properties)
	properties = slices.Compact(properties)
	require.NotEmpty(t, properties)
	assert.ElementsMatch(t, properties, matches("`([A-Z]\\w+)`", listed), "the table of properties")
	assert.Subset(t, matches(`(?m)^\t?// (\w+): `, code), properties, "a comment must define each property")

	api, stated := source(t, testenv.Path("impl/member")), string(text)
	for _, name := range statedInComments {
		comments := matches(`(?m)((?:^\t?//.*\n)+)(?:func |func \(m \*Member\) |\t)`+name+`[( ]`, api)
		assert.NotEmpty(t, comments, "package member has no comment on %s", name)
		stated += strings.Join(comments, "")
	}
	for m := range reflect.TypeFor[*member.Member]().Methods() {
		isGuaranteed := slices.Contains(statedInComments, m.Name) || strings.Contains(guarantees, "`"+m.Name+"`")
		assert.True(t, isGuaranteed, "no guarantee for Member.%s", m.Name)
	}
	errs := matches(`(?m)^(?:var |\t)(Err[A-Z]\w+) += `, api)
	require.NotEmpty(t, errs)
	assert.Subset(t, matches(`\b(Err[A-Z]\w+)`, stated), errs, "each error needs a guarantee")

	_, faults, _ := strings.Cut(string(readme), "\n## Faults\n")
	faults, _, _ = strings.Cut(faults, "\n## ")
	for _, kind := range plan.Kinds() {
		assert.True(t, strings.Contains(faults, "`"+string(kind)+"`"), "the table of faults in README.md omits %s", kind)
	}
}

// TestOraclesOnlyObserve checks that an oracle cannot change a run by a random draw or a delay.
func TestOraclesOnlyObserve(t *testing.T) {
	code := source(t, testenv.Path("impl/internal/fullsim/oracle"))
	assert.Empty(t, matches(`\.(Random\.|(OneIn|UpTo|Wait|WaitFor|Sleep|Hold|Go|At|Call|Copy)\()`, code))
}
