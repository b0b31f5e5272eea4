// Package property finds the properties that a user has added to the TLA+ specification, in
// Invariants.tla or in a module that extends MultiPaxos.
//
// An added definition is a property if it is a formula without parameters, is not LOCAL, and is
// not used by another definition or to define a model. The package only reads tokens, and leaves
// evaluation to TLC. If it misjudges a definition, then either TLC reports an error or [Set.Notes]
// names the definition.
package property

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/internal/verify/tlamodule"
)

// A Property is an added definition that TLC can evaluate in a state or a step.
type Property struct {
	Name    string
	Step    bool   // the property is about steps, and not about states
	Formula string // what must hold in each state or step, in a module that has [Set.Import]

	// Witness is a TLA+ record with values of each leading \A for which Formula is false. It is
	// "" if the property does not begin with \A.
	Witness string

	Before uint64 // if not 0, only the events of a trace before this one need evaluation

	mentions map[string]bool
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
}

// A Set holds the added definitions.
type Set struct {
	Module     string // the absolute path of the user's module, or ""
	Properties []Property
	Skipped    []Skipped
	Names      []string // all definitions that were added to Invariants.tla, including helpers
	TraceError error    // why Trace.tla would misread a built-in property, or nil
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

// Unevaluated returns the lines by which a checker in Go names the properties that were added to
// Invariants.tla in dir, or "" if there are none. inGo names the predicates that it does evaluate.
func Unevaluated(dir string, inGo ...string) (text string) {
	s, err := Find(dir, "")
	if err != nil {
		return fmt.Sprintf("not evaluated: any property added to Invariants.tla: %v\n", err)
	}
	for _, p := range s.Properties {
		if !slices.Contains(inGo, p.Name) {
			text += fmt.Sprintf("not evaluated: %s, because only TLC evaluates Invariants.tla; run 'check properties'\n",
				p.Name)
		}
	}
	s.Skipped = slices.DeleteFunc(s.Skipped, func(d Skipped) bool { return !d.Unsupported })
	return text + s.Notes()
}

// negated lists the definitions of Invariants.tla that correct runs violate on purpose.
var negated = strings.Fields(`NothingDecided NobodyPreempted NothingAdoptedAgain NoGapFilled NothingAnswered
	NothingRead NothingDecidedTwice NothingForgotten NobodyWelcomed NothingFounded NobodyAdmitted NoChangeCounts
	NobodyLearns NothingOvertaken`)

// Find reads Invariants.tla in dir, and the module at path unless path is "". A directory with
// another specification, or none, has no added properties.
func Find(dir, path string) (s Set, err error) {
	modules, err := tlamodule.Read(filepath.Join(dir, "Trace.tla"))
	if path == "" && errors.Is(err, fs.ErrNotExist) {
		return s, nil
	} else if err != nil {
		return s, err
	}
	all := scope{}
	var added []*definition
	for _, m := range modules {
		if list := all.read(m.Text); m.File == "Invariants.tla" {
			added = list
		}
	}
	builtIn := all.mentions(append([]string{"Broken", "BrokenStep", "Next"}, negated...)...)
	quoted := all.mentions("Broken", "BrokenStep") // the Trace.tla of earlier releases only quotes some names
	added = slices.DeleteFunc(added, func(d *definition) bool {
		return builtIn[d.name] || quoted["."+d.name] && !builtIn["Agreement"]
	})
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
			for _, d := range all.read(m.Text) {
				d.instance, added = Prefix+"!", append(added, d)
			}
		}
		if s.Module, err = filepath.Abs(path); err != nil {
			return s, err
		}
	}
	s.classify(all, added, usesInModels(dir))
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
	if m := header.FindStringSubmatch(modules[len(modules)-1].Text); m == nil || m[1] != name {
		return nil, fmt.Errorf("%s:1: the module must begin with ---- MODULE %s ----", path, name)
	}
	for _, m := range modules {
		// TLC would read the module in dir instead.
		if text, err := os.ReadFile(filepath.Join(dir, m.File)); err == nil && string(text) != m.Text {
			return nil, fmt.Errorf("%s: the specification also has a module %s; rename yours", path, m.File)
		}
	}
	return modules, nil
}

// classify sorts the added definitions into properties and skipped ones.
func (s *Set) classify(all scope, added []*definition, inModels map[string]string) {
	// In "Safety == A /\ B", A and B each get a verdict.
	list := slices.DeleteFunc(slices.Clone(added), func(d *definition) bool { return d.onlyJoins(added) })
	user := map[string]string{}
	for _, d := range list {
		for name := range all.mentions(d.name) {
			if name != d.name {
				user[name] = d.name
			}
		}
	}
	for _, d := range added {
		skipped := Skipped{Name: d.name}
		switch {
		case d.helper, !slices.Contains(list, d), user[d.name] != "" && !all.isFormula(d.body):
			continue
		case user[d.name] != "":
			skipped.Reason = "it is a helper of " + user[d.name]
		case !all.isFormula(d.body):
			skipped.Reason = "it is a value, and not a formula"
		case inModels[d.name] != "" && d.instance == "":
			skipped.Reason = inModels[d.name]
		default:
			if p, ok := all.property(d); ok {
				s.Properties = append(s.Properties, p)
				continue
			}
			skipped.Reason, skipped.Unsupported = "a temporal formula must have the form []P or [][A]_vars", true
		}
		s.Skipped = append(s.Skipped, skipped)
	}
}
