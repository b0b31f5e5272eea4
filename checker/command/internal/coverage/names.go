package coverage

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/internal/system/ospath"
)

// This file lists the functions of the role code. Their names pair them with the operators of the
// TLA+ specification.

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
