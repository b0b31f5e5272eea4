package coverage

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/system/ospath"
)

// This file pairs the functions of the role code with the operators of the TLA+ specification, by
// their names.

var roles = []string{"Acceptor", "Replica", "Leader", "Scout", "Commander", "Requester", "Bootstrap", "Seed"}

// Function is a function or method of the role code.
type Function struct {
	Name      string // Name is like "Acceptor.HandlePrepare", or "panicf" without a receiver.
	File      string // File is the base name.
	Line, End int
	Action    bool // Action marks a role's method whose last parameter is an *Out.
}

// Operator returns the method's name in the specification, which is Name without the dot.
func (f *Function) Operator() string { return strings.ReplaceAll(f.Name, ".", "") }

func (f *Function) contains(b Block) bool {
	return b.File == f.File && f.Line <= b.Line && b.EndLine <= f.End
}

// readFunctions lists the functions declared in the non-test Go files of a directory, in source
// order.
func readFunctions(dir string) ([]Function, error) {
	paths, err := ospath.Glob(dir, "*.go")
	if err != nil || len(paths) == 0 {
		return nil, fmt.Errorf("coverage: no Go files in %s", dir)
	}
	var list []Function
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, fmt.Errorf("coverage: %w", err)
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok {
				list = append(list, functionOf(filepath.Base(path), files, f))
			}
		}
	}
	return list, nil
}

func functionOf(file string, files *token.FileSet, d *ast.FuncDecl) Function {
	f := Function{Name: d.Name.Name, File: file, Line: files.Position(d.Pos()).Line, End: files.Position(d.End()).Line}
	if d.Recv != nil {
		receiver := typeName(d.Recv.List[0].Type)
		f.Name = receiver + "." + f.Name
		f.Action = slices.Contains(roles, receiver) && d.Name.IsExported() && lastIsOut(d)
	}
	return f
}

func lastIsOut(d *ast.FuncDecl) bool {
	params := d.Type.Params.List
	return len(params) > 0 && typeName(params[len(params)-1].Type) == "Out"
}

func typeName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.StarExpr:
		return typeName(e.X)
	case *ast.IndexExpr:
		return typeName(e.X)
	case *ast.Ident:
		return e.Name
	}
	return ""
}

// A Spec indexes the definitions of a TLA+ module.
type Spec struct {
	Lines      map[string]int      // Lines holds the line of each operator in the concatenated modules.
	uses       map[string][]string // uses lists the identifiers in each operator's definition.
	Unmodelled map[string]string   // Unmodelled holds the methods that the module omits, with the reason.
}

// handler matches operator names that consist of a role and a handler's verb.
var handler = regexp.MustCompile(`^(?:` + strings.Join(roles, "|") +
	`)(?:Handle|Send|Ask|Read|Write|Follow|Campaign|Remove|Repeat|Fill)\w*$`)

// helpers have names like handlers in the specification, but are parts of several handlers.
var helpers = []string{"AcceptorWrite", "ReplicaFollow", "ReplicaSendPropose", "ReplicaSendWelcome",
	"ReplicaHandleDecisions", "BootstrapAsk", "ReplicaAskDecision", "ReplicaAskVote"}

// Handlers lists the handlers that the specification defines.
func (s *Spec) Handlers() (names []string) {
	for name := range s.Lines {
		if handler.MatchString(name) && !slices.Contains(helpers, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

var unmodelled = regexp.MustCompile(`(?m)^\\\* Unmodelled: (\w+) - (\S.*)$`)

// readSpec reads the definitions of a module and of those that it extends.
func readSpec(path string) (*Spec, error) {
	modules, err := tlamodule.Read(path)
	if err != nil {
		return nil, fmt.Errorf("coverage: %w", err)
	}
	s := &Spec{Lines: map[string]int{}, uses: map[string][]string{}, Unmodelled: map[string]string{}}
	linesBefore := 0
	for _, m := range modules {
		for _, match := range unmodelled.FindAllStringSubmatch(m.Text, -1) {
			s.Unmodelled[match[1]] = match[2]
		}
		for _, u := range tlamodule.Units(m.Text) {
			if u.Name == "" {
				continue
			}
			s.Lines[u.Name] = linesBefore + u.Tokens[0].Line
			for _, t := range u.Body {
				s.uses[u.Name] = append(s.uses[u.Name], t.Text)
			}
		}
		linesBefore += strings.Count(m.Text, "\n") + 1
	}
	return s, nil
}

// Reaches maps each operator to the steps that use it, directly or transitively. NodeReceive counts
// only for the handlers of the step's own message type.
func (s *Spec) Reaches() map[string][]string {
	reached := map[string][]string{}
	for step := range s.Lines {
		var from []string
		switch kind, isReceive := strings.CutPrefix(step, "Receive"); {
		case isReceive:
			for _, role := range roles {
				from = append(from, role+"Handle"+kind)
			}
		case step == "CrashRestart" || step == "WipeRestart" || step == "ReturnRestart" ||
			step == "Invoke" || step == "Read" || step == "AskAhead" || step == "ResumeRead" ||
			step == "Remove" || strings.HasPrefix(step, "Fire"):
			from = s.uses[step]
		default:
			continue
		}
		for _, operator := range s.closure(from) {
			reached[operator] = append(reached[operator], step)
		}
	}
	for _, steps := range reached {
		slices.Sort(steps)
	}
	return reached
}

// closure returns the operators among names, and those that they use transitively.
func (s *Spec) closure(names []string) (all []string) {
	for todo := slices.Clone(names); len(todo) > 0; todo = todo[1:] {
		if _, ok := s.Lines[todo[0]]; ok && !slices.Contains(all, todo[0]) {
			all = append(all, todo[0])
			todo = append(todo, s.uses[todo[0]]...)
		}
	}
	return all
}
