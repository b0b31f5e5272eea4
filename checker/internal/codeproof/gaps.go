package codeproof

import (
	"fmt"
	"go/token"
	"maps"
	"slices"
	"strings"
)

// This file tells unsafe code from a proof that no longer fits the code. In both cases z3 finds a
// counterexample, but in the second it shows only what the proof does not know.

// A bareLoop is a loop without an invariant of safety. It has made the symbols from first to last
// arbitrary.
type bareLoop struct {
	pos         token.Pos
	first, last int
	progress    bool // it has an invariant of progress
}

// gaps returns the reasons why a counterexample to o need not be the code's fault.
func (p *program) gaps(r *run, o *obligation) (list []string) {
	list = slices.Collect(maps.Keys(r.omitted))
	if strings.HasSuffix(o.stage, "the loop") {
		list = append(list, "The loop is wrong, or it needs a new invariant.")
	}
	if strings.Contains(o.rule, "must not overflow") {
		list = append(list, "If the operands are small, the proof needs a new invariant that bounds them.")
	}
	if o.rule == loopRule {
		list = append(list, "If it does, name its counter and its bound in a function with //proof:ends.")
	}
	for _, loop := range o.bareLoops {
		hasInvariant := o.progress && loop.progress
		if !hasInvariant && loop.affects(o.query, maps.Clone(r.summarized)) {
			list = append(list, fmt.Sprintf("%s: nothing is known of what this loop changes. "+
				"If it is right, it needs a new invariant.", p.where(loop.pos)))
		}
	}

	called := map[string]bool{}
	for _, f := range p.order {
		for _, callee := range p.callees(f) {
			called[callee.name] = true
		}
	}
	for key, hooks := range p.hooks {
		if (key.kind == "before" || key.kind == "after") && !called[key.target] {
			list = append(list, fmt.Sprintf("%s: %s never runs, because nothing calls %s. Move the hook.",
				p.where(hooks[0].decl.Pos()), hooks[0].name, key.target))
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// affects reports whether t contains one of the loop's symbols, other than the visited terms.
func (l bareLoop) affects(t *term, visited map[*term]bool) bool {
	if t.newest < l.first || visited[t] {
		return false
	}
	visited[t] = true
	isOwn := t.kind == symbolTerm && t.newest <= l.last &&
		all(t.args, func(a *term) bool { return a.newest < t.newest })
	return isOwn || slices.ContainsFunc(t.args, func(a *term) bool { return l.affects(a, visited) })
}
