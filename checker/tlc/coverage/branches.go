package coverage

import (
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
)

// A branch is an arm of an IF or CASE, or the new state of a node in a step.
type branch struct {
	// Name is like "LeaderAssign: IF taken ELSE", "ReplicaExecute: CASE p = NoopProposal" or
	// "Invoke: Step".
	Name  string
	Token tlamodule.Token // Token is the first token of the branch.
	file  string          // file is the name of the module's file.
}

// isAction reports whether the named branch is the new state of a node in a step.
func isAction(name string) bool {
	return strings.HasSuffix(name, ": Step") || strings.HasSuffix(name, ": Restart")
}

// branchesOf lists the branches of a module in source order.
func branchesOf(m tlamodule.Module) []branch {
	f := branchFinder{module: m}
	for _, u := range tlamodule.Units(m.Text) {
		f.tokens, f.operator, f.open = u.Tokens, u.Name, nil
		for i := range f.tokens {
			f.token(i)
		}
	}
	return f.found
}

// A branchFinder tracks the open brackets, IFs and CASEs.
type branchFinder struct {
	module   tlamodule.Module
	tokens   []tlamodule.Token
	operator string
	open     []opened
	found    []branch
}

type opened struct {
	token     string
	condition int // condition is the index of the first token of an IF's or CASE's condition.
	guard     string
}

func (f *branchFinder) top() *opened {
	if len(f.open) == 0 {
		return &opened{}
	}
	return &f.open[len(f.open)-1]
}

func (f *branchFinder) token(i int) {
	switch t := f.tokens[i]; t.Text {
	case "(", "[", "{", "<<", "IF", "CASE":
		f.open = append(f.open, opened{token: t.Text, condition: i + 1})
	case ")", "]", "}", ">>":
		f.pop("(", "[", "{", "<<")
	case "THEN":
		f.top().guard = f.conditionBefore(i)
		f.add(f.operator+": IF "+f.top().guard, i+1)
	case "ELSE":
		f.popTo("IF")
		f.add(f.operator+": IF "+f.top().guard+" ELSE", i+1)
		f.pop("IF")
	case "[]":
		if f.top().token == "CASE" {
			f.top().condition = i + 1
		}
	case ",":
		f.step(i)
	case "->":
		if f.top().token == "CASE" {
			f.add(f.operator+": CASE "+f.conditionBefore(i), i+1)
		}
	}
}

// step records the second argument of Step and Restart, which is evaluated only if the action's
// guards hold.
func (f *branchFinder) step(i int) {
	if i < 3 || f.tokens[i-2].Text != "(" || f.tokens[i-3].Column == 1 {
		return
	}
	if name := f.tokens[i-3].Text; name == "Step" || name == "Restart" {
		f.add(f.operator+": "+name, i+1)
	}
}

// pop closes the innermost of the given constructs, and everything inside it.
func (f *branchFinder) pop(tokens ...string) {
	f.popTo(tokens...)
	f.open = f.open[:max(0, len(f.open)-1)]
}

func (f *branchFinder) popTo(tokens ...string) {
	for len(f.open) > 0 && !slices.Contains(tokens, f.top().token) {
		f.open = f.open[:len(f.open)-1]
	}
}

// conditionBefore returns the open construct's condition, which ends before token i, on one line.
func (f *branchFinder) conditionBefore(i int) string {
	from := f.top().condition
	if from >= i {
		return ""
	}
	return strings.Join(strings.Fields(f.module.Text[f.tokens[from].Offset:f.tokens[i-1].End()]), " ")
}

func (f *branchFinder) add(name string, i int) {
	if i < len(f.tokens) {
		f.found = append(f.found, branch{Name: name, Token: f.tokens[i], file: f.module.File})
	}
}
