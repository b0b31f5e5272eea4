package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/system/ospath"
)

// A handler is a function of impl/paxos, and its operator in the specification.
type handler struct {
	Go  excerpt  `json:"go"`
	TLA *excerpt `json:"tla"` // nil if the specification omits the handler
}

// An excerpt is a definition with its comment.
type excerpt struct {
	Name string `json:"name"`
	File string `json:"file"`
	Line int    `json:"line"`
	Text string `json:"text"`
}

// specComment matches the line by which a function names its operator.
var specComment = regexp.MustCompile(`(?m)^Spec: (\w+)`)

// unannotated has the operators of the handlers that have no such line.
var unannotated = map[string]string{"NewNode": "StartedNode", "Replica.HandleStalled": ""}

// readHandlers returns the handlers of the checkout, by names such as "Acceptor.HandlePrepare".
func readHandlers(root string) (map[string]handler, error) {
	modules, err := tlamodule.Read(filepath.Join(root, "spec", "MultiPaxos.tla"))
	if err != nil {
		return nil, err
	}
	paths, err := ospath.Glob(filepath.Join(root, "impl", "paxos"), "*.go")
	if err != nil {
		return nil, err
	}

	handlers, operators := map[string]handler{}, tlamodule.Operators(modules)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, path, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}

		for _, declaration := range file.Decls {
			f, ok := declaration.(*ast.FuncDecl)
			if !ok {
				continue
			}
			name := functionName(f)
			operator, isHandler := unannotated[name]
			if m := specComment.FindStringSubmatch(f.Doc.Text()); m != nil {
				operator, isHandler = m[1], true
			}
			if !isHandler {
				continue
			}

			start := f.Pos()
			if f.Doc != nil {
				start = f.Doc.Pos()
			}
			from, to := positions.Position(start), positions.Position(f.End())
			handlers[name] = handler{
				Go:  excerpt{name, "impl/paxos/" + filepath.Base(path), from.Line, string(text[from.Offset:to.Offset])},
				TLA: findOperator(operators, operator),
			}
		}
	}
	return handlers, nil
}

func functionName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	receiver := f.Recv.List[0].Type
	if pointer, ok := receiver.(*ast.StarExpr); ok {
		receiver = pointer.X
	}
	return fmt.Sprintf("%v.%s", receiver, f.Name.Name)
}

// findOperator returns the definition of an operator with its comment, or nil if there is none.
func findOperator(operators map[string]tlamodule.Operator, name string) *excerpt {
	o, ok := operators[name]
	if !ok {
		return nil
	}
	return &excerpt{name, "spec/" + o.File, o.First, strings.Join(o.Lines[o.First-1:o.Last], "\n")}
}
