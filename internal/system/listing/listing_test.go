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
		store/loop>loop store/broken>nowhere link>store`)
	for _, root := range []string{"store", "link"} {
		var visited []string
		require.NoError(t, Walk(root, func(d *Dir) error {
			visited = append(visited, d.Path)
			return nil
		}))
		assert.Equal(t, []string{root, root + "/z", root + "/z/1", root + "/moved"}, visited)
	}
}

func TestFindReturnsWhatIsNamedLikeAnInput(t *testing.T) {
	create(t, `a.json a.json.gz a.json~ b.json.zst c.json>nowhere d.json>a.json e.json.1 f.jsonl
		._a.json .#a.json>me@host README.md g.gz`)
	d, err := List(".")
	require.NoError(t, err)
	assert.Equal(t, []string{"a.json", "b.json.zst", "c.json", "d.json", "e.json.1"},
		d.Find(func(name string) bool { return filepath.Ext(name) == ".json" }))
	assert.Equal(t, []string{"g.gz"}, d.Find(func(name string) bool { return filepath.Ext(name) == "" }))
}

func TestFileIsAbsentOnlyIfNothingIsNamedLikeIt(t *testing.T) {
	create(t, "a.json a.json.gz b.json.gz c.json>nowhere d.json/f e.json.old f.json>/dev/null")
	for name, want := range map[string]string{"a.json": "a.json", "none.json": ""} {
		path, err := File(".", name)
		require.NoError(t, err)
		assert.Equal(t, want, path)
	}
	for name, want := range map[string]string{
		"b.json": "b.json.gz is compressed", "c.json": "c.json is a broken link", "d.json": "not a regular file",
		"e.json": "e.json.old is named like an input", "f.json": "not a regular file",
	} {
		_, err := File(".", name)
		assert.ErrorContains(t, err, want)
	}
}

func TestLostBesideFindsOnlySiblingsOfTheSameName(t *testing.T) {
	create(t, "run1/N1/f run1/N1.tar.gz run1/N2.zip run1/N3>nowhere run1/N4.log run1/latest>N9 run1/db.tar run2.zip")
	lost, err := LostBeside("run1/", []string{"run1", "run1/N1"})
	require.NoError(t, err)
	assert.Equal(t, []string{"run1/N2.zip", "run1/N3"}, lost)
}
