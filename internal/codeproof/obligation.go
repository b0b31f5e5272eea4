package codeproof

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"

	"multipaxos/internal/rescue"
)

// A Kind is the purpose of an obligation.
type Kind string

// The kinds of obligations.
const (
	Holds   Kind = "holds"   // A guard, an invariant or the link cannot be false here.
	Assumed Kind = "assumed" // The hypotheses of the theorem have a model.
	Reached Kind = "reached" // The hypotheses allow a path to an action of the core, or to the end.
)

// An Obligation is one query to the solver.
type Obligation struct {
	Kind          Kind
	Theorem, Name string
	Site          string // Site is the statement of the code at which it arose.

	header *[]string
	script []scriptLine
	goal   string
}

func (o Obligation) String() string { return fmt.Sprintf("%s: %s (%s)", o.Theorem, o.Name, o.Site) }

// Text returns obligations of one theorem in SMT-LIB. They share the hypotheses that they can.
func Text(limit int, list ...Obligation) string {
	lines := slices.Clone(*list[0].header)
	var asserted []scriptLine
	var scopes []int // the length of asserted before each push
	for _, o := range list {
		for len(asserted) > len(o.script) || !slices.Equal(asserted, o.script[:len(asserted)]) {
			asserted, scopes, lines = asserted[:scopes[len(scopes)-1]], scopes[:len(scopes)-1], append(lines, "(pop)")
		}
		scopes, lines = append(scopes, len(asserted)), append(lines, "(push)")
		for _, line := range o.script[len(asserted):] {
			lines = append(lines, line.text)
		}
		asserted, lines = o.script, append(lines, "(push)", app("assert", o.goal),
			fmt.Sprintf("(set-option :rlimit %d) (check-sat) (set-option :rlimit 0)", limit), "(pop)")
	}
	return strings.Join(lines, "\n")
}

// Theorems returns the names of the theorems.
func (p *Program) Theorems() []string { return p.proofs }

// Obligations executes a theorem. It adds the statements of the code that it executed to executed.
func (p *Program) Obligations(theorem string, executed map[token.Pos]bool) (_ []Obligation, err error) {
	defer rescue.Caught(&err)
	d := p.funcs["prove_"+theorem]
	if d == nil {
		return nil, fmt.Errorf("there is no theorem %s", theorem)
	}
	x := &executor{Program: p, theorem: theorem, st: state{"true", map[string]value{}}, outer: "true", frame: &frame{},
		site: d.Pos(), revealed: map[string]bool{}, declared: map[string]bool{}, lineOf: map[string]int{},
		sorts: map[types.Type]string{}, globals: map[string]global{}, stores: map[string][2]string{},
		quantified: map[string][3]string{}, texts: map[string]int{"": 0}, instances: types.NewContext(), executed: executed}
	x.declareGlobal(nextObject, global{result: "Int", typ: types.Typ[types.Int]})
	x.assume(app("<", "0", nextObject))
	var args []value
	for param := range p.info.Defs[d.Name].(*types.Func).Signature().Params().Variables() {
		args = append(args, x.arbitrary(param.Name(), param.Type()))
	}
	x.inline(d.Name.Name, d, nil, args)
	x.require(len(x.queue) == 0, "a local message after the step")
	x.query(Reached, "the end", "true")
	return x.obligations, nil
}

// Unexecuted lists the functions of the code that have statements outside executed.
func (p *Program) Unexecuted(executed map[token.Pos]bool) (whole int, partly, never []string) {
	for _, key := range slices.Sorted(maps.Keys(p.funcs)) {
		d, counts := p.funcs[key], map[bool]int{}
		if inProof(d.Pos()) {
			continue
		}
		ast.Inspect(d.Body, func(n ast.Node) bool {
			switch n.(type) {
			case *ast.ExprStmt, *ast.AssignStmt, *ast.IncDecStmt, *ast.ReturnStmt, *ast.BranchStmt:
				counts[executed[n.Pos()]]++
			}
			return true
		})
		switch {
		case counts[false] == 0 && counts[true] > 0:
			whole++
		case counts[true] > 0:
			partly = append(partly, key)
		case counts[false] > 0:
			never = append(never, key)
		}
	}
	return whole, partly, never
}
