package tlc

// This file adds a user's properties to the models. TLC runs a generated module and a longer
// configuration, so the files of a model, its digest and its counts do not change.
//
// The generated module lies in a temporary directory, so TLC needs a search path to find the
// modules that it extends: the model's directory, its Entry.Library, and the user's directory.

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/internal/sany"
	"multipaxos/checker/tlc/property"
)

// An addition holds the added properties, and a directory for the generated modules.
type addition struct {
	property.Set
	temporary string
}

// findAdded returns the properties that were added to the specification of the selected models.
// A model with a Library has its specification there.
func findAdded(ctx context.Context, o Options, selected []Entry) (property.Set, error) {
	dir := o.Dir
	hasLibrary := func(e Entry) bool { return e.Library != "" && e.checksProtocol(o.Dir) }
	if i := slices.IndexFunc(selected, hasLibrary); i >= 0 {
		dir = filepath.Join(o.Dir, selected[i].Library)
	}
	return sany.Find(ctx, dir, o.Properties, func() (java, jar string, err error) {
		t, err := Find(ctx, os.Stderr)
		return t.Java, t.Jar, err
	})
}

// checksProtocol reports whether a model checks the invariants of the correct protocol. The other
// models have a flaw, belong to another module, or start in a state that no run reaches.
func (e Entry) checksProtocol(dir string) bool {
	listed := configWords(filepath.Join(dir, e.Cfg), "INVARIANT", "INVARIANTS")
	return e.Expect == ExpectPass && e.Tier != Flaws &&
		slices.Contains(listed, "Agreement") && slices.Contains(listed, "DecidedChosen")
}

// obstacle says why the model cannot evaluate p, or returns "". The text ends the sentence "not
// evaluated: P in the models A, B, because ...".
func (e Entry) obstacle(dir string, p property.Property) string {
	switch {
	case !e.checksProtocol(dir):
		return "these models do not check the invariants of the correct protocol"
	case e.reduction(dir) != "" && len(p.Mentions("msgs")) > 0:
		return "the property reads msgs, from which these models drop messages"
	}
	return ""
}

// extend makes m, the run of e, check the properties that e can evaluate. a may be nil.
func (a *addition) extend(m *Model, e Entry, dir string) error {
	if a == nil {
		return nil
	}
	var definitions, settings string
	for _, p := range a.Properties {
		if e.obstacle(dir, p) == "" {
			definition, setting := declareAdded(p)
			definitions += definition + "\n"
			settings += "\n" + setting
		}
	}
	if settings == "" {
		return nil
	}
	config, err := readInput(m.Config)
	if err != nil {
		return err
	}
	searchPath, err := m.searchPath()
	if err != nil {
		return err
	}
	moduleDir, err := os.MkdirTemp(a.temporary, "")
	if err != nil {
		return err
	}
	text := fmt.Sprintf("---- MODULE AddedProperties ----\nEXTENDS %s\n%s%s====\n",
		strings.TrimSuffix(filepath.Base(m.Module), ".tla"), a.Import(), definitions)
	m.Module = filepath.Join(moduleDir, "AddedProperties.tla")
	m.Defines = []string{searchPathDefine + a.Library(searchPath)} // Library adds the user's directory.
	m.configText = cmp.Or(m.configText, string(config)) + settings + "\n"
	return os.WriteFile(m.Module, []byte(text), 0o644)
}

// declareAdded returns the lines for p in the generated module and in the configuration.
func declareAdded(p property.Property) (definition, setting string) {
	name := property.Prefix + p.Name
	if p.Step {
		return fmt.Sprintf("%s == [][%s]_vars", name, p.Formula), "PROPERTY " + name
	}
	// TLC refuses an invariant that mentions no variable, and the user's formula may be constant.
	// The variable crashes is a count, so this disjunct changes no verdict.
	const neverTrue = "crashes < 0"
	return fmt.Sprintf(`%s == %s \/ %s`, name, neverTrue, p.Formula), "INVARIANT " + name
}

// searchPathDefine begins the element of Model.Defines that lists the directories in which TLC
// looks for modules.
const searchPathDefine = "TLA-Library="

// searchPath returns the directories in which a generated module finds the modules of m.
func (m Model) searchPath() (string, error) {
	path, err := filepath.Abs(filepath.Dir(m.Module))
	for _, define := range m.Defines {
		if more, ok := strings.CutPrefix(define, searchPathDefine); ok {
			path += string(os.PathListSeparator) + more
		}
	}
	return path, err
}

// reportAdded says which models have evaluated each property. It returns false if some property
// has no verdict from any model, or if there is no property.
func (t *table) reportAdded(added property.Set, checks []Check) (complete bool) {
	complete = added.Properties != nil && !added.HasUnsupported()
	for _, p := range added.Properties {
		var holds, violates, obstacles []string
		models := map[string][]string{} // by obstacle
		for _, c := range checks {
			switch obstacle := c.Entry.obstacle(t.o.Dir, p); {
			case obstacle == "" && c.Result.Verdict == Passed:
				holds = append(holds, c.Entry.Name)
			case obstacle == "" && c.Result.Property == p.Name:
				violates = append(violates, c.Entry.Name)
			default:
				obstacle = cmp.Or(obstacle, "TLC stopped at another violation")
				if models[obstacle] == nil {
					obstacles = append(obstacles, obstacle)
				}
				models[obstacle] = append(models[obstacle], c.Entry.Name)
			}
		}
		if violates != nil {
			t.printf("%s is VIOLATED in the models %s\n", p.Name, strings.Join(violates, ", "))
		}
		if holds != nil {
			t.printf("%s holds in the models %s\n", p.Name, strings.Join(holds, ", "))
		}
		for _, obstacle := range obstacles {
			t.printf("not evaluated: %s in the models %s, because %s\n", p.Name, strings.Join(models[obstacle], ", "),
				obstacle)
		}
		complete = complete && len(holds)+len(violates) > 0
	}
	t.printf("%s", added.Notes())
	return complete
}
