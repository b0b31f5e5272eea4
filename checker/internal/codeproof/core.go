package codeproof

import (
	"fmt"
	"go/types"
	"maps"
	"slices"
	"strings"

	"multipaxos/checker/internal/coreproof"
)

// This file runs the core beside the code. Guards, updates and invariants come from the text that
// package coreproof proves, and only its actions change its variables. The proof files interpret
// its sort S by the type sortS, restricted by the function inS if there is one, and its constant c
// by the function coreC.

type coreBindings map[string]value

// updateLevel is the level of the first variable in the definition of a table. Quantifiers use
// lower ones.
const updateLevel = 48

func (x *executor) coreType(sort string) types.Type {
	if sort == coreproof.Bool {
		return types.Typ[types.Bool]
	}
	o := x.pkg.Scope().Lookup("sort" + sort)
	x.require(o != nil, "the core's sort %s, because there is no type sort%[1]s", sort)
	return types.Unalias(o.Type())
}

// interpret calls the function that interprets a part of the core. It must be the same at all
// times.
func (x *executor) interpret(name string, args ...value) value {
	x.require(x.functions[name] != nil, "the core without a function %s", name)
	defer set(&x.ghost, true)()
	accesses := len(x.accessed)
	v := x.invoke(x.functions[name].obj, nil, args, false)
	x.require(len(x.accessed) == accesses, "a function %s that depends on the state", name)
	return v
}

// inSort returns the condition that a value of the type of a sort is one of its elements.
func (x *executor) inSort(v value, sort string) *term {
	if sort == "" || x.functions["in"+sort] == nil {
		return x.true
	}
	return x.interpret("in"+sort, v).term
}

// useCore reads a variable of the core, or takes an action on behalf of the node me.
func (x *executor) useCore(name string, args []value) value {
	if i := slices.IndexFunc(x.core.States, func(s coreproof.Symbol) bool { return s.Name == name }); i >= 0 {
		g := x.globalNamed["core."+name]
		x.accessed = append(x.accessed, g.name)
		list := make([]*term, len(args))
		for i, a := range args {
			list[i] = x.termOf(a)
		}
		return value{typ: x.coreType(x.core.States[i].Result), term: x.resolve(x.st.globals[g.index].read(list...))}
	}
	i := slices.IndexFunc(x.core.Actions, func(a coreproof.Action) bool { return a.Name == name })
	x.require(i >= 0 && !x.assuming && x.bound == 0, "core.%s here", name)
	a := x.core.Actions[i]
	x.require(x.actsAsTrusted() || !x.marks["input "+name], "core.%s outside the trusted files", name)
	if hasActor(a) {
		args = slices.Insert(args, 0, x.me())
	}
	env := coreBindings{}
	for i, p := range a.Params {
		env[p.Name] = args[i]
		x.oblige(fmt.Sprintf("A %s must be valid.", p.Result), x.inSort(args[i], p.Result))
	}
	for _, g := range a.Guards {
		x.checkFormula(fmt.Sprintf("%s (guard %s of %s, %s:%d)", g.Text, g.Name, name, coreproof.DefaultSource, g.Line),
			g.Term, env)
	}
	x.update(a, env)
	x.noteAction(name)
	return value{}
}

func hasActor(a coreproof.Action) bool { return a.Params[0].Result == "NodeID" }

func (x *executor) me() value { return x.load(x.packageCells["me"]) }

// checkFormula proves a formula of the core. It gives the outermost variables fresh constants.
func (x *executor) checkFormula(rule string, t coreproof.Term, env coreBindings) {
	if x.dry {
		return
	}
	shared := len(x.facts)
	x.aside(func() {
		inner := coreBindings{}
		maps.Copy(inner, env)
		defer set(&x.evaluation, &evaluation{formula: t})()
		for _, name := range slices.Sorted(maps.Keys(env)) {
			x.evaluation.add(shown{name: name, value: env[name]})
		}
		if len(t.List) == 3 && t.List[0].Symbol == "=>" {
			x.assume(x.coreTerm(t.List[1], inner).term)
			t = t.List[2]
		}
		if t.List != nil && t.List[0].Symbol == "forall" {
			for _, bound := range t.List[1].List {
				name, sort := bound.List[0].Symbol, bound.List[1].Symbol
				inner[name] = x.noteInput(name+" (in the rule)", x.arbitrary(name, x.coreType(sort)))
				x.evaluation.add(shown{name: name, value: inner[name]})
				x.assume(x.inSort(inner[name], sort))
			}
			t = t.List[2]
		}
		if o := x.record(strings.TrimSpace(rule), x.coreTerm(t, inner).term); o != nil {
			o.shared, o.evaluation = shared, x.evaluation
		}
	})
}

// update applies the updates of an action. They all read the state before it.
func (x *executor) update(a coreproof.Action, env coreBindings) {
	next := slices.Clone(x.st.globals)
	for _, u := range a.Updates {
		restore := set(&x.bound, 1)
		inner, matches := maps.Clone(env), x.true
		params := make([]*term, len(u.Args))
		for i, arg := range u.Args {
			t := x.coreType(u.State.Args[i])
			params[i] = x.terms.variable(updateLevel+i, x.sortOf(t))
			if arg.List == nil && arg.Symbol[0] == '?' {
				inner[arg.Symbol] = value{typ: t, term: params[i]}
			} else {
				matches = x.and(matches, x.equal(params[i], x.coreTerm(arg, inner).term))
			}
		}
		result := x.coreTerm(u.Term, inner).term
		x.require(!result.quantified, "a quantifier in an update of the core")
		restore()
		g := x.globalNamed["core."+u.State.Name]
		old := x.st.globals[g.index]
		x.stores = append(x.stores, store{global: g})
		next[g.index] = &table{compute: func(args []*term) *term {
			done := map[*term]*term{}
			for i, p := range params {
				done[p] = args[i]
			}
			return x.ite(x.substitute(matches, done), x.substitute(result, done), old.read(args...))
		}}
	}
	x.st.globals = next
}

// anotherNodeSteps takes any action from the i-th on, for any node but me, whatever its guards say.
// With guarded set, it takes any action that is enabled, for any node.
func (x *executor) anotherNodeSteps(i int, guarded bool) {
	if i == len(x.core.Actions) {
		return
	}
	x.branch(x.fresh("takes", boolSort), func() {
		a, env := x.core.Actions[i], coreBindings{}
		for _, p := range a.Params {
			env[p.Name] = x.arbitrary(p.Name, x.coreType(p.Result))
		}
		if guarded {
			for _, g := range a.Guards {
				x.assume(x.coreTerm(g.Term, env).term)
			}
		} else if hasActor(a) {
			x.assume(x.not(x.equal(env[a.Params[0].Name].term, x.me().term)))
		}
		x.update(a, env)
	}, func() { x.anotherNodeSteps(i+1, guarded) })
}

// proveAxioms shows that the interpretation satisfies the core's axioms and signatures.
func (x *executor) proveAxioms() {
	for _, a := range x.core.Axioms {
		x.checkFormula(fmt.Sprintf("%s (axiom %s)", a.Text, a.Name), a.Term, nil)
	}
	for _, c := range x.core.Constants {
		var args []value
		for _, sort := range c.Args {
			args = append(args, x.arbitrary(sort, x.coreType(sort)))
		}
		x.oblige(fmt.Sprintf("%s must be a %s.", c.Name, c.Result),
			x.inSort(x.interpret(interpretation(c.Name), args...), c.Result))
	}
}

func interpretation(constant string) string {
	return "core" + strings.ToUpper(constant[:1]) + constant[1:]
}

// coreFormula returns a conjunct or a goal of the core.
func (x *executor) coreFormula(name string) *term {
	list := slices.Concat(x.core.Conjuncts, x.core.Goals)
	i := slices.IndexFunc(list, func(f coreproof.Formula) bool { return f.Name == name })
	x.require(i >= 0, "%s, which the core does not have", name)
	return x.coreTerm(list[i].Term, nil).term
}

func (x *executor) coreTerm(t coreproof.Term, env coreBindings) value {
	head, list := t.Symbol, []coreproof.Term(nil)
	if v, ok := env[head]; ok {
		return v
	}
	if t.List != nil {
		head, list = t.List[0].Symbol, t.List[1:]
	}
	if head == "forall" || head == "exists" {
		return boolean(x.coreQuantifier(head, list[0].List, list[1], env))
	}
	args, operands := make([]value, len(list)), make([]*term, len(list))
	for i, part := range list {
		args[i] = x.coreTerm(part, env)
		operands[i] = x.termOf(args[i])
	}
	switch head {
	case "true", "false":
		return boolean(x.bool(head == "true"))
	case "and":
		return boolean(x.and(operands...))
	case "or":
		return boolean(x.or(operands...))
	case "not":
		return boolean(x.not(operands[0]))
	case "ite":
		return value{typ: args[1].typ, term: x.ite(operands[0], operands[1], operands[2])}
	case "=>", "=", "distinct":
		x.require(len(operands) == 2, "%s with %d operands in the core", head, len(operands))
		if head == "=>" {
			return boolean(x.implies(operands[0], operands[1]))
		}
		return boolean(x.equal(x.bool(head == "="), x.equal(operands[0], operands[1])))
	}
	if i := slices.IndexFunc(x.core.Defines, func(d coreproof.Define) bool { return d.Name == head }); i >= 0 {
		inner := coreBindings{}
		for j, p := range x.core.Defines[i].Params {
			inner[p.Name] = args[j]
		}
		return x.noteCoreOperand(t, "", args, x.coreTerm(x.core.Defines[i].Term, inner))
	}
	if slices.ContainsFunc(x.core.Constants, func(s coreproof.Symbol) bool { return s.Name == head }) {
		return x.noteCoreOperand(t, "", args, x.interpret(interpretation(head), args...))
	}
	v := x.useCore(head, args)
	i := slices.IndexFunc(x.core.States, func(s coreproof.Symbol) bool { return s.Name == head })
	return x.noteCoreOperand(t, x.core.States[i].Text, args, v)
}

func (x *executor) coreQuantifier(
	quantifier string, bound []coreproof.Term, body coreproof.Term, env coreBindings,
) *term {
	if len(bound) == 0 {
		return x.coreTerm(body, env).term
	}
	name, sort := bound[0].List[0].Symbol, bound[0].List[1].Symbol
	return x.quantify(quantifier, x.coreType(sort), sort, func(v value) *term {
		inner := coreBindings{}
		maps.Copy(inner, env)
		inner[name] = v
		return x.coreQuantifier(quantifier, bound[1:], body, inner)
	})
}
