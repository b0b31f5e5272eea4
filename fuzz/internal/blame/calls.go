package blame

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"multipaxos/checker/tracepage/suspect"
)

// This file builds the call graph of impl/paxos, and finds the functions with which a step begins.
// A wrong step is one that the specification forbids. Only the functions that it can reach are
// suspects, which a report shows as the code that may be at fault.
//
// The node calls its roles through an interface, which would lead from each step to all handlers.
// So the graph leaves out those calls. It has two other kinds of edges instead: from a message
// within the node to the handlers of that message, and from the start of a role to its constructor
// and its method Fire.

// finishStep runs after the handlers of each step, and acts only if they have executed a slot.
const finishStep = "Node.finishStep"

// A call is an edge of the call graph.
type call struct {
	callee *function
	line   int
}

// Callees returns the names of the functions that the named one can call, directly or not. Names
// look like "Leader.stepDown". Tests use it to judge the suspects.
func (s *Source) Callees(name string) (names []string) {
	for _, f := range s.named(name) {
		for _, g := range reachable(f, (*function).callees)[1:] { // the first is f itself
			names = append(names, g.name)
		}
	}
	return names
}

func (f *function) callees() (list []*function) {
	for _, c := range f.calls {
		list = append(list, c.callee)
	}
	return list
}

func (s *Source) filter(keep func(*function) bool) []*function {
	return slices.DeleteFunc(slices.Clone(s.functions), func(f *function) bool { return !keep(f) })
}

// named returns the function with a name, or none.
func (s *Source) named(name string) []*function {
	return s.filter(func(f *function) bool { return f.name == name })
}

// handlersOf returns the methods that handle a type of message.
func (s *Source) handlersOf(message string) []*function {
	return s.filter(func(f *function) bool { return strings.HasSuffix(f.name, ".Handle"+message) })
}

// A driver that writes a checkpoint in the background gets the state from takeSnapshot. It later
// passes that state to writeSnapshot, instead of firing the checkpoint's timer.
const takeSnapshot, writeSnapshot = "Node.Snapshot", "Node.Compact"

// handlers returns the functions with which a step begins. The specification names most of its
// actions after them: ReceivePrepare stands for each HandlePrepare of a role that the node has, and
// FireScoutSendPrepare for Scout.SendPrepare.
func (s *Source) handlers(step suspect.Step) []*function {
	if step.IsBackground {
		return s.named(writeSnapshot)
	}
	if message, ok := strings.CutPrefix(step.Action, "Receive"); ok {
		return slices.DeleteFunc(s.handlersOf(message), func(f *function) bool {
			return slices.Contains(step.Absent, f.receiver())
		})
	}
	if timer, ok := strings.CutPrefix(step.Action, "Fire"); ok {
		return s.filter(func(f *function) bool { return strings.Replace(f.name, ".", "", 1) == timer })
	}
	switch {
	case step.Action == "Init": // a constant of the run is wrong, such as the size of a quorum
		return s.filter(func(f *function) bool { return strings.Contains(strings.ToLower(f.name), step.Field) })
	case strings.HasSuffix(strings.ToLower(step.Action), "start"):
		return s.named("NewNode")
	}
	return s.named("Node." + step.Action)
}

// sourcesOf returns the function that has computed a wrong value before the step; wrong names the
// field with that value. Only a checkpoint that is written in the background has such a function.
func (s *Source) sourcesOf(step suspect.Step, wrong target) []*function {
	if !step.IsBackground || !wrong.isOnDisk || wrong.field != "state" {
		return nil
	}
	return s.named(takeSnapshot)
}

// receiver returns the name of the type to which a method belongs.
func (f *function) receiver() string {
	name, _, _ := strings.Cut(f.name, ".")
	return name
}

// fireMethodOf returns the method that decides whether a timer's handler runs, if a timer caused
// the step.
func (s *Source) fireMethodOf(step suspect.Step, handlers []*function) []*function {
	if !strings.HasPrefix(step.Action, "Fire") || step.IsBackground || len(handlers) == 0 {
		return nil
	}
	return s.named(handlers[0].receiver() + ".Fire")
}

// executesSlots reports whether f assigns the Replica's field slot.
func (s *Source) executesSlots(f *function) bool {
	return len(s.assignmentsIn(f, target{role: "replica", field: "slot"})) > 0
}

// callsIn returns the calls below a node of the syntax tree.
func (s *Source) callsIn(syntax ast.Node) (calls []call) {
	for n := range ast.Preorder(syntax) {
		if c, ok := n.(*ast.CallExpr); ok {
			for _, callee := range s.calleesOf(c) {
				calls = append(calls, call{callee, s.line(c.Pos())})
			}
		}
	}
	return calls
}

// calleesOf returns the functions of the protocol that a call runs.
func (s *Source) calleesOf(c *ast.CallExpr) []*function {
	name, _ := c.Fun.(*ast.Ident)
	if selector, ok := c.Fun.(*ast.SelectorExpr); ok {
		name = selector.Sel
		if s.typeName(selector.X) == "Constructors" { // its fields have the names of the roles
			return s.startOf(name.Name)
		}
	}
	object, ok := s.info.Uses[name].(*types.Func)
	if !ok {
		return nil
	}
	switch f := s.byObject[object.Origin()]; {
	case f == nil || f.name == finishStep:
		return nil
	case f.name == "Out.Local" || f.name == "deliverTo": // a message within the node
		return s.handlersOf(s.typeName(c.Args[len(c.Args)-1]))
	default:
		return []*function{f}
	}
}

// startOf returns the functions that start a role. These are its constructor and its method Fire.
// If Fire has a case for Started, only the calls of that case count.
func (s *Source) startOf(role string) []*function {
	list := s.named("New" + role)
	for _, fire := range s.named(role + ".Fire") {
		for n := range ast.Preorder(fire.syntax) {
			if c, ok := n.(*ast.CaseClause); ok && len(c.List) == 1 && types.ExprString(c.List[0]) == "Started" {
				return append(list, (&function{calls: s.callsIn(c)}).callees()...)
			}
		}
		list = append(list, fire)
	}
	return list
}

// inputs returns the functions that compute the values on these lines of f, and the conditions
// around them. It leaves out the functions that implement no TLA+ operator, which are mostly
// methods of containers.
func (s *Source) inputs(f *function, lines []int) (list []*function) {
	calls := slices.DeleteFunc(slices.Clone(f.calls), func(c call) bool { return !slices.Contains(lines, c.line) })
	for n := range ast.Preorder(f.syntax) {
		encloses := func(line int) bool { return s.line(n.Pos()) <= line && line <= s.line(n.End()) }
		if branch, ok := n.(*ast.IfStmt); ok && slices.ContainsFunc(lines, encloses) {
			calls = append(calls, s.callsIn(branch.Cond)...)
		}
	}
	for _, c := range calls {
		if c.callee.operator != "" {
			list = append(list, c.callee)
		}
	}
	return list
}
