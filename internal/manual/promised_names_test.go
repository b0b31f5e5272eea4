package manual

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Users' programs rely on the names in testdata/names.tsv. Each line has a package, a name, and the
// name's type as [describe] prints it. To promise a new name, add its line.
func TestPromisedNamesKeepTheirTypes(t *testing.T) {
	promised := map[string]map[string]string{} // types by package and name
	for line := range strings.Lines(read(t, "testdata/names.tsv")) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		require.Len(t, fields, 3, line)
		path := "multipaxos/" + fields[0]
		if promised[path] == nil {
			promised[path] = map[string]string{}
		}
		promised[path][fields[1]] = fields[2]
	}
	require.NotEmpty(t, promised)

	packages := compile(t, slices.Collect(maps.Keys(promised)))
	for path, names := range promised {
		pkg, err := packages.Import(path)
		require.NoError(t, err)
		for name, want := range names {
			assert.Equal(t, want, describe(pkg, name), "this change of %s.%s breaks users' programs", path, name)
		}
	}
}

// compile returns an importer of the packages. It reads the compiler's output, which is usually in
// the build cache already.
func compile(t *testing.T, paths []string) types.Importer {
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-f", "{{.ImportPath}}\t{{.Export}}")
	list.Args, list.Stderr = append(list.Args, paths...), t.Output()
	output, err := list.Output()
	require.NoError(t, err)

	exports := map[string]string{}
	for line := range strings.Lines(string(output)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), "\t")
		exports[path] = file
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
}

// describe returns the type of Name or Type.Member, without the names of packages and parameters.
func describe(pkg *types.Package, name string) string {
	outer, member, isMember := strings.Cut(name, ".")
	object := pkg.Scope().Lookup(outer)
	if object != nil && isMember {
		object, _, _ = types.LookupFieldOrMethod(object.Type(), true, pkg, member)
	}
	switch object := object.(type) {
	case nil:
		return "missing"
	case *types.TypeName:
		return "type"
	case *types.Func:
		return "func" + typesOf(object.Signature().Params()) + typesOf(object.Signature().Results())
	default:
		return unqualified(object.Type())
	}
}

func typesOf(tuple *types.Tuple) string {
	var list []string
	for v := range tuple.Variables() {
		list = append(list, unqualified(v.Type()))
	}
	return "(" + strings.Join(list, ", ") + ")"
}

func unqualified(t types.Type) string {
	return types.TypeString(t, func(*types.Package) string { return "" })
}
