package codeproof

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file tells unsafe code from a proof that no longer fits the code. In both cases z3 finds a
// counterexample, but in the second it shows only what the proof does not know.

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
	for _, loop := range o.loops {
		if names := loop.namesIn(o.query, r.summarized); len(names) > 0 && len(p.invariantsFor(loop, o)) == 0 {
			list = append(list, fmt.Sprintf("%s: nothing is known of what this loop changes, such as %s. "+
				"If it is right, it needs a new invariant.", p.where(loop.pos), strings.Join(names, ", ")))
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
