package refine

// This file checks the user's own invariants. Each of them is a predicate: a Go function in
// predicate.All, which looks at all nodes after every step.

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/model"
	"multipaxos/checker/predicate"
)

// checkPredicates returns the verdict of a predicate that the nodes violate, or nil. Of several
// such predicates it reports the first by name, so that a run always has the same verdict. It skips
// those that the user has turned off with v.Dropped. A verdict's Conjunct is the predicate's name.
func (v *Validator) checkPredicates() (failed *Verdict) {
	if len(predicate.All) == 0 {
		return nil
	}
	nodes := make([]*model.Node, len(v.header.Nodes))
	for name, check := range predicate.All {
		if slices.Contains(v.Dropped, name) {
			continue
		}
		for i, a := range v.header.Nodes { // refill the slice, which the last predicate may have changed
			nodes[i] = &v.nodes[a].model
		}
		if err := evaluate(check, nodes); err != nil && (failed == nil || name < failed.Conjunct) {
			failed = fails(name, name, "no violation", strings.ReplaceAll(err.Error(), "\n", "; "))
			failed.IsPredicate = true
		}
	}
	return failed
}

// evaluate turns a panic of the predicate into an error, so that the protocol is not blamed for it.
func evaluate(check func([]*model.Node) error, nodes []*model.Node) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the predicate panicked: %v", r)
		}
	}()
	return check(nodes)
}
