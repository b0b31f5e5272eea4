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

// The README of a top-level directory lists every package below it. A directory of examples, or a
// nested module, has one entry for everything below it. Internal packages are listed in groups, by
// the last element of their path.
func TestReadmesListAllPackages(t *testing.T) {
	tree := os.DirFS(root)
	isListed := func(dir string) bool {
		top, rest, _ := strings.Cut(dir, "/")
		if strings.Contains("/"+dir, "/internal/") {
			rest = path.Base(dir)
		}
		return rest == "" || strings.Contains(read(t, path.Join(root, top, "README.md")), "`"+rest+"`")
	}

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
		if (len(sources) > 0 || isGroup) && !isListed(dir) {
			missing = append(missing, dir)
		}
		if isGroup {
			return fs.SkipDir
		}
		return nil
	})
	require.NoError(t, err)
	assert.Empty(t, missing, "add these packages to the README.md of their top-level directory")
}
