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

// checkBoundaries checks that the compiler reads a file as the prover does, and that a file which
// is not trusted assumes nothing.
func (p *program) checkBoundaries(file *ast.File) {
	name := p.fileOf(file.Pos())
	if !p.inProof(file.Pos()) && p.isConditional(name) {
		p.failAt(file.Pos(), "the proof does not support a file that only some builds contain")
	}
	for n := range ast.Preorder(file) {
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
