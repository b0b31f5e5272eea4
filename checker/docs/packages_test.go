package docs

import (
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The contributor's guide lists every package. A directory of examples, or a nested module, has one
// entry for everything below it.
func TestContributingListsAllPackages(t *testing.T) {
	page, tree := read(t, root+"/docs/contributing.md"), os.DirFS(root)
	var missing []string
	err := fs.WalkDir(tree, ".", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() || dir == "." {
			return err
		}
		if entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), ".") {
			return fs.SkipDir
		}
		sources, _ := fs.Glob(tree, path.Join(dir, "*.go"))
		_, noModule := fs.Stat(tree, path.Join(dir, "go.mod"))
		isGroup := noModule == nil || entry.Name() == "examples"
		if (len(sources) > 0 || isGroup) && !strings.Contains(page, "`"+dir+"`") {
			missing = append(missing, dir)
		}
		if isGroup {
			return fs.SkipDir
		}
		return nil
	})
	require.NoError(t, err)
	assert.Empty(t, missing, "add these packages to docs/contributing.md")
}
