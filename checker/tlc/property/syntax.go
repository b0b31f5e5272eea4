package property

// A user adds a property by writing a definition in TLA+. To check it, this package generates a
// module that evaluates the definition on each state or step of a run, and so must know its form.
//
// This file reads the definitions, and recognizes their forms: whether a definition is a formula or
// a value, whether it is about a state or a step, and what it mentions. There is no syntax tree. An
// expression is a list of tokens, which is called e, and the functions at, skip and index move
// through that list. Any text is accepted, because TLC reports syntax errors with their places.
//
// Two notations of TLA+ recur. [][A]_v says that each step satisfies A or leaves v unchanged. F!1
// selects the first operand of the definition F.

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
)

// A definition is an operator at the top level of a module.
type definition struct {
	name     string
	text     string
	place    string   // the file and the line
	tokens   []string // all tokens, from the name on
	body     []string // the tokens after ==
	helper   bool     // the definition has parameters, or is hidden
	hidden   string   // why other modules cannot name a definition without parameters, or ""
	instance string   // what precedes the name in a generated module
}

// A scope holds definitions by name.
type scope map[string]*definition

var (
	isName = regexp.MustCompile(`^\w+$`).MatchString

	// toASCII translates the symbols that decide the form of a definition. A newer TLC reads them.
	toASCII = strings.NewReplacer("∀", ` \A `, "∃", ` \E `, "∧", `/\`, "∨", `\/`, "¬", "~", "⇒", "=>", "⇔", "<=>",
		"≡", "<=>", "≠", "#", "≤", "<=", "≥", ">=", "∈", ` \in `, "∉", ` \notin `, "⊆", ` \subseteq `,
		"□", "[]", "◇", "<>", "↝", "~>", "⟨", "<<", "⟩", ">>", "↦", "|->", "→", "->", "≜", "==")

	logical = strings.Fields(`\A \E \forall \exists /\ \/ \land \lor ~ \lnot \neg => <=> \equiv = # /= < > <= >= \leq
		\geq \in \notin \subseteq TRUE FALSE UNCHANGED ENABLED IsFiniteSet []`)

	// temporal matches tokens that are joined by spaces. After an operand, [] belongs to a CASE.
	temporal = regexp.MustCompile(`(^|[(:~]|/\\|\\/|=>|\b(IN|THEN|ELSE)) \[\]| [<~] > | [WS]F_`)

	// restartTest matches the question whether a step is a restart, which needs no earlier events.
	restartTest = regexp.MustCompile(`(crashes ' (=|#|/=|>) crashes|crashes (=|#|/=|<) crashes '|UNCHANGED crashes) `)
)

// read adds the definitions of the module m in dir to s, and returns them in order.
func (s scope) read(dir string, m tlamodule.Module, files map[string]file) (list []*definition) {
	f := file{path: filepath.Join(dir, m.File), names: map[string]bool{}}
	// An INSTANCE of these modules hides nothing that a property could depend on. Any other is
	// noted in s; see the constant instance.
	harmless := strings.Fields("Naturals Integers Sequences FiniteSets Bags TLC")
	if m.File == "Trace.tla" { // no added property can use its instance
		harmless = append(harmless, "Argument")
	}
	text := toASCII.Replace(m.Text)
	for _, u := range tlamodule.Units(text) {
		var tokens []string
		for _, t := range u.Tokens {
			if at(tokens, len(tokens)-1) == instance && !slices.Contains(harmless, t.Text) {
				s[instance] = &definition{}
			}
			if tokens = append(tokens, t.Text); t.Text == instance {
				f.instances = append(f.instances, u.Tokens[0].Line, t.Line)
			}
		}
		if u.Name == "" {
			continue
		}
		d := &definition{name: u.Name, tokens: tokens, body: tokens[len(tokens)-len(u.Body):]}
		d.helper = u.Parameters || u.Local || u.Nested
		d.place = fmt.Sprintf("%s:%d", f.path, u.Tokens[0].Line)
		d.text = text[u.Tokens[0].Offset:u.Tokens[len(tokens)-1].End()]
		switch {
		case at(d.body, 0) == instance:
			d.body = nil
		case u.Nested && !u.Parameters:
			d.hidden = "it is in a nested module"
		case u.Local && !u.Parameters:
			d.hidden = "it is LOCAL"
		}
		if s[d.name], list = d, append(list, d); !u.Nested {
			f.names[d.name] = true
		}
	}
	files[strings.TrimSuffix(m.File, ".tla")] = f
	return list
}

// instance is the TLA+ keyword. It is also a key of a scope, if the scope's modules instantiate a
// module that is not a standard one. The scope then lacks that module's definitions.
const instance = "INSTANCE"

// at returns token i, or "" if there is none.
func at(tokens []string, i int) string {
	if i < 0 || i >= len(tokens) {
		return ""
	}
	return tokens[i]
}

// skip returns the index after token i, or after the brackets or the LET … IN that token i opens.
func skip(tokens []string, i int) int {
	for depth := 0; i < len(tokens); i++ {
		if depth += tlamodule.Nesting[tokens[i]]; depth <= 0 {
			return i + 1
		}
	}
	return i
}

// index returns the index of the first wanted token outside all brackets, or -1.
func index(tokens []string, wanted ...string) int {
	for i := 0; i < len(tokens); i = skip(tokens, i) {
		if slices.Contains(wanted, tokens[i]) {
			return i
		}
	}
	return -1
}

func joined(tokens []string) string { return " " + strings.Join(tokens, " ") + " " }

// mentions returns the names, and the tokens of all definitions that they use, directly or
// indirectly. A field gets a leading dot, so that it is not taken for a variable.
func (s scope) mentions(names ...string) map[string]bool {
	seen := map[string]bool{}
	for i := 0; i < len(names); i++ {
		d, known := s[names[i]], seen[names[i]]
		if seen[names[i]] = true; known || d == nil {
			continue
		}
		body := strings.Fields(restartTest.ReplaceAllString(joined(d.body), "' ")) // keeps only the prime
		for j, t := range body {
			if at(body, j-1) == "." || at(body, j+1) == "|->" || t[0] == '"' {
				t = "." + strings.Trim(t, `"`)
			} else if t != "_vars" {
				t = strings.TrimPrefix(t, "_") // the subscript of [A]_v
			}
			names = append(names, t)
		}
	}
	return seen
}

// onlyJoins reports whether d is a conjunction of the names of other definitions among the parts.
func (d *definition) onlyJoins(parts map[string]bool) bool {
	return !d.helper && slices.Contains(d.body, `/\`) &&
		!slices.ContainsFunc(d.body, func(t string) bool { return t != `/\` && !parts[t] })
}

// isFormula reports whether an expression may be TRUE or FALSE. In doubt it may, so that TLC
// reports a mistake.
func (s scope) isFormula(e []string) bool {
	for range 100 { // a recursive operator would never end
		switch first := at(e, 0); {
		case first == "" || first == "CHOOSE":
			return false
		case first == "LET":
			e = e[skip(e, 0):]
		case first == "IF" && index(e, "THEN") < index(e, "ELSE"):
			e = e[index(e, "THEN")+1 : index(e, "ELSE")]
		case first == "CASE" && index(e, "->") < index(e, "[]"):
			e = e[index(e, "->")+1 : index(e, "[]")]
		case index(e, logical...) >= 0, beginsWithAction(e):
			return true
		case first == "(" && len(e) > 1 && skip(e, 0) == len(e):
			e = e[1 : len(e)-1]
		case s[first] != nil && isNameOrCall(e):
			e = s[first].body
		default:
			return !value.MatchString(first) && index(e, `\cup`, `\union`, `\cap`, `\`, `\X`, "..", "+", "-", "*") < 0
		}
	}
	return true
}

// isNameOrCall reports whether e is one token, or one token with its arguments in parentheses.
func isNameOrCall(e []string) bool {
	isCall := at(e, 1) == "(" && skip(e, 1) == len(e)
	return len(e) == 1 || isCall
}

// value matches the first token of a set, tuple, record, function, string or number.
var value = regexp.MustCompile(`^([{\["\d]|(<<|UNION|SUBSET|DOMAIN|Cardinality|Len|Nodes)$)`)

// beginsWithAction reports whether e begins with [A]_v.
func beginsWithAction(e []string) bool {
	return at(e, 0) == "[" && strings.HasPrefix(at(e, skip(e, 0)), "_")
}

// isCompound reports whether the outermost operator of e is a connective between two formulas.
func isCompound(e []string) bool {
	connective := index(e, `/\`, `\/`, `\land`, `\lor`, "=>", "<=>", `\equiv`)
	return connective > 0 && index(e[:connective], ":", "IF", "CASE", "LET") < 0
}

// isAlways reports whether e is []F. In []F /\ G, the [] applies only to F.
func isAlways(e []string) bool { return at(e, 0) == "[]" && !isCompound(e[1:]) }

// misreadStep returns a property F that is evaluated as F!1 although F is not [][A]_v, or "".
// BrokenStep is the definition in Trace.tla that evaluates the properties of steps in that way. If
// F is a conjunction, then F!1 silently leaves out all conjuncts but the first.
func (s scope) misreadStep() string {
	body := cmp.Or(s["BrokenStep"], &definition{}).body
	for i, name := range body {
		if d := s[name]; d != nil && at(body, i+1) == "!" && at(body, i+2) == "1" &&
			(!isAlways(d.body) || !beginsWithAction(d.body[1:])) {
			return name
		}
	}
	return ""
}

// property returns d as a property, unless d has temporal operators other than one leading [].
func (s scope) property(d *definition) (p Property, ok bool) {
	p = Property{Name: d.name, Text: d.text, Place: d.place, Formula: d.instance + d.name, mentions: s.mentions(d.name)}
	// ENABLED A is about a state. If there are further primes, Set.Confirm corrects Step.
	p.Step = (p.mentions["'"] || p.mentions["UNCHANGED"]) && !p.mentions["ENABLED"]
	if s[instance] != nil { // The scope lacks the definitions of an instance, which may read msgs.
		p.mentions["msgs"] = true
	}
	body := d.body
	if isAlways(body) {
		p.Formula, body = p.Formula+"!1", body[1:]
	}
	for name := range p.mentions {
		if used := s[name]; used != nil && used != d && temporal.MatchString(joined(used.body)) {
			return p, false
		}
	}
	p.Witness = witness(p.Formula, body)
	if beginsWithAction(body) {
		if p.Step = true; !isCompound(body) {
			p.Witness = witness(p.Formula+"!1", body[1:])
		}
	}
	return p, !temporal.MatchString(joined(body))
}

// witness returns a TLA+ record with values of each leading \A for which a formula is false, or "".
// The formula has the tokens e. If F is \A x \in S : P, then F!1 is S, and F!(v) is P with v in
// place of x.
func witness(formula string, e []string) string {
	colon := index(e, ":")
	if at(e, 0) != `\A` || colon < 0 {
		return ""
	}
	var fields, arguments []string
	set, chosen := 1, fmt.Sprint("addedWitness", len(e)) // each nested \A needs another name
	for bounds := append(slices.Clone(e[1:colon]), ","); len(bounds) > 0; {
		comma := index(bounds, ",")
		if !isName(bounds[0]) || comma < 0 {
			return ""
		}
		fields = append(fields, fmt.Sprintf("%s : %s!%d", bounds[0], formula, set))
		arguments = append(arguments, chosen+"."+bounds[0])
		if bounds[1] == `\in` {
			set++
		}
		bounds = bounds[comma+1:]
	}
	body := fmt.Sprintf("%s!(%s)", formula, strings.Join(arguments, ", "))
	record := fmt.Sprintf(`CHOOSE %s \in [%s] : ~%s`, chosen, strings.Join(fields, ", "), body)
	if nested := witness(body, e[colon+1:]); nested != "" {
		return fmt.Sprintf(`CHOOSE %[1]sAll \in {%[1]s @@ (%[2]s) : %[1]s \in {%[3]s}} : TRUE`, chosen, nested, record)
	}
	return record
}
