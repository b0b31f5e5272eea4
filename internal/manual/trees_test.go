package manual

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// The README of each tree has a line for every directory of code at the tree's top. The test waits
// for CI, so that a user who tries out a package of their own need not document it.
func TestReadmesDescribeTheirDirectories(t *testing.T) {
	testenv.Need(t, testenv.CI)
	dirs := map[string]map[string]bool{"impl": {}, "checker": {}, "fuzz": {}, "internal": {}}
	for _, path := range files(t, ".go", ".py", ".mk") {
		name, err := filepath.Rel(root, path)
		require.NoError(t, err)
		if parts := strings.Split(filepath.ToSlash(name), "/"); len(parts) > 2 && dirs[parts[0]] != nil {
			dirs[parts[0]][parts[1]] = true
		}
	}
	for tree, names := range dirs {
		require.NotEmpty(t, names, tree)
		readme := read(t, filepath.Join(root, tree, "README.md"))
		for name := range names {
			hasLine := strings.Contains(readme, fmt.Sprintf("\n| [`%s`](%[1]s) | ", name))
			assert.True(t, hasLine, "%s/README.md has no line for the directory %s", tree, name)
		}
	}
}
