package manual

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	codeSpan = regexp.MustCompile("`([^`]+)`")
	// goName matches a span such as Name, pkg.Type.Method or Type.Method(argument).
	goName     = regexp.MustCompile(`^\*?([A-Za-z]\w*(?:\.[A-Za-z]\w*)*)(?:\(.*\))?$`)
	mixedCase  = regexp.MustCompile(`[A-Z][a-z]|[a-z][A-Z]`)
	otherFile  = regexp.MustCompile(`\.(cfg|diff|html|json|key|md|pem|proof|tla|txt|txtar)$`)
	testPrefix = regexp.MustCompile(`^(Test|Benchmark|prove)`)
	word       = regexp.MustCompile(`\w+`)
)

// foreignNames are rightly in the manual, although the source does not have them.
var foreignNames = []string{
	"currentTerm", "leaderCommit", // Raft
	"OneActiveLeader", "AcceptedWasAsked", // examples of a user's properties
	"sort.Search", // the standard library, whose package a type of ours hides
}

// A nameIndex has the names of the source. Types of the same name share one scope.
type nameIndex struct {
	words    map[string]bool     // in Go code and its strings, in specifications, and names of Go files
	scopes   map[string][]string // what a package or a type declares
	inherits map[string][]string // what a type embeds or is an alias of, and a field's type
}

func indexNames(t *testing.T) *nameIndex {
	x := &nameIndex{map[string]bool{}, map[string][]string{}, map[string][]string{}}
	for _, path := range files(t, ".tla", ".cfg", ".proof") {
		x.addWords(read(t, path))
	}
	for _, path := range files(t, ".go") {
		if strings.HasSuffix(path, "manual/names_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		x.words[filepath.Base(path)] = true
		x.addFile(file)
	}
	return x
}

func (x *nameIndex) addWords(text string) {
	for _, w := range word.FindAllString(text, -1) {
		x.words[w] = true
	}
}

func (x *nameIndex) declare(scope string, names ...*ast.Ident) {
	for _, name := range names {
		x.scopes[scope] = append(x.scopes[scope], name.Name)
	}
}

func (x *nameIndex) addFile(file *ast.File) {
	pkg := file.Name.Name
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.Ident:
			x.words[n.Name] = true
		case *ast.BasicLit:
			x.addWords(n.Value)
		case *ast.ValueSpec:
			x.declare(pkg, n.Names...)
		case *ast.TypeSpec:
			x.declare(pkg, n.Name)
			x.addType(n.Name.Name, n.Type)
		case *ast.FuncDecl:
			scope := pkg
			if n.Recv != nil {
				scope = typeName(n.Recv.List[0].Type)
			}
			x.declare(scope, n.Name)
			x.words[testPrefix.ReplaceAllString(n.Name.Name, "")] = true // as commands select it
		}
	}
}

func (x *nameIndex) addType(name string, definition ast.Expr) {
	fields := []*ast.Field{{Type: definition}}
	switch d := definition.(type) {
	case *ast.StructType:
		fields = d.Fields.List
	case *ast.InterfaceType:
		fields = d.Methods.List
	}
	for _, f := range fields {
		x.declare(name, f.Names...)
		if f.Names == nil {
			x.inherits[name] = append(x.inherits[name], typeName(f.Type))
		} else if field := f.Names[0]; field.IsExported() {
			x.inherits[field.Name] = append(x.inherits[field.Name], typeName(f.Type))
		}
	}
}

func typeName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.StarExpr:
		return typeName(e.X)
	case *ast.IndexExpr:
		return typeName(e.X)
	case *ast.IndexListExpr:
		return typeName(e.X)
	}
	return ""
}

// isStale reports whether a code span looks like a Go name or file that the source lacks. After one
// of our packages or types, a name must be declared there. Any other name must occur in the source.
func (x *nameIndex) isStale(span string) bool {
	m := goName.FindStringSubmatch(span)
	if m == nil || otherFile.MatchString(span) {
		return false
	}
	if strings.HasSuffix(span, ".go") {
		return !x.words[span]
	}
	if !mixedCase.MatchString(m[1]) || slices.Contains(foreignNames, m[1]) {
		return false
	}

	var declared []string
	for name := range strings.SplitSeq(m[1], ".") {
		if !x.words[name] || declared != nil && !slices.Contains(declared, name) {
			return true
		}
		declared = x.scopes[name]
		for _, embedded := range x.inherits[name] {
			declared = slices.Concat(declared, x.scopes[embedded])
		}
	}
	return false
}

// hashicorpNames are the names of hashicorp/raft that the guide for its users mentions.
var hashicorpNames = strings.Fields(`AddNonvoter AddVoter DemoteVoter ErrNotLeader GetConfiguration LeaderCh
	Log.Index RecoverCluster ReloadConfig RemoveServer StoreConfiguration`)

func TestGoNamesExist(t *testing.T) {
	x := indexNames(t)
	for _, span := range []string{"member.Start", "Member.Invoke(ctx, input)", "paxos.Acceptor.BallotNum", "scout.go"} {
		require.False(t, x.isStale(span), span)
	}
	for _, span := range []string{"kv.Start", "Scout.HandlePrepare", "paxos.Acceptor.Invoke", "NoSuchName", "scouts.go"} {
		require.True(t, x.isStale(span), span)
	}

	for _, path := range files(t, ".md") {
		if strings.Contains(path, "/nodes/examples/") || strings.Contains(path, "/testdata/etcd/") {
			continue // These describe other projects' code.
		}
		if strings.HasSuffix(path, "/changelog.md") {
			continue // It tells users what to write instead of deleted names.
		}
		for _, m := range codeSpan.FindAllStringSubmatch(fence.ReplaceAllString(read(t, path), ""), -1) {
			if x.isStale(m[1]) && !slices.Contains(hashicorpNames, m[1]) {
				t.Errorf("%s names %s, which the source does not have", path, m[1])
			}
		}
	}
}
