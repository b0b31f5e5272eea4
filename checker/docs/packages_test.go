package docs

import (
	"cmp"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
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
	err := testenv.WalkProject(root, func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() || dir == "." {
			return err
		}
		if entry.Name() == "testdata" {
			return fs.SkipDir
		}
		sources, _ := fs.Glob(tree, path.Join(dir, "[^.]*.go"))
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

// An index of packages shows only the first sentence of each, so that sentence must tell the API,
// which the READMEs print in bold, from the other packages that a program can import.
func TestFirstSentenceMarksImplementationDetails(t *testing.T) {
	synopses := map[string]string{}
	for _, source := range files(t, ".go") {
		dir := strings.TrimPrefix(path.Dir(source), root+"/")
		isPrivate := strings.Contains("/"+dir+"/", "/internal/") || strings.Contains(dir, "/testdata")
		if isPrivate || strings.HasSuffix(source, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), source, nil, parser.PackageClauseOnly|parser.ParseComments)
		require.NoError(t, err)
		if file.Name.Name != "main" {
			synopses[dir] += new(doc.Package).Synopsis(file.Doc.Text())
		}
	}
	require.NotEmpty(t, synopses)

	for dir, synopsis := range synopses {
		top, rest, _ := strings.Cut(dir, "/")
		isAPI := strings.Contains(read(t, path.Join(root, top, "README.md")), "**`"+cmp.Or(rest, top)+"`**")
		if isAPI {
			assert.NotContains(t, synopsis, "implementation detail", "%s is bold in %s/README.md", dir, top)
		} else {
			assert.Regexp(t, `^Package \w+ is an implementation detail that `, synopsis,
				"%s is not bold in %s/README.md, so its comment must begin like this", dir, top)
		}
	}
}
