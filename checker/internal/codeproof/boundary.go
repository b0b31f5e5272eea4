package codeproof

import (
	"go/ast"
	"go/build"
	"go/types"
	"io"
	"path"
	"slices"
	"strings"
)

// This file checks the boundaries between the code, the trusted files and the rest of the proof.

// checkNames checks that the proof files hide no name of the code or of Go.
func (p *program) checkNames(files []*ast.File) {
	inCode := map[string]bool{}
	var inProof []*ast.Ident
	for _, file := range files {
		for _, id := range declaredNames(file) {
			if p.inProof(id.Pos()) {
				inProof = append(inProof, id)
			} else {
				inCode[id.Name] = id.Name != "_"
			}
		}
	}
	for _, id := range inProof {
		if inCode[id.Name] || types.Universe.Lookup(id.Name) != nil {
			p.failAt(id.Pos(), "the name %s is taken; rename it in the proof files, or in the code", id.Name)
		}
	}
}

// declaredNames returns the names that a file adds to its package's scope.
func declaredNames(file *ast.File) (names []*ast.Ident) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.File, *ast.GenDecl:
			return true
		case *ast.FuncDecl:
			if n.Recv == nil {
				names = append(names, n.Name)
			}
		case *ast.TypeSpec:
			names = append(names, n.Name)
		case *ast.ValueSpec:
			names = append(names, n.Names...)
		}
		return false
	})
	return names
}

// checkInitializer checks that initializing one package variable cannot change another.
func (p *program) checkInitializer(e ast.Expr) {
	for n := range ast.Preorder(e) {
		id, _ := n.(*ast.Ident)
		if o, ok := p.info.Uses[id].(*types.Var); ok && o.Parent() == p.pkg.Scope() {
			p.failAt(id.Pos(), "the proof does not support the variable %s in an initializer", o.Name())
		}
	}
}

// checkAssumption checks that a file which is not trusted has no say in what an assumption means.
func (p *program) checkAssumption(assumption ast.Node, visited map[*function]bool) {
	for _, f := range p.mentioned(assumption) {
		if p.isUntrusted(f.decl.Pos()) {
			p.failAt(f.decl.Pos(), "an assumption depends on %s; move that to a trusted file", f.name)
		}
		if !visited[f] {
			visited[f] = true
			p.checkAssumption(f.decl.Body, visited)
		}
	}
}

// actsAsTrusted reports whether the running statement is trusted, and was not called by a part of
// the proof that is not.
func (x *executor) actsAsTrusted() bool {
	for f := x.frame; f.function != nil && x.inProof(f.pos); f = f.caller {
		if x.isUntrusted(f.pos) {
			return false
		}
	}
	return x.isTrusted(x.pos)
}

// checkBoundaries checks that the compiler reads a file as the prover does, and that a file which
// is not trusted assumes nothing.
func (p *program) checkBoundaries(file *ast.File) {
	name := p.fileOf(file.Pos())
	if !p.inProof(file.Pos()) && p.isConditional(name) {
		p.failAt(file.Pos(), "the proof does not support a file that only some builds contain")
	}
	for n := range ast.Preorder(file) {
		if call, ok := n.(*ast.CallExpr); ok && p.isTrusted(n.Pos()) && p.source(call.Fun) == "assume" {
			p.checkAssumption(call, map[*function]bool{})
		}

		id, _ := n.(*ast.Ident)
		o := p.info.Uses[id]
		if o == nil || o.Pkg() != p.pkg || p.isTrusted(id.Pos()) {
			continue
		}
		if !p.inProof(id.Pos()) && p.inProof(o.Pos()) {
			p.failAt(id.Pos(), "the proof declares its own %s at %s; rename that", o.Name(), p.where(o.Pos()))
		}
		if f, ok := o.(*types.Func); ok && p.isTrusted(f.Pos()) && p.assumes(p.functions[p.nameOf(f)]) {
			p.failAt(id.Pos(), "%s makes an assumption, so it is not allowed outside the trusted files", f.Name())
		}
	}
}

// isConditional reports whether a file has a build constraint, in its text or in its name.
func (p *program) isConditional(name string) bool {
	none := build.Context{GOOS: "none", GOARCH: "none", OpenFile: func(string) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(p.texts[name])), nil
	}}
	matches, err := none.MatchFile(path.Split(name))
	return err != nil || !matches || strings.Contains("\n"+p.texts[name], "\n//go:build")
}

// assumes reports whether a trusted function is a hook or makes an assumption, unless the directive
// "axiom" says that it holds for all arguments.
func (p *program) assumes(f *function) bool {
	if f == nil || !p.isTrusted(f.decl.Pos()) || p.marks["axiom "+f.name] {
		return false
	}
	for _, hooks := range p.hooks {
		if slices.Contains(hooks, f) {
			return true
		}
	}
	if path.Base(p.fileOf(f.decl.Pos())) == languageFile {
		return slices.Contains(trustedBuiltins, f.name)
	}
	return slices.ContainsFunc(p.callees(f), func(callee *function) bool { return callee != f && p.assumes(callee) })
}
