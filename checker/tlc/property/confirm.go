package property

// This package finds a user's TLA+ properties by reading tokens, without a real parser, so it might
// overlook one. That property would then seem to pass. This file guards against the mistake: it
// compares what the package has found with the list of definitions from TLC's own parser.

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A Definition is a definition without parameters, as TLC's parser lists it.
type Definition struct {
	Module, Name string
	Line         int
	Level        int // 0 for a constant, 1 if it reads a state, 2 for a step, and 3 if it is temporal
}

// These are values of Definition.Level.
const (
	stepLevel     = 2
	temporalLevel = 3
)

// A file is a module that the package has read.
type file struct {
	path      string
	names     map[string]bool // the definitions that the package has found in it
	instances []int           // the lines that have an INSTANCE
}

// Confirm returns an error if TLC has a definition that [Find] has missed. It also corrects the
// kinds of the properties (about states, about steps, or temporal), which tokens do not always
// show: a prime inside ENABLED does not make a formula one of steps, and the operators of an
// instance are unknown.
func (s *Set) Confirm(list []Definition) error {
	levels := map[string]int{} // the Level of each definition in the user's modules and the specification
	for _, d := range list {
		f, known := s.files[d.Module]
		// A module that Find has missed counts too, if its file lies beside the root module.
		if !known && d.Level > 0 {
			f.path = filepath.Join(filepath.Dir(s.Root), d.Module+".tla")
			_, err := os.Stat(f.path)
			known = err == nil
		}
		// TLC also lists the standard modules, and what each INSTANCE imports, under its own name
		// or as Instance!Name.
		isImported := !f.names[d.Name] && slices.Contains(f.instances, d.Line)
		if !known || strings.Contains(d.Name, "!") || isImported {
			continue
		}
		if !f.names[d.Name] {
			return fmt.Errorf("%s:%d: TLC reads a definition of %s here, but check has overlooked it; "+
				"move the definition to the top of the module", f.path, d.Line, d.Name)
		}
		levels[d.Name] = d.Level
	}
	var kept []Property
	for _, p := range s.Properties {
		// Of the temporal formulas, only []F can be checked. Its Formula selects F with "!1".
		if levels[p.Name] == temporalLevel && !strings.HasSuffix(p.Formula, "!1") {
			s.Skipped = append(s.Skipped, Skipped{Name: p.Name, Reason: unsupportedForm, Unsupported: true})
			continue
		}
		p.Step = p.Step || levels[p.Name] == stepLevel
		kept = append(kept, p)
	}
	s.Properties = kept
	return nil
}
