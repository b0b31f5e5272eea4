package blame

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"

	"multipaxos/checker/tracepage/suspect"
	"multipaxos/internal/mutant"
	"multipaxos/internal/mutant/overlay"
	"multipaxos/internal/system/ospath"
)

// This file reads the source of impl/paxos and of the TLA+ specification, at the time of a failure.
// The result lists the protocol's functions, each with its text, its calls and its TLA+ operator.
// The rest of the package searches that list for the code at fault.
//
// If the program runs with a known bug of package zoo, the bug's diff is applied first, so that a
// report shows the code that has really run.

// Paths below the module's root.
const (
	protocolDir = "impl/paxos"
	specFile    = "spec/MultiPaxos.tla"
	bugsDir     = "fuzz/zoo/bugs"
)

// A Source is the protocol and its specification.
type Source struct {
	positions *token.FileSet
	info      types.Info
	files     []string    // the paths below the module's root
	functions []*function // in the order of the files
	byObject  map[types.Object]*function
	operators map[string]*operator
}

// A function is a function or method of the protocol.
type function struct {
	suspect.Excerpt
	name     string // such as "Acceptor.HandlePrepare"
	operator string // its counterpart in the specification, if any
	syntax   *ast.FuncDecl
	calls    []call
}

// ownSource returns the source from which this program was built, with the known bug that it runs
// with. It returns nil if that source cannot be found or read.
func ownSource() *Source {
	bug := os.Getenv(overlay.Switch) // the ID of the known bug, or ""
	read, _ := sources.LoadOrStore(bug, sync.OnceValue(func() (s *Source) {
		if root := findRoot(); root != "" {
			s, _ = Read(root, bug)
			// Mark the functions that differ from the last commit.
			if s != nil && bug == "" { // the pages of a known bug must be the same in every clone
				s.markEdits(root)
			}
		}
		return s
	}))
	return read.(func() *Source)()
}

// sources caches the source for each bug, because 'check play' reports on runs that a program with
// another bug has made.
var sources sync.Map

// findRoot returns the module's root, or "". A program that was built with -trimpath does not know
// its source, and relies on the working directory.
func findRoot() string {
	_, dir, _, _ := runtime.Caller(0)
	if !filepath.IsAbs(dir) {
		dir, _ = os.Getwd()
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, specFile)); err == nil {
			return dir
		}
	}
	return ""
}

// Read reads the source below a module's root. If bug is the ID of a known bug, it applies that.
func Read(root, bug string) (*Source, error) {
	edited, err := applyBug(root, bug)
	if err != nil {
		return nil, err
	}
	paths, err := ospath.Glob(filepath.Join(root, protocolDir), "*.go")
	if err != nil {
		return nil, err
	}
	s := &Source{positions: token.NewFileSet(), byObject: map[types.Object]*function{}}
	if s.operators, err = readOperators(filepath.Join(root, specFile)); err != nil {
		return nil, err
	}

	var files []*ast.File
	for _, p := range paths {
		if strings.HasSuffix(p, "_test.go") {
			continue
		}
		text, err := os.ReadFile(p)
		if err != nil {
			return nil, err
		}
		name := path.Join(protocolDir, filepath.Base(p))
		file, err := s.parse(name, cmp.Or(edited[name], string(text)))
		if err != nil {
			return nil, err
		}
		files, s.files = append(files, file), append(s.files, name)
	}
	s.resolve(files)
	return s, nil
}

// applyBug returns the files that a known bug changes. Any other ID changes none.
func applyBug(root, id string) (map[string]string, error) {
	name := path.Join(bugsDir, id+".diff")
	diff, err := os.ReadFile(filepath.Join(root, name))
	if os.IsNotExist(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	m, err := mutant.Parse(name, string(diff))
	if err != nil {
		return nil, err
	}
	return m.Apply(root)
}

// specComment matches the line by which a function names its operator.
var specComment = regexp.MustCompile(`(?m)^Spec: (\w+)`)

// parse adds the functions of a file.
func (s *Source) parse(name, text string) (*ast.File, error) {
	file, err := parser.ParseFile(s.positions, name, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	lines := strings.Split(text, "\n")
	for _, declaration := range file.Decls {
		syntax, ok := declaration.(*ast.FuncDecl)
		if !ok || syntax.Body == nil {
			continue
		}
		f := &function{syntax: syntax}
		f.name, f.Name = namesOf(syntax)
		f.File = name
		f.Line = s.line(syntax.Pos())
		f.Lines = numbered(lines, f.Line, s.line(syntax.End()))
		if m := specComment.FindStringSubmatch(syntax.Doc.Text()); m != nil && s.operators[m[1]] != nil {
			f.operator = m[1]
			s.operators[m[1]].implementations = append(s.operators[m[1]].implementations, f)
		}
		s.functions = append(s.functions, f)
	}
	return file, nil
}

// namesOf returns the name of a function as in "Leader.stepDown", and as in a stack trace.
func namesOf(f *ast.FuncDecl) (plain, traced string) {
	if f.Recv == nil {
		return f.Name.Name, f.Name.Name
	}
	receiver, _, _ := strings.Cut(types.ExprString(f.Recv.List[0].Type), "[")
	plain = strings.TrimPrefix(receiver, "*") + "." + f.Name.Name
	if strings.HasPrefix(receiver, "*") {
		return plain, fmt.Sprintf("(%s).%s", receiver, f.Name.Name)
	}
	return plain, plain
}

// resolve finds the calls of all functions.
func (s *Source) resolve(files []*ast.File) {
	s.info = types.Info{
		Types: map[ast.Expr]types.TypeAndValue{},
		Defs:  map[*ast.Ident]types.Object{},
		Uses:  map[*ast.Ident]types.Object{},
	}
	// Without an importer, all uses of the standard library are errors. They do not matter here.
	config := types.Config{Error: func(error) {}}
	_, _ = config.Check(protocolDir, s.positions, files, &s.info)

	for _, f := range s.functions {
		s.byObject[s.info.Defs[f.syntax.Name]] = f
	}
	for _, f := range s.functions {
		f.calls = s.callsIn(f.syntax.Body)
	}
}

func (s *Source) line(p token.Pos) int { return s.positions.Position(p).Line }

// numbered returns the lines from first to last, counted from 1.
func numbered(text []string, first, last int) (lines []suspect.Line) {
	for n := first; n <= last; n++ {
		lines = append(lines, suspect.Line{Number: n, Text: text[n-1]})
	}
	return lines
}

// typeName returns the name of the type of x, or of what it points to.
func (s *Source) typeName(x ast.Expr) string {
	t := s.info.TypeOf(x)
	if pointer, ok := t.(*types.Pointer); ok {
		t = pointer.Elem()
	}
	if named, ok := t.(*types.Named); ok {
		return named.Obj().Name()
	}
	return ""
}
