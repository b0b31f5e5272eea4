package codeproof

import (
	"fmt"
	"go/ast"
	"slices"
	"strings"

	"multipaxos/checker/internal/coreproof"
)

// This file records the operands of a rule, so that a counterexample shows the values that break
// it. It only keeps terms that the rule's evaluation has built anyway, and so changes no obligation.

// An evaluation is a rule's formula with its operands, the innermost first.
type evaluation struct {
	formula  coreproof.Term // of a guard of the core
	rule     ast.Expr       // or the condition of a call of holds
	operands []shown
}

// add records an operand, unless it has no single value because it depends on a bound variable.
func (e *evaluation) add(s shown) {
	if t := s.value.term; t != nil && t.free == 0 && !t.quantified {
		e.operands = append(e.operands, s)
	}
}

// noteRuleOperand records a Go expression that is part of the rule being evaluated.
func (x *executor) noteRuleOperand(part ast.Expr, v value) {
	if e := x.evaluation; e != nil && e.rule != nil && e.rule.Pos() <= part.Pos() && part.End() <= e.rule.End() &&
		part != e.rule {
		e.add(shown{node: part, value: v})
	}
}

// noteCoreOperand records that the guard being evaluated applies a symbol of the core. A definition
// has its own names for its parameters, so each argument gets the name that it has in the guard.
func (x *executor) noteCoreOperand(t coreproof.Term, meaning string, args []value, v value) value {
	e := x.evaluation
	if e == nil || e.rule != nil {
		return v
	}
	name := t.Symbol
	if t.List != nil {
		words := []string{t.List[0].Symbol}
		for i, arg := range args {
			word := t.List[i+1].String()
			hasValue := func(s shown) bool { return s.value.term == arg.term }
			isSame := func(s shown) bool { return s.name == word && hasValue(s) }
			if at := slices.IndexFunc(e.operands, hasValue); at >= 0 && !slices.ContainsFunc(e.operands, isSame) {
				word = e.operands[at].name
			}
			words = append(words, word)
		}
		name = "(" + strings.Join(words, " ") + ")"
	}
	e.add(shown{name: name, value: v, meaning: meaning})
	return v
}

// describeOperands returns the formula of the failed rule and the values of its operands, or "" if
// the model describes none.
func (e *explanation) describeOperands() string {
	failed := e.failed.evaluation
	if failed == nil {
		return ""
	}
	lines := e.formatAll(failed.operands)
	if len(lines) == 0 {
		return ""
	}
	formula := failed.formula.String()
	if failed.rule != nil {
		formula = e.source(failed.rule)
	}
	return fmt.Sprintf("  the rule requires %s\n  and fails with:\n    %s\n", formula, strings.Join(lines, "\n    "))
}
