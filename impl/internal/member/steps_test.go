package member_test

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/testutil/testenv"
)

const (
	paxosPath = "multipaxos/impl/paxos"

	// unspecified only decides when a node campaigns, which Next allows at any time.
	unspecified = "(*" + paxosPath + ".Replica).HandleStalled"
)

// What TLC checks of Next says nothing about a server that takes other steps. A step is a function
// of package paxos that takes an Out. The test follows each one that the server uses to the first
// functions that name their operator, and looks for those operators in Next.
func TestServerTakesOnlyStepsOfNext(t *testing.T) {
	code, next := loadServer(t), readNext(t)
	require.Contains(t, code.steps, "(*"+paxosPath+".Node).Receive")
	for step, usedAt := range code.steps {
		entries := code.entriesOf(entry{function: step}, map[entry]bool{})
		isOwn := func(e entry) bool { return !e.isTail }
		assert.True(t, slices.ContainsFunc(entries, isOwn), "%s: %s runs no operator", usedAt, step)
		for _, e := range entries {
			// An operator that Next only uses within others is no step, unless a message leads to it.
			operator := code.operatorOf(e.function)
			isInNext := next.direct[operator] || (e.isHandler || e.isTail) && next.reached[operator]
			assert.True(t, isInNext || e.function == unspecified,
				"%s: %s runs %s, whose operator %q is no action of Next", usedAt, step, e.function, operator)
		}
	}
}

// The types base.Node and base.WAL keep the other components from stepping the node and from
// writing its log. This test finds the ways around those types: a conversion, and the handlers of a
// role.
func TestOnlyTheStepperDrivesTheNode(t *testing.T) {
	mayDrive := []string{
		"/impl/internal/member/stepper/",
		"/impl/internal/member/datadir/", // opens the log, before the node starts
		"/impl/member/salvage",           // replays the logs of nodes that have stopped
		"/impl/disk/",
	}
	uses := loadServer(t).drives
	require.NotEmpty(t, uses)
	for usedAt, function := range uses {
		isThere := func(place string) bool { return strings.Contains(filepath.ToSlash(usedAt.Filename), place) }
		assert.True(t, slices.ContainsFunc(mayDrive, isThere), "%s: only package stepper may use %s", usedAt, function)
	}
}

// drivers are the functions without an Out that change the node or its log.
var drivers = []string{
	"(*" + paxosPath + ".Node).Cancel",
	"(*multipaxos/impl/disk.Log).Append",
	"(*multipaxos/impl/disk.Log).Sync",
	"(*multipaxos/impl/disk.Log).Rotate",
}

// nextOperators are the operators that the actions of Next name, and all that they depend on.
type nextOperators struct{ direct, reached map[string]bool }

func readNext(t *testing.T) nextOperators {
	definitions := map[string]string{}
	require.NoError(t, tlc.ReadDefinitions(testenv.Path("spec/MultiPaxos.tla"), definitions))
	namedIn := func(operator string) (names []string) {
		for _, token := range tlamodule.Tokens(definitions[operator]) {
			if definitions[token.Text] != "" {
				names = append(names, token.Text)
			}
		}
		return names
	}

	next := nextOperators{map[string]bool{}, map[string]bool{}}
	for _, action := range namedIn("Next") {
		for _, operator := range namedIn(action) {
			next.direct[operator] = true
		}
	}
	for operator := range definitions {
		// A definition that only applies another operator is a special case of that.
		for general := operator; general != "" && !next.direct[operator]; general = appliedIn(definitions[general]) {
			next.direct[operator] = next.direct[general]
		}
	}
	for queue := []string{"Next"}; len(queue) > 0; queue = queue[1:] {
		if !next.reached[queue[0]] {
			next.reached[queue[0]] = true
			queue = append(queue, namedIn(queue[0])...)
		}
	}
	return next
}

var application = regexp.MustCompile(`^(\w+)\(x(,[^()]*(\([^()]*\))?)*\)$`)

// appliedIn returns the operator that a definition applies to the node x, if it does nothing else.
func appliedIn(definition string) string {
	if match := application.FindStringSubmatch(definition); match != nil {
		return match[1]
	}
	return ""
}

// serverCode has the functions of package paxos that take an Out, by their full names.
type serverCode struct {
	steps   map[string]token.Position // those that the server uses, and where
	drives  map[token.Position]string // each use of a step or of one of the drivers
	docs    map[string]string
	callees map[string][]string
}

// An entry is a function at which a step enters the part of the code that is specified.
type entry struct {
	function  string
	isHandler bool // a message leads to it
	isTail    bool // it ends every step
}

var specLine = regexp.MustCompile(`(?m)^Spec: (\w+)`)

func (c *serverCode) operatorOf(function string) string {
	if match := specLine.FindStringSubmatch(c.docs[function]); match != nil {
		return match[1]
	}
	return ""
}

func nameOf(function string) string { return function[strings.LastIndex(function, ".")+1:] }

// isAction reports whether a function is an exported method of a role, other than those that
// dispatch its messages and timers.
func isAction(function string) bool {
	name := nameOf(function)
	isOfRole := strings.HasPrefix(function, "(") && !strings.Contains(function, ".Node)")
	return isOfRole && token.IsExported(name) && name != "Deliver" && name != "Fire"
}

// entriesOf returns the first functions on each path from e that are actions or name an operator.
func (c *serverCode) entriesOf(e entry, seen map[entry]bool) (entries []entry) {
	if seen[e] {
		return nil
	}
	seen[e] = true
	if isAction(e.function) || c.operatorOf(e.function) != "" {
		return []entry{e}
	}

	e.isHandler = e.isHandler || nameOf(e.function) == "Deliver"
	e.isTail = e.isTail || nameOf(e.function) == "finishStep"
	for _, e.function = range c.callees[e.function] {
		entries = append(entries, c.entriesOf(e, seen)...)
	}
	return entries
}

func takesOut(object types.Object) (*types.Func, bool) {
	f, ok := object.(*types.Func)
	if !ok || f.Pkg() == nil || f.Pkg().Path() != paxosPath {
		return nil, false
	}
	isOut := func(v *types.Var) bool { return v.Type().String() == "*"+paxosPath+".Out" }
	return f, slices.ContainsFunc(slices.Collect(f.Signature().Params().Variables()), isOut)
}

type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles, Imports        []string
}

// loadServer type-checks package paxos, and each package of the server that imports it.
func loadServer(t *testing.T) *serverCode {
	output, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-export",
		"-json=ImportPath,Dir,Export,GoFiles,Imports", "multipaxos/impl/member").Output()
	require.NoError(t, err)
	packages := map[string]listedPackage{}
	for d := json.NewDecoder(bytes.NewReader(output)); d.More(); {
		var p listedPackage
		require.NoError(t, d.Decode(&p))
		packages[p.ImportPath] = p
	}

	fset := token.NewFileSet()
	open := func(path string) (io.ReadCloser, error) { return os.Open(packages[path].Export) }
	config := types.Config{Importer: importer.ForCompiler(fset, "gc", open)}
	code := &serverCode{steps: map[string]token.Position{}, drives: map[token.Position]string{},
		docs: map[string]string{}, callees: map[string][]string{}}
	for path, p := range packages {
		if path != paxosPath && !slices.Contains(p.Imports, paxosPath) {
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.ParseComments)
			require.NoError(t, err)
			files = append(files, file)
		}
		info := &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}
		_, err := config.Check(path, fset, files, info)
		require.NoError(t, err)

		if path == paxosPath {
			code.addFunctions(files, info)
			continue
		}
		for name, object := range info.Uses {
			_, isStep := takesOut(object)
			if f, ok := object.(*types.Func); ok && (isStep || slices.Contains(drivers, f.FullName())) {
				code.drives[fset.Position(name.Pos())] = f.FullName()
				if isStep {
					code.steps[f.FullName()] = fset.Position(name.Pos())
				}
			}
		}
	}
	return code
}

func (c *serverCode) addFunctions(files []*ast.File, info *types.Info) {
	for _, file := range files {
		for _, declaration := range file.Decls {
			if d, ok := declaration.(*ast.FuncDecl); ok {
				c.addFunction(d, info)
			}
		}
	}
}

func (c *serverCode) addFunction(d *ast.FuncDecl, info *types.Info) {
	f, ok := takesOut(info.Defs[d.Name])
	if !ok {
		return
	}
	c.docs[f.FullName()] = d.Doc.Text()
	if name := f.Name(); name == "Deliver" || name == "Fire" && !strings.Contains(f.FullName(), ".Node)") {
		method := "(" + paxosPath + ".Role)." + name // a call of the interface may reach any role
		c.callees[method] = append(c.callees[method], f.FullName())
	}
	for node := range ast.Preorder(d.Body) {
		if name, ok := node.(*ast.Ident); ok {
			if callee, ok := takesOut(info.Uses[name]); ok {
				c.callees[f.FullName()] = append(c.callees[f.FullName()], callee.FullName())
			}
		}
	}
}
