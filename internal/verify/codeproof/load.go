package codeproof

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"multipaxos/checker/proof"
	"multipaxos/internal/failure/rescue"
)

// packageDir is the directory of the proved package, below the root of the project.
const packageDir = "impl/paxos"

// A program is the package with its proof files, and the core.
type program struct {
	fset  *token.FileSet
	pkg   *types.Package
	info  *types.Info
	core  *proof.Source
	texts map[string]string // of the files, by name

	functions    map[string]*function
	order        []*function // in source order
	initializers map[types.Object]ast.Expr
	theorems     []*theorem
	specs        map[string]*spec
	hooks        map[hookKey][]*function
	marks        map[string]bool // such as "object Node"
}

// A function is a declared function or method.
type function struct {
	name string // Func or Type.Method
	decl *ast.FuncDecl
	obj  *types.Func
}

// A hookKey says when a function of the proof runs.
type hookKey struct {
	kind, target string
	loop         int // counts from 1; 0 for the whole function
}

// readProject returns the package in root. The texts in edited, by path, replace those of files.
func readProject(root string, edited map[string]string) (*program, error) {
	core, err := proof.ReadFile(filepath.Join(root, proof.DefaultSource))
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(filepath.Join(root, packageDir))
	if err != nil {
		return nil, err
	}
	texts := map[string]string{}
	for _, e := range entries {
		name := path.Join(packageDir, e.Name())
		if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") && !isProofFile(name) {
			continue
		}
		data, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return nil, err
		}
		texts[name] = cmp.Or(edited[name], string(data))
	}
	return load(texts, core)
}

func isProofFile(name string) bool {
	return strings.HasPrefix(path.Base(name), "proof_") && strings.HasSuffix(name, "_test.go")
}

// load type-checks the files of a package, and reads their directives.
func load(texts map[string]string, core *proof.Source) (_ *program, err error) {
	defer rescue.Caught(&err)
	p := &program{
		fset: token.NewFileSet(), core: core, texts: texts, functions: map[string]*function{},
		initializers: map[types.Object]ast.Expr{}, specs: map[string]*spec{}, hooks: map[hookKey][]*function{},
		marks: map[string]bool{},
		info: &types.Info{
			Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{},
			Uses: map[*ast.Ident]types.Object{}, Implicits: map[ast.Node]types.Object{},
			Selections: map[*ast.SelectorExpr]*types.Selection{}, Instances: map[*ast.Ident]types.Instance{},
		},
	}
	var files []*ast.File
	var imports []string
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		file := rescue.Must(parser.ParseFile(p.fset, name, texts[name], parser.ParseComments))
		for _, i := range file.Imports {
			imports = append(imports, strings.Trim(i.Path.Value, "\"`"))
		}
		files = append(files, file)
	}
	exports := rescue.Must(exportFiles(imports))
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	config := types.Config{Importer: importer.ForCompiler(token.NewFileSet(), "gc", open)}
	p.pkg = rescue.Must(config.Check(files[0].Name.Name, p.fset, files, p.info))
	for _, init := range p.info.InitOrder {
		if len(init.Lhs) == 1 {
			p.initializers[init.Lhs[0]] = init.Rhs
		}
	}
	for _, file := range files {
		p.readFunctions(file)
	}
	for _, file := range files {
		if p.inProof(file.Pos()) {
			p.readDirectives(file)
		}
	}
	for _, file := range files {
		p.checkBoundaries(file)
	}
	return p, nil
}

// knownExports caches the result of exportFiles.
var knownExports = struct {
	sync.Mutex
	files map[string]string
}{files: map[string]string{}}

// exportFiles returns the files in which the compiler describes packages, by import path.
func exportFiles(imports []string) (map[string]string, error) {
	knownExports.Lock()
	defer knownExports.Unlock()
	if slices.ContainsFunc(imports, func(path string) bool { return knownExports.files[path] == "" }) {
		args := append([]string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, imports...)
		out, err := exec.Command("go", args...).Output()
		if err != nil {
			return nil, fmt.Errorf("the proof of the code needs the go command: go list: %w", err)
		}
		for line := range strings.Lines(string(out)) {
			path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
			knownExports.files[path] = file
		}
	}
	return maps.Clone(knownExports.files), nil
}

func (p *program) readFunctions(file *ast.File) {
	for _, d := range file.Decls {
		if d, ok := d.(*ast.FuncDecl); ok {
			obj := p.info.Defs[d.Name].(*types.Func)
			f := &function{name: p.nameOf(obj), decl: d, obj: obj}
			if d.Body == nil {
				p.failAt(d.Pos(), "%s has no body", f.name)
			}
			p.functions[f.name], p.order = f, append(p.order, f)
		}
	}
}

func (p *program) readDirectives(file *ast.File) {
	documented := map[*ast.CommentGroup]*function{}
	for _, f := range p.order {
		documented[f.decl.Doc] = f
	}
	for _, group := range file.Comments {
		for _, c := range group.List {
			if text, ok := strings.CutPrefix(c.Text, "//proof:"); ok && text != "" {
				words := strings.Fields(text)
				p.readDirective(c.Pos(), documented[group], words[0], words[1:])
			}
		}
	}
}

// trustedDirectives can make the proof wrong.
var trustedDirectives = []string{
	"theorem", "trusted", "model", "iterator", "assign", "unknown", "abstract", "unbounded", "axiom", "constant",
	"total",
}

// readDirective records a directive. f is the function below it, if there is one.
func (p *program) readDirective(pos token.Pos, f *function, kind string, args []string) {
	if slices.Contains(trustedDirectives, kind) && !p.isTrusted(pos) {
		p.failAt(pos, "//proof:%s is allowed in proof_trusted_*_test.go only", kind)
	}
	switch {
	case kind == "total":
		p.marks[kind] = true
	case slices.Contains([]string{"object", "abstract", "unbounded", "owned", "axiom", "constant"}, kind):
		for _, name := range args {
			p.marks[kind+" "+name] = true
		}
	case kind == "opaque":
		for _, name := range args {
			if name != "modifies" {
				p.addSpec(pos, &spec{kind: kind, target: p.target(pos, name), modifies: args[0] == "modifies"})
			}
		}
	case f == nil:
		p.failAt(pos, "//proof:%s is not in the comment of a function", kind)
	case kind == "theorem":
		p.theorems = append(p.theorems, &theorem{name: strings.TrimPrefix(f.name, "prove"), pos: pos, text: f})
	case kind == "lemma" || kind == "define" || kind == "unknown":
		p.addSpec(pos, &spec{kind: kind, target: f, local: kind == "define"})
	case len(args) == 0:
		p.failAt(pos, "//proof:%s is unknown, or names no function", kind)
	case kind == "contract" || kind == "trusted":
		p.addSpec(pos, &spec{kind: kind, target: p.target(pos, args[0]), text: f, local: slices.Contains(args, "local"),
			modifies: slices.Contains(args, "modifies"), everything: slices.Contains(args, "everything")})
	default:
		p.addHook(pos, f, kind, args)
	}
}

func (p *program) addHook(pos token.Pos, f *function, kind string, args []string) {
	key := hookKey{kind: kind, target: args[0]}
	switch kind {
	case "model": // without its model, a function of another package cannot be called
	case "assign":
		owner, field, _ := strings.Cut(key.target, ".")
		o := p.pkg.Scope().Lookup(owner)
		if o != nil {
			o, _, _ = types.LookupFieldOrMethod(o.Type(), true, p.pkg, field)
		}
		if o == nil {
			p.failAt(pos, "there is no field %s; if it was renamed, update this line", key.target)
		}
	case "before", "after", "inside", "invariant", "iterator":
		loops := len(loopsOf(p.target(pos, key.target).decl))
		if len(args) == 1 && kind != "inside" && kind != "invariant" {
			break
		}
		key.loop, _ = strconv.Atoi(args[len(args)-1])
		if key.loop < 1 || key.loop > loops {
			p.failAt(pos, "%s has %d loops; if this one has moved, name its function and number here", key.target,
				loops)
		}
	default:
		p.failAt(pos, "//proof:%s is unknown", kind)
	}
	p.hooks[key] = append(p.hooks[key], f)
}

func (p *program) target(pos token.Pos, name string) *function {
	if p.functions[name] == nil {
		p.failAt(pos, "there is no function %s; if it was renamed, update this line", name)
	}
	return p.functions[name]
}

// loopsOf returns the loops of a function, in source order.
func loopsOf(d *ast.FuncDecl) (loops []ast.Node) {
	for n := range ast.Preorder(d) {
		switch n.(type) {
		case *ast.ForStmt, *ast.RangeStmt:
			loops = append(loops, n)
		}
	}
	return loops
}

// nameOf returns the name by which directives refer to f.
func (p *program) nameOf(f *types.Func) string {
	name := f.Name()
	if recv := f.Signature().Recv(); recv != nil {
		name = typeName(pointee(recv.Type())) + "." + name
	}
	if f.Pkg() != nil && f.Pkg() != p.pkg {
		name = f.Pkg().Path() + "." + name
	}
	return name
}

// marked reports whether a directive such as "object" lists the type t.
func (p *program) marked(kind string, t types.Type) bool {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		return t.Obj().Pkg() == p.pkg && p.marks[kind+" "+t.Obj().Name()]
	case *types.Basic:
		return p.marks[kind+" "+t.Name()]
	}
	return false
}

func (p *program) fileOf(pos token.Pos) string { return p.fset.File(pos).Name() }
func (p *program) inProof(pos token.Pos) bool  { return isProofFile(p.fileOf(pos)) }

func (p *program) isTrusted(pos token.Pos) bool {
	return p.inProof(pos) && strings.HasPrefix(path.Base(p.fileOf(pos)), "proof_trusted_")
}

func (p *program) where(pos token.Pos) string {
	return fmt.Sprintf("%s:%d", p.fileOf(pos), p.fset.Position(pos).Line)
}

// source returns the text of a node, on one line.
func (p *program) source(n ast.Node) string {
	file := p.fset.File(n.Pos())
	return strings.Join(strings.Fields(p.texts[file.Name()][file.Offset(n.Pos()):file.Offset(n.End())]), " ")
}

func (p *program) failAt(pos token.Pos, format string, args ...any) {
	rescue.Fail(fmt.Errorf("%s: %s", p.where(pos), fmt.Sprintf(format, args...)))
}

func typeName(t types.Type) string {
	if named, ok := types.Unalias(t).(*types.Named); ok {
		return named.Obj().Name()
	}
	return ""
}

func isPointer(t types.Type) bool {
	_, ok := t.Underlying().(*types.Pointer)
	return ok
}

func isSlice(t types.Type) bool {
	_, ok := t.Underlying().(*types.Slice)
	return ok
}

// pointee returns what t points to, or t.
func pointee(t types.Type) types.Type {
	if p, ok := t.Underlying().(*types.Pointer); ok {
		return p.Elem()
	}
	return t
}

// parameters returns the receiver of a function, if it has one, and its parameters.
func parameters(sig *types.Signature) []*types.Var {
	list := slices.Collect(sig.Params().Variables())
	if sig.Recv() != nil {
		return slices.Insert(list, 0, sig.Recv())
	}
	return list
}
