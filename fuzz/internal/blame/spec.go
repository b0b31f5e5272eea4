package blame

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/checker/tracepage/suspect"
)

// This file reads the operators of the TLA+ specification, and links them to the Go functions of
// the protocol. A function claims an operator by a line "Spec: Name" in its comment.
//
// A bug may have deleted a call, which the Go code then no longer shows. But the function's
// operator still uses the operator of the callee, so the search for the code at fault follows those
// uses too.

// An operator is a definition of the specification.
type operator struct {
	suspect.Excerpt
	implementations []*function // the functions that claim it
}

var identifier = regexp.MustCompile(`\w+`)

// readOperators reads a TLA+ module and the modules that it extends, and returns the operators that
// have parameters.
func readOperators(file string) (map[string]*operator, error) {
	modules, err := tlamodule.Read(file)
	operators := map[string]*operator{}
	for name, o := range tlamodule.Operators(modules) {
		operators[name] = &operator{Excerpt: suspect.Excerpt{
			Name: name, File: path.Join(path.Dir(specFile), o.File), Line: o.Line,
			Lines: numbered(o.Lines, o.First, o.Last),
		}}
	}
	return operators, err
}

// withoutComment returns the part of a line of TLA+ before its comment.
func withoutComment(l suspect.Line) string {
	code, _, _ := strings.Cut(l.Text, `\*`)
	return code
}

// uses returns the operators that o refers to.
func (s *Source) uses(o *operator) (list []*operator) {
	for _, l := range o.Lines {
		for _, name := range identifier.FindAllString(withoutComment(l), -1) {
			if used := s.operators[name]; used != nil {
				list = append(list, used)
			}
		}
	}
	return list
}

// operatorsOf returns the operator of f, and then those that it uses and that no function claims.
func (s *Source) operatorsOf(f *function) []*operator {
	if f.operator == "" {
		return nil
	}
	return reachable(s.operators[f.operator], func(o *operator) []*operator {
		return slices.DeleteFunc(s.uses(o), func(used *operator) bool { return used.implementations != nil })
	})
}

// calleesInSpec returns the functions that f calls according to the specification.
func (s *Source) calleesInSpec(f *function) (list []*function) {
	for _, o := range s.operatorsOf(f) {
		for _, used := range s.uses(o) {
			list = append(list, used.implementations...)
		}
	}
	return list
}

// linesThatCall returns the lines of o that use the operator of one of the functions.
func (o *operator) linesThatCall(functions []*function) (lines []int) {
	for _, l := range o.Lines {
		names := identifier.FindAllString(withoutComment(l), -1)
		isUsed := func(f *function) bool { return f.operator != o.Name && slices.Contains(names, f.operator) }
		if slices.ContainsFunc(functions, isUsed) {
			lines = append(lines, l.Number)
		}
	}
	return lines
}
