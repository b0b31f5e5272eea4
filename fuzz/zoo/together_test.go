package zoo

import (
	"go/ast"
	gobuild "go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// TestMutantsCompile type-checks the protocol with each mutant. One that does not compile would
// test nothing.
func TestMutantsCompile(t *testing.T) {
	testenv.Need(t, testenv.CI)
	const pkg = "impl/paxos"
	goroot, err := exec.Command("go", "env", "GOROOT").Output()
	require.NoError(t, err)
	// A test binary that was built with -trimpath does not know GOROOT.
	gobuild.Default.GOROOT = strings.TrimSpace(string(goroot))
	paths, err := filepath.Glob(filepath.Join(moduleRoot, pkg, "[^.]*.go"))
	require.NoError(t, err)
	files := token.NewFileSet()
	config := types.Config{Importer: importer.ForCompiler(files, "source", nil)}
	for _, b := range Bugs() {
		edited, err := b.mutant().Apply(moduleRoot)
		require.NoError(t, err)
		var parsed []*ast.File
		for _, path := range paths {
			name := pkg + "/" + filepath.Base(path)
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			var source any // nil makes the parser read the file
			if text, ok := edited[name]; ok {
				source = text
				delete(edited, name)
			}
			f, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
			require.NoError(t, err, b.ID)
			parsed = append(parsed, f)
		}
		require.Empty(t, edited, "%s changes another package", b.ID)
		_, err = config.Check(pkg, files, parsed, nil)
		require.NoError(t, err, b.ID)
	}
}
