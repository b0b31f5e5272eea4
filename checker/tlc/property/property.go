package property

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/text/textfile"
)

// This file finds the definitions that a user has added to the TLA+ specification, and sorts them.
// A property is a formula that TLC must check on each state or step. A helper is a definition that
// only serves other definitions. A definition that is neither checked nor an evident helper is
// reported as skipped, so that nothing passes silently. Start reading at Find. A definition is
// shipped, or built in, if it comes with the specification.

// A Property is an added definition that TLC can evaluate in a state or a step.
type Property struct {
	Name    string
	Text    string // the definition, as the user wrote it
	Place   string // the file and the line of the definition
	Step    bool   // the property is about steps, and not about states
	Formula string // what must hold in each state or step, in a module that has [Set.Import]

	// Witness is a TLA+ record with values of each leading \A for which Formula is false. It is
	// "" if the property does not begin with \A.
	Witness string

	mentions map[string]bool // the tokens of its definition, and of all definitions that it uses
}

// Mentions returns those of the names that p uses, directly or through other definitions. The name
// of a field begins with a dot.
func (p Property) Mentions(names ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !p.mentions[name] })
}

// Fields returns the names of the fields that p uses, in order.
func (p Property) Fields() (fields []string) {
	for name := range p.mentions {
		if field, ok := strings.CutPrefix(name, "."); ok && isName(field) {
			fields = append(fields, field)
		}
	}
	slices.Sort(fields)
	return fields
}

// Skipped is an added definition without parameters that no checker evaluates by itself.
type Skipped struct {
	Name, Reason string
	Unsupported  bool // the definition is a property, and not a helper
	Unreliable   bool // the property has a mistake, or a form that TLC evaluates wrongly
}

// A Set holds the added definitions.
type Set struct {
	Module     string // the absolute path of the user's module, or ""
	Properties []Property
	Skipped    []Skipped
	Names      []string // all definitions that were added to Invariants.tla, including helpers
	Rejected   bool     // TLC's parser has found a mistake in a module, which TLC will report
	TraceError error    // why Trace.tla would misread a built-in property, or nil

	// Warnings holds lines for the standard error: likely typos, and the formulas that are no
	// properties although Notes does not name them.
	Warnings string

	// Root is the absolute path of the module whose definitions [Set.Confirm] needs, or "" if the
	// user has added none. Dir is the absolute path of the specification.
	Root, Dir string

	files map[string]file // by the name of the module
}

// Prefix begins each name that a generated module defines for the properties.
const Prefix = "Added_"

// Import returns the line by which a module that extends MultiPaxos reads the user's module. An
// instance keeps the user's names apart from those of Trace.tla and MC.tla, such as Sent and Votes.
func (s Set) Import() string {
	if s.Module == "" {
		return ""
	}
	return Prefix + " == INSTANCE " + strings.TrimSuffix(filepath.Base(s.Module), ".tla") + "\n"
}

// Library appends the directory of the user's module to a search path of TLC.
func (s Set) Library(path string) string {
	if s.Module == "" {
		return path
	}
	return path + string(os.PathListSeparator) + filepath.Dir(s.Module)
}

// Notes returns a line for each skipped definition.
func (s Set) Notes() (text string) {
	for _, d := range s.Skipped {
		text += fmt.Sprintf("not evaluated: %s, because %s\n", d.Name, d.Reason)
	}
	return text
}

// HasUnsupported reports whether some property has a form that no checker evaluates.
func (s Set) HasUnsupported() bool {
	return slices.ContainsFunc(s.Skipped, func(d Skipped) bool { return d.Unsupported })
}

// HasUnreliable reports whether some property must be rewritten to get a verdict. Such a property
// is also unsupported, but unlike a temporal formula, it is of no use to any model.
func (s Set) HasUnreliable() bool {
	return slices.ContainsFunc(s.Skipped, func(d Skipped) bool { return d.Unreliable })
}

// Unevaluated returns the lines by which a checker in Go names the properties that were added to
// Invariants.tla in dir, or "" if there are none. inGo names the predicates that it does evaluate.
func Unevaluated(dir string, inGo ...string) (text string) {
	s, err := Find(dir, "")
	if err != nil {
		return fmt.Sprintf("not evaluated: any property added to Invariants.tla: %v\n", err)
	}
	for _, p := range s.Properties {
		if !slices.Contains(inGo, p.Name) {
			text += fmt.Sprintf(
				"not evaluated: %s, because only TLC evaluates Invariants.tla; run 'check properties'\n", p.Name)
		}
	}
	s.Skipped = slices.DeleteFunc(s.Skipped, func(d Skipped) bool { return !d.Unsupported })
	return text + s.Notes()
}

// negated lists the definitions of Invariants.tla that correct runs violate on purpose.
var negated = strings.Fields(`NothingDecided NobodyPreempted NothingAdoptedAgain NoGapFilled NothingAnswered
	NothingRead NothingDecidedTwice NothingForgotten NobodyWelcomed NothingFounded NobodyAdmitted NoChangeCounts
	NobodyLearns NothingOvertaken`)

var definitionSign = regexp.MustCompile(`[^=]==[^=]|≜`)

// Find reads Invariants.tla in dir, and the module at path unless path is "". A directory with
// another specification, or none, has no added properties.
func Find(dir, path string) (s Set, err error) {
	modules, err := tlamodule.Read(filepath.Join(dir, "Trace.tla"))
	if path == "" && errors.Is(err, fs.ErrNotExist) {
		return s, nil
	} else if err != nil {
		return s, err
	}
	if s.Dir, err = filepath.Abs(dir); err != nil {
		return s, err
	}
	all, shippedTokens := scope{}, map[string]bool{} // all definitions, by name
	addedSigns := 0                                  // counts each == of an added definition
	s.files = map[string]file{}
	var added, shipped []*definition
	for _, m := range modules {
		list := all.read(dir, m, s.files)
		if m.File == "Invariants.tla" {
			added, addedSigns = list, len(definitionSign.FindAllString(m.Text, -1))
		} else if m.File != "Trace.tla" {
			shipped = append(shipped, list...)
		}
	}
	// Broken and BrokenStep, in Trace.tla, evaluate the built-in properties of states and of steps.
	// So a definition is built in if they, Next or a negated one use it.
	builtIn := all.mentions(append([]string{"Broken", "BrokenStep", "Next"}, negated...)...)
	// An old Trace.tla has Agreement only as the name of a field.
	if all.mentions("Broken")[".Agreement"] && !builtIn["Agreement"] {
		return s, fmt.Errorf("%s evaluates its own copies of the invariants, and not those of Invariants.tla: "+
			"copy the directory spec again, and repeat your edits there", filepath.Join(dir, "Trace.tla"))
	}
	added = slices.DeleteFunc(added, func(d *definition) bool {
		if builtIn[d.name] {
			shipped = append(shipped, d)
			addedSigns -= 1 + strings.Count(joined(d.body), " == ")
		}
		return builtIn[d.name]
	})
	if addedSigns != 0 { // The count also notices an added definition that is missing from added.
		s.Root = filepath.Join(s.Dir, "Invariants.tla")
	}
	for _, d := range shipped {
		for _, t := range d.body {
			shippedTokens[t] = true
		}
	}
	for _, d := range added {
		s.Names = append(s.Names, d.name)
	}
	if name := all.misreadStep(); name != "" {
		s.TraceError = fmt.Errorf("%s: %s must have the form [][A]_vars to be checked on traces; "+
			"move the other conditions inside the brackets", filepath.Join(dir, "Invariants.tla"), name)
	}
	if path != "" {
		own, err := readOwn(dir, path)
		if err != nil {
			return s, err
		}
		for _, m := range own {
			if slices.Contains(modules, m) { // the user's module is in dir
				continue
			}
			for _, d := range all.read(filepath.Dir(path), m, s.files) {
				d.instance, added = Prefix+"!", append(added, d)
			}
		}
		if s.Module, err = filepath.Abs(path); err != nil {
			return s, err
		}
		s.Root = s.Module
	}
	s.Warnings = typos(added, shippedTokens)
	s.classify(all, added, usesInModels(dir), messageTypes(shipped))
	if path != "" && s.Properties == nil && s.Skipped == nil {
		return s, fmt.Errorf("%s defines no property: write a formula without parameters, as in Name == TRUE", path)
	}
	return s, nil
}

// readOwn reads the user's module, and the modules beside it that it extends.
func readOwn(dir, path string) ([]tlamodule.Module, error) {
	name, ok := strings.CutSuffix(filepath.Base(path), ".tla")
	if !ok || !isName(name) {
		return nil, fmt.Errorf("%s: the file of a module NAME must be called NAME.tla", path)
	}
	modules, err := tlamodule.Read(path)
	if err != nil {
		return nil, err
	}
	if m := tlamodule.Header.FindStringSubmatch(modules[len(modules)-1].Text); m == nil || m[1] != name {
		return nil, fmt.Errorf("%s:1: the module must begin with ---- MODULE %s ----", path, name)
	}
	for _, m := range modules {
		// TLC would read the module in dir instead.
		if text, err := textfile.Read(filepath.Join(dir, m.File)); err == nil && text != m.Text {
			return nil, fmt.Errorf("%s: the specification also has a module %s; rename yours", path, m.File)
		}
	}
	return modules, nil
}

const unsupportedForm = "a temporal formula must have the form []P or [][A]_vars"

// dependents maps each name to an added definition that uses the name. A mere conjunction such as
// "Safety == A /\ B" does not count, so that A and B each get a verdict. parts has the definitions
// that such a conjunction may join.
func dependents(all scope, added []*definition, parts map[string]bool) map[string]string {
	usedBy := map[string]string{}
	for _, d := range added {
		if d.onlyJoins(parts) {
			continue
		}
		for name := range all.mentions(d.name) {
			if name != d.name {
				usedBy[name] = d.name
			}
		}
	}
	// Only a conjunction of invariants can be evaluated as one formula. The parts of another
	// conjunction need their own verdicts, even if they are also helpers.
	for _, d := range slices.Backward(added) {
		if !d.onlyJoins(parts) || usedBy[d.name] != "" {
			continue
		}
		if p, ok := all.property(d); !ok || p.Step || p.mentions["ENABLED"] {
			for _, part := range d.body {
				delete(usedBy, part)
			}
		}
	}
	return usedBy
}

// classify sorts the added definitions into properties and skipped ones. inModels says for a name
// how a model of TLC uses it, and types has the valid types of messages.
func (s *Set) classify(all scope, added []*definition, inModels map[string]string, types map[string]bool) {
	parts := map[string]bool{}
	for _, d := range added {
		parts[d.name] = !d.helper
	}
	usedBy := dependents(all, added, parts)
	hasVerdict := map[string]bool{} // A conjunction has one if all its parts do.
	for _, d := range added {
		skipped := Skipped{Name: d.name}
		lacksVerdict := func(part string) bool { return isName(part) && !hasVerdict[part] }
		switch {
		case d.hidden != "" && all.isFormula(d.body): // it is LOCAL, or in a nested module
			s.Warnings += fmt.Sprintf("note: %s is no property, because %s\n", d.name, d.hidden)
			continue
		case d.helper, usedBy[d.name] != "" && !all.isFormula(d.body):
			continue
		case d.onlyJoins(parts) && usedBy[d.name] == "" && !slices.ContainsFunc(d.body, lacksVerdict):
			s.Warnings += fmt.Sprintf("note: %s is checked through its parts\n", d.name)
			hasVerdict[d.name] = true
			continue
		case usedBy[d.name] != "":
			skipped.Reason = "it is a helper of " + usedBy[d.name]
		case !all.isFormula(d.body):
			skipped.Reason = "it is a value, and not a formula"
		case inModels[d.name] != "" && d.instance == "":
			skipped.Reason = inModels[d.name]
		default:
			hasVerdict[d.name] = true // Even an unsupported form counts: it is reported, and prevents a pass.
			p, ok := all.property(d)
			if !ok {
				skipped.Reason = unsupportedForm
			} else if skipped.Reason = p.unreliable(added, types); skipped.Reason == "" {
				s.Properties = append(s.Properties, p)
				continue
			}
			skipped.Unsupported, skipped.Unreliable = true, ok
		}
		s.Skipped = append(s.Skipped, skipped)
	}
}
