package peermsg

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// messageTypes returns the names of the types in this package that have a Kind method.
func messageTypes(t *testing.T) (names []string) {
	paths, err := filepath.Glob("[^.]*.go")
	require.NoError(t, err)
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && f.Recv != nil && f.Name.Name == "Kind" {
				names = append(names, strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*"))
			}
		}
	}
	return names
}

func TestEveryMessageHasASample(t *testing.T) {
	kinds := map[string]Kind{} // by the name of the type
	for _, s := range samples {
		kinds[reflect.Indirect(reflect.ValueOf(s.message)).Type().Name()] = s.message.Kind()
	}

	names, seen := messageTypes(t), map[Kind]bool{}
	assert.Len(t, names, len(kinds))
	for _, name := range names {
		kind, hasSample := kinds[name]
		require.True(t, hasSample, "%s has no sample in samples_test.go", name)
		assert.False(t, seen[kind], "two types have the kind %s", kind)
		seen[kind] = true
	}
}

// A follower never repeats a command that the leader claims to hold.
func TestIDRangesHoldExactlyWhatWasAdded(t *testing.T) {
	for set := range 1 << 6 {
		var ranges IDRanges
		for id := range uint64(6) {
			if set>>id&1 == 1 {
				ranges = ranges.With(id)
			}
		}
		for id := range uint64(8) {
			require.Equal(t, set>>id&1 == 1, ranges.Has(id), "%d in %b", id, set)
		}
	}
}

// A bootstrap beside a node whose cluster has no ID yet would create a second cluster.
func TestNodeBelongsToAClusterWithOrWithoutAnID(t *testing.T) {
	require.True(t, Stamp{State: StampWithID}.Belongs())
	require.True(t, Stamp{State: StampWithoutID}.Belongs())
	require.False(t, Stamp{State: StampEmpty}.Belongs())
}
