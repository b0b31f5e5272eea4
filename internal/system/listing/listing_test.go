package listing

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// create moves to a new directory, and creates empty files, and links written as "name>target".
func create(t *testing.T, entries string) {
	t.Chdir(t.TempDir())
	for entry := range strings.FieldsSeq(entries) {
		path, target, isLink := strings.Cut(entry, ">")
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		if isLink {
			require.NoError(t, os.Symlink(target, path))
		} else {
			require.NoError(t, os.WriteFile(path, nil, 0o644))
		}
	}
}

func TestWalkVisitsEachDirectoryOnceUnderItsOwnName(t *testing.T) {
	create(t, `store/z/1/f store/latest>z/1 store/z/up>.. store/z/parent>../.. store/moved>../away away/f other/f
		store/loop>loop store/broken>nowhere link>store store/.old/f store/.new/f store/new>.new`)
	for _, root := range []string{"store", "link"} {
		var visited []string
		require.NoError(t, Walk(root, func(d *Dir) error {
			visited = append(visited, d.Path)
			return nil
		}))
		assert.Equal(t, []string{root, root + "/z", root + "/z/1", root + "/moved", root + "/new", root + "/.old"},
			visited)
	}
}
