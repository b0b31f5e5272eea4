package blame

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/tracepage/suspect"
)

// After a wrong step, one that the specification forbids, the trace validator reports what differs
// from the specification: a field, a message or a response. That is the target. This file finds the
// lines of Go and of TLA+ that assign the target, or that send it.
//
// A trace spells a field acceptor.ballot_num, the code Acceptor.BallotNum, and the specification
// acceptor.ballotNum, so names are compared in lower case and without underscores.

// A target is what differs after a wrong step: a field of a role, or an effect.
type target struct {
	role, field string   // field is empty for a table of roles, such as the Commanders
	mayBeAbsent bool     // the role itself may be missing, or exist although it should not
	isUnset     bool     // the code has left the zero value
	isOnDisk    bool     // the field is on the disk, and not in memory
	effects     []string // the types of the messages or responses
}

// anyField matches all fields of a role.
const anyField = "*"

var (
	fieldPath   = regexp.MustCompile(`^(\w+)(?:\.(\w+))?`)
	messageType = regexp.MustCompile(`^N\d+->N\d+ (\w+)`)
)

// invariantTargets has a target for each safety invariant, because the report of a broken invariant
// names no field.
var invariantTargets = map[string]target{
	"AcceptorsTellTruth": {effects: []string{"Promise", "Accepted", "Told"}},
	"LeadersPromised":    {role: "leader", field: "active"},
	"ChosenInOneBallot":  {effects: []string{"Decision"}},
	"QuorumsIntersect":   {effects: []string{"Decision"}},
	"ReadsConfirmed":     {effects: []string{"Answer"}},
	"SessionsNeverFall":  {role: "replica", field: "sessions"},
	"ProposalsSafe":      {role: "leader", field: "proposals"},
}

// targetOf returns the target of a step. Step.Conjunct names what the validator has found wrong,
// such as an invariant, the sent messages ("msgs"), the responses ("answers"), the disk ("disk"),
// or a role. For the last two, Step.Field is a path such as acceptor.ballot_num.
func targetOf(step suspect.Step) (t target) {
	if t, ok := invariantTargets[step.Conjunct]; ok {
		return t
	}
	switch step.Conjunct {
	case "msgs":
		for _, text := range []string{step.Expected, step.Found} {
			if m := messageType.FindStringSubmatch(text); m != nil {
				t.effects = append(t.effects, m[1])
			}
		}
		return t
	case "answers":
		return target{effects: []string{"Answer", "Invoked"}}
	}
	if m := fieldPath.FindStringSubmatch(step.Field); m != nil {
		t.role = m[1]
		t.field = normalize(m[2])
	}
	// The validator reports a missing role as "none" in its first field, which is one of these.
	isFirstField := slices.Contains([]string{"ballotnum", "slot", "peer"}, t.field)
	t.mayBeAbsent = isFirstField && (step.Expected == "none" || step.Found == "none")
	t.isUnset = slices.Contains([]string{"none", "(-)", "0", "false"}, step.Found)
	t.isOnDisk = step.Conjunct == "disk"
	if t.isOnDisk && t.role != "acceptor" {
		// A path such as state.sessions begins with a field of the disk itself, and not with a
		// role.
		t.field = t.role
		t.role = "disk"
	}
	return t
}

// normalize makes the spellings of a name in a trace, in Go and in TLA+ equal.
func normalize(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

// isField reports whether a field of a struct holds the target.
func (t target) isField(structure, field string) bool {
	holdsRole := normalize(field) == t.role && (structure == "Node" || structure == "Leader")
	switch {
	case t.isOnDisk:
		return false
	case t.field == "":
		isOfElement := normalize(structure)+"s" == t.role && ast.IsExported(field) // as in Commander.Slot
		return holdsRole || isOfElement
	case holdsRole && t.mayBeAbsent:
		return true
	}
	return normalize(structure) == t.role && (normalize(field) == t.field || t.field == anyField)
}

// assignmentsIn returns the lines of f that assign t.
func (s *Source) assignmentsIn(f *function, t target) (lines []int) {
	for n := range ast.Preorder(f.syntax.Body) {
		if literal, ok := n.(*ast.CompositeLit); ok {
			lines = append(lines, s.initializations(literal, t)...)
		}
		call, isCall := n.(*ast.CallExpr)
		writes := isCall && t.isOnDisk && slices.Equal(s.calleesOf(call), s.named("Out.Write"))
		converts := isCall && s.info.Types[call.Fun].IsType() && slices.Contains(t.effects, s.typeName(call))
		modifies := slices.ContainsFunc(modifiedBy(n), func(x ast.Expr) bool { return s.isPartOf(x, t) })
		if writes || converts || modifies {
			lines = append(lines, s.line(n.Pos()))
		}
	}
	return lines
}

// modifiedBy returns the expressions that a node of the syntax tree modifies.
func modifiedBy(n ast.Node) []ast.Expr {
	switch n := n.(type) {
	case *ast.AssignStmt:
		return n.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{n.X}
	case *ast.ExprStmt:
		if call, ok := n.X.(*ast.CallExpr); ok {
			return modifiedByCall(call)
		}
	case *ast.SelectorExpr: // this method of a table has both a result and an effect
		if n.Sel.Name == "Take" {
			return []ast.Expr{n.X}
		}
	}
	return nil
}

// modifiedByCall returns the receiver and the pointers of a call that is made for its effect.
func modifiedByCall(call *ast.CallExpr) (list []ast.Expr) {
	if method, ok := call.Fun.(*ast.SelectorExpr); ok {
		list = append(list, method.X)
	}
	for _, argument := range call.Args {
		if pointer, ok := argument.(*ast.UnaryExpr); ok && pointer.Op == token.AND {
			list = append(list, pointer.X)
		}
	}
	return list
}

// isPartOf reports whether x is the target, or one of its elements.
func (s *Source) isPartOf(x ast.Expr, t target) bool {
	switch x := x.(type) {
	case *ast.IndexExpr:
		return s.isPartOf(x.X, t)
	case *ast.SelectorExpr:
		return t.isField(s.typeName(x.X), x.Sel.Name)
	}
	return false
}

// initializations returns the lines of a literal that create the target.
func (s *Source) initializations(literal *ast.CompositeLit, t target) []int {
	structure := s.typeName(literal)
	for _, element := range literal.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok && t.isField(structure, types.ExprString(pair.Key)) {
			return []int{s.line(pair.Pos())}
		}
	}
	omitsField := t.isUnset && t.field != "" && normalize(structure) == t.role && !t.isOnDisk
	if omitsField || slices.Contains(t.effects, structure) {
		return []int{s.line(literal.Pos())}
	}
	return nil
}

// linesOf returns the lines of an operator that assign t.
func (t target) linesOf(o *operator) (lines []int) {
	replacesRole := false // a line so far has begun a new record for the role
	for _, l := range o.Lines {
		code := strings.ToLower(withoutComment(l))
		has := func(text string) bool { return strings.Contains(code, text) }
		sends := func(effect string) bool {
			responds := effect == "Answer" && has("!.answers =")
			return responds || has(`type |-> "`+normalize(effect)+`"`)
		}

		// In TLA+, [x EXCEPT !.role.field = v] assigns a field, and [field |-> v] builds a record.
		role := "!." + t.role
		replacesRole = replacesRole || has(role+" = [")
		var assigns bool
		switch {
		case t.role == "":
			assigns = slices.ContainsFunc(t.effects, sends)
		case t.field == "":
			assigns = has(role+" =") || has(role+"[")
		default:
			setsInNewRecord := replacesRole && has(t.field+" |->")
			setsWholeRole := t.mayBeAbsent && has(role+" =")
			assigns = has(role+"."+t.field+" =") || setsInNewRecord || setsWholeRole
		}
		if assigns {
			lines = append(lines, l.Number)
		}
	}
	return lines
}
