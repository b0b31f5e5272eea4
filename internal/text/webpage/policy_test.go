package webpage

import (
	"html"
	"html/template"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

var (
	policyTag = regexp.MustCompile(`<meta http-equiv="Content-Security-Policy" content="([^"]*)">`)

	// scriptTag matches the scripts that a browser runs. Those of other types only hold data.
	scriptTag = regexp.MustCompile(`(?s)<script(?: type="(?:module|text/javascript)")?>(.*?)</script>`)
)

// An edit of a committed page, such as a rename across the project, changes the hash of its script.
// The browser then runs nothing, and the page stays empty.
func TestCommittedPagesMayRunTheirScripts(t *testing.T) {
	project := os.DirFS(testenv.Root())
	names, err := fs.Glob(project, "histories/pages/[^.]*.html")
	require.NoError(t, err)
	require.Contains(t, names, "histories/pages/S1.html")

	for _, name := range names {
		page, err := fs.ReadFile(project, name)
		require.NoError(t, err)
		policy := policyTag.FindSubmatch(page)
		require.NotNil(t, policy, "%s has no policy", name)
		_, sources, _ := strings.Cut(html.UnescapeString(string(policy[1])), "script-src")
		sources, _, _ = strings.Cut(sources, ";")

		scripts := scriptTag.FindAllSubmatch(page, -1)
		require.NotEmpty(t, scripts, name)
		for i, script := range scripts {
			_, hash, _ := strings.Cut(Policy(template.JS(script[1])), "script-src ")
			// Beside a hash, a browser ignores 'unsafe-inline'.
			isAllowed := strings.TrimSpace(sources) == "'unsafe-inline'" || slices.Contains(strings.Fields(sources), hash)
			assert.True(t, isAllowed, "%s: the policy blocks script %d; run 'check dev gallery'", name, i+1)
		}
	}
}
