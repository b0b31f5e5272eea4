package coreproof

import (
	"fmt"
	"slices"
	"strings"
)

// TLA translates the source into a TLA+ module with the given name. Sorts become constant sets. A
// relation to which actions only add becomes a set of tuples; every other variable becomes a
// function.
func (s *Source) TLA(module string) string {
	w := &tlaWriter{source: s, sets: map[string]bool{}}
	for _, v := range s.States {
		w.sets[v.Name] = v.Result == Bool && len(v.Args) > 0
	}
	for _, a := range s.Actions {
		for _, u := range a.Updates {
			if _, adds := addition(u); !adds {
				w.sets[u.State.Name] = false
			}
		}
	}
	title := " MODULE " + module + " "
	w.line("%s%s%s", strings.Repeat("-", (78-len(title))/2), title, strings.Repeat("-", (79-len(title))/2))
	w.line(`\* Code generated from %s by "make docs". DO NOT EDIT.`, s.File)
	w.line(`\* z3 proves the theorems at the end, for all values of the constants that satisfy Axioms.`)
	w.declarations()
	w.behavior()
	w.properties()
	w.line("%s", strings.Repeat("=", 78))
	return w.String()
}

// addition reports whether an update only adds one tuple to a relation, and under which condition.
func addition(u Update) (condition Term, adds bool) {
	if slices.ContainsFunc(u.Args, isVariable) {
		return Term{}, false
	}
	old := Term{List: append([]Term{{Symbol: u.State.Name}}, u.Args...)}
	if head, args := u.Term.split(); head == "or" && len(args) == 2 && args[0].String() == old.String() {
		return args[1], true
	}
	return u.Term, u.Term.Symbol == "true"
}

const tlaWidth = 110

type tlaWriter struct {
	strings.Builder
	source *Source
	sets   map[string]bool // sets marks the variables that are translated to sets.
}

func (w *tlaWriter) line(format string, args ...any) { fmt.Fprintf(w, format+"\n", args...) }

func (w *tlaWriter) section(title string) { w.line("\n%s\n(* %s *)", strings.Repeat("-", 78), title) }

// definition writes an operator after a blank line and a comment, if there is one.
func (w *tlaWriter) definition(comment, head, body string) {
	w.line("")
	for line := ""; comment != ""; {
		if line = comment; len(line) > tlaWidth-3 {
			line = line[:max(strings.LastIndex(line[:tlaWidth-3], " "), 1)]
		}
		w.line(`\* %s`, line)
		comment = strings.TrimSpace(comment[len(line):])
	}
	if strings.Contains(body, "\n") || len(head)+len(body)+4 > tlaWidth {
		w.line("%s ==\n%s", head, hang("    ", body))
	} else {
		w.line("%s == %s", head, body)
	}
}

// hang prefixes the first line of block, and indents the others to match.
func hang(prefix, block string) string {
	return prefix + strings.ReplaceAll(block, "\n", "\n"+strings.Repeat(" ", len(prefix)))
}

func bullets(operator string, items []string) string {
	lines := make([]string, len(items))
	for i, item := range items {
		lines[i] = hang(operator+" ", item)
	}
	return strings.Join(lines, "\n")
}

// fill joins items with commas, in lines of at most width bytes.
func fill(items []string, width int) string {
	var lines []string
	for _, item := range items {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+len(item)+3 <= width {
			lines[last] += ", " + item
		} else {
			lines = append(lines, item)
		}
	}
	return strings.Join(lines, ",\n")
}

func tuple(items []string) string {
	if len(items) == 1 {
		return items[0]
	}
	return hang("<<", fill(items, tlaWidth-22)) + ">>"
}

func operator(name string, args []string) string {
	if len(args) == 0 {
		return name
	}
	return name + "(" + strings.Join(args, ", ") + ")"
}

func mapped[T any](list []T, f func(T) string) []string {
	texts := make([]string, len(list))
	for i, item := range list {
		texts[i] = f(item)
	}
	return texts
}

func symbolName(s Symbol) string   { return s.Name }
func formulaName(f Formula) string { return f.Name }

func tlaSort(sort string) string {
	if sort == Bool {
		return "BOOLEAN"
	}
	return sort
}

// functionSet returns the set of the curried functions with the signature of f.
func functionSet(f Symbol) string {
	set := tlaSort(f.Result)
	for _, sort := range slices.Backward(f.Args) {
		set = fmt.Sprintf("[%s -> %s]", tlaSort(sort), set)
	}
	return set
}

func (w *tlaWriter) declare(keyword string, list []Symbol, head, comment func(Symbol) string) {
	if len(list) == 0 {
		return
	}
	heads := mapped(list, head)
	width := len(slices.MaxFunc(heads, func(a, b string) int { return len(a) - len(b) }))
	w.line("\n%s", keyword)
	for i, f := range list {
		if i < len(list)-1 {
			heads[i] += ","
		}
		w.line(`    %-*s \* %s`, width+1, heads[i], comment(f))
	}
}

func (w *tlaWriter) declarations() {
	s, text := w.source, func(f Symbol) string { return f.Text }
	w.declare("CONSTANTS", s.Sorts, symbolName, text)
	w.declare("CONSTANTS", s.Constants,
		func(f Symbol) string { return operator(f.Name, slices.Repeat([]string{"_"}, len(f.Args))) },
		func(f Symbol) string {
			signature := strings.TrimPrefix(strings.Join(f.Args, ", ")+" -> "+tlaSort(f.Result), " -> ")
			return signature + ": " + f.Text
		})
	w.declare("VARIABLES", s.States, symbolName, func(f Symbol) string {
		if slices.Contains(s.History, f.Name) {
			return "history: " + f.Text
		}
		return f.Text
	})
	w.definition("", "vars", tuple(mapped(s.States, symbolName)))
	w.definition("", "TypeOK", bullets(`/\`, mapped(s.States, func(v Symbol) string {
		if w.sets[v.Name] {
			return v.Name + ` \subseteq ` + strings.Join(mapped(v.Args, tlaSort), ` \X `)
		}
		return v.Name + ` \in ` + functionSet(v)
	})))
}

func (w *tlaWriter) behavior() {
	s := w.source
	w.section("Definitions")
	for _, d := range s.Defines {
		w.definition(d.Text, operator(d.Name, mapped(d.Params, symbolName)), w.block(d.Term, tlaWidth-4))
	}
	w.section("Behavior")
	initial := []Term{s.Init}
	if head, args := s.Init.split(); head == "and" {
		initial = args
	}
	w.definition("", "Init", bullets(`/\`, mapped(initial, w.initial)))
	var steps []string
	for _, a := range s.Actions {
		head := operator(a.Name, mapped(a.Params, symbolName))
		w.definition(a.Text, head, w.action(a))
		if len(a.Params) > 0 {
			head = fmt.Sprintf(`\E %s : %s`, strings.Join(mapped(a.Params, func(p Symbol) string {
				return p.Name + ` \in ` + functionSet(p)
			}), ", "), head)
		}
		steps = append(steps, head)
	}
	w.definition("", "Next", bullets(`\/`, steps))
	w.definition("", "Spec", `TypeOK /\ Init /\ [][Next]_vars`)
}

func (w *tlaWriter) properties() {
	s := w.source
	for _, part := range []struct {
		title, name string
		list        []Formula
	}{
		{"Assumptions about the constants", "Axioms", s.Axioms},
		{"The inductive invariant", "Inv", s.Conjuncts},
		{"What it implies", "Safety", s.Goals},
	} {
		w.section(part.title)
		for _, f := range part.list {
			w.definition(f.Text, f.Name, w.block(f.Term, tlaWidth-4))
		}
		all := "TRUE"
		if len(part.list) > 0 {
			all = bullets(`/\`, mapped(part.list, formulaName))
		}
		w.definition("", part.name, all)
	}
	w.line("\nTHEOREM Axioms => (Spec => []Inv)")
	w.line("THEOREM Axioms /\\ TypeOK /\\ Inv => Safety")
}

// initial writes a conjunct of Init. One that lists a set is written as an equation, which TLC can
// evaluate even if the sorts are infinite.
func (w *tlaWriter) initial(t Term) string {
	head, args := t.split()
	if head != "forall" {
		return w.block(t, tlaWidth-7)
	}
	variables := mapped(args[0].List, func(v Term) string { return v.List[0].Symbol })
	connective, parts := args[1].split()
	if connective == "not" || connective == "=" {
		set, elements := parts[0].split()
		if w.sets[set] && slices.Equal(mapped(elements, Term.String), variables) {
			if connective == "not" {
				return set + " = {}"
			}
			if values, ok := w.equations(parts[1], variables); ok {
				return fmt.Sprintf("%s = {%s}", set, tuple(values))
			}
		}
	}
	return w.block(t, tlaWidth-7)
}

// equations returns the right sides if t equates the variables, in order, with terms without them.
func (w *tlaWriter) equations(t Term, variables []string) (values []string, ok bool) {
	head, list := t.split()
	if head != "and" || len(list) != len(variables) {
		return nil, false
	}
	bound := map[string]string{}
	for _, v := range variables {
		bound[v] = ""
	}
	for i, equation := range list {
		head, sides := equation.split()
		if head != "=" || sides[0].Symbol != variables[i] || sides[1].mentions(bound) {
			return nil, false
		}
		values = append(values, w.flat(sides[1]))
	}
	return values, true
}

func (w *tlaWriter) action(a Action) string {
	var items []string
	for _, g := range a.Guards {
		first, rest, more := strings.Cut(w.block(g.Term, tlaWidth-12-len(g.Name)), "\n")
		if first += `  \* ` + g.Name; more {
			first += "\n" + rest
		}
		items = append(items, first)
	}
	unchanged := mapped(w.source.States, symbolName)
	for _, u := range a.Updates {
		items = append(items, w.update(u))
		unchanged = slices.DeleteFunc(unchanged, func(name string) bool { return name == u.State.Name })
	}
	if len(unchanged) > 0 {
		items = append(items, hang("UNCHANGED ", tuple(unchanged)))
	}
	return bullets(`/\`, items)
}

func (w *tlaWriter) update(u Update) string {
	name := u.State.Name
	if w.sets[name] {
		added := fmt.Sprintf(`%s \cup {%s}`, name, tuple(mapped(u.Args, w.flat)))
		if condition, _ := addition(u); condition.Symbol != "true" {
			added = fmt.Sprintf("IF %s THEN %s ELSE %s", w.flat(condition), added, name)
		}
		return name + "' = " + added
	}
	// Build the new value from the last argument to the first.
	value := w.flat(u.Term)
	for i := len(u.Args); i > 0; {
		if isVariable(u.Args[i-1]) {
			i--
			value = fmt.Sprintf(`[%s \in %s |-> %s]`, w.flat(u.Args[i]), tlaSort(u.State.Args[i]), value)
			continue
		}
		end := i
		for i > 0 && !isVariable(u.Args[i-1]) {
			i--
		}
		space := " "
		if len(value) > 45 {
			space = "\n    "
		}
		value = fmt.Sprintf("[%s%s EXCEPT !%s =%s%s]", name, w.indexes(u.Args[:i]), w.indexes(u.Args[i:end]), space, value)
	}
	return name + "' = " + value
}

func (w *tlaWriter) indexes(args []Term) string {
	return strings.Join(mapped(args, func(t Term) string { return "[" + w.flat(t) + "]" }), "")
}

var tlaOperators = map[string]string{"and": `/\`, "or": `\/`, "=>": "=>", "=": "=", "distinct": "#",
	"forall": `\A`, "exists": `\E`}

func binder(head string, variables Term) string {
	return tlaOperators[head] + " " + strings.Join(mapped(variables.List, func(v Term) string {
		return v.List[0].Symbol + ` \in ` + tlaSort(v.List[1].Symbol)
	}), ", ") + " :"
}

// block writes a term, on several lines if it is wider than width.
func (w *tlaWriter) block(t Term, width int) string {
	head, args := t.split()
	switch flat := w.flat(t); {
	case len(flat) <= width:
		return flat
	case head == "and" || head == "or":
		return bullets(tlaOperators[head], mapped(args, func(t Term) string { return w.block(t, width-3) }))
	case head == "forall" || head == "exists":
		return binder(head, args[0]) + "\n" + hang("    ", w.block(args[1], width-4))
	case head == "=>" && len(args) == 2:
		return w.operand(args[0], 1) + " =>\n" + hang("    ", w.block(args[1], width-4))
	default:
		return flat
	}
}

// precedence is 0 for terms that extend as far to the right as possible, and 4 for atoms.
func (w *tlaWriter) precedence(t Term) int {
	switch head, args := t.split(); {
	case head == "forall" || head == "exists" || head == "ite":
		return 0
	case head == "=>":
		return 1
	case head == "and" || head == "or":
		return 2
	case head == "=" || head == "distinct" || w.sets[head] || head == "not" && len(args) > 0:
		return 3
	}
	return 4
}

// operand writes a term, in parentheses unless it binds more tightly than the given precedence.
func (w *tlaWriter) operand(t Term, outer int) string {
	if w.precedence(t) > outer {
		return w.flat(t)
	}
	return "(" + w.flat(t) + ")"
}

func (w *tlaWriter) flat(t Term) string {
	head, args := t.split()
	switch head {
	case "true", "false":
		return strings.ToUpper(head)
	case "forall", "exists":
		return binder(head, args[0]) + " " + w.flat(args[1])
	case "ite":
		return fmt.Sprintf("IF %s THEN %s ELSE %s", w.flat(args[0]), w.flat(args[1]), w.flat(args[2]))
	case "not":
		if set, elements := args[0].split(); w.sets[set] {
			return tuple(mapped(elements, w.flat)) + ` \notin ` + set
		}
		return "~" + w.operand(args[0], 3)
	case "=>":
		if len(args) > 2 { // Implication associates to the right.
			args = []Term{args[0], {List: append([]Term{{Symbol: head}}, args[1:]...)}}
		}
		fallthrough
	case "and", "or", "=", "distinct":
		operands := mapped(args, func(arg Term) string { return w.operand(arg, w.precedence(t)) })
		return strings.Join(operands, " "+tlaOperators[head]+" ")
	}
	named := func(f Symbol) bool { return f.Name == head }
	switch {
	case w.sets[head]:
		return tuple(mapped(args, w.flat)) + ` \in ` + head
	case slices.ContainsFunc(w.source.Constants, named),
		slices.ContainsFunc(w.source.Defines, func(d Define) bool { return named(d.Symbol) }):
		return operator(head, mapped(args, w.flat))
	}
	return strings.TrimPrefix(head, "?") + w.indexes(args)
}
