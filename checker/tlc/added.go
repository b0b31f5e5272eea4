package tlc

// This file adds a user's properties to the models. TLC runs a generated module and a longer
// configuration, so the files of a model, its digest and its counts do not change.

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

// obstacle says why the model cannot evaluate p, or returns "".
func (e Entry) obstacle(dir string, p property.Property) string {
	switch {
	case !e.checksProtocol(dir):
		return "they do not check the invariants of the correct protocol"
	case e.reduction(dir) != "" && len(p.Mentions("msgs")) > 0:
		return "it reads msgs, from which they drop messages"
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
		if e.obstacle(dir, p) != "" {
			continue
		}
		keyword, form := "INVARIANT", `crashes < 0 \/ %s` // TLC refuses an invariant without variables.
		if p.Step {
			keyword, form = "PROPERTY", "[][%s]_vars"
		}
		definitions += fmt.Sprintf("%s == "+form+"\n", property.Prefix+p.Name, p.Formula)
		settings += "\n" + keyword + " " + property.Prefix + p.Name
	}
	if settings == "" {
		return nil
	}
	config, err := readInput(m.Config)
	if err != nil {
		return err
	}
	library, err := m.libraryPath()
	if err != nil {
		return err
	}
	own, err := os.MkdirTemp(a.temporary, "")
	if err != nil {
		return err
	}
	text := fmt.Sprintf("---- MODULE AddedProperties ----\nEXTENDS %s\n%s%s====\n",
		strings.TrimSuffix(filepath.Base(m.Module), ".tla"), a.Import(), definitions)
	m.Module, m.Defines = filepath.Join(own, "AddedProperties.tla"), []string{"TLA-Library=" + a.Library(library)}
	m.configText = cmp.Or(m.configText, string(config)) + settings + "\n"
	return os.WriteFile(m.Module, []byte(text), 0o644)
}

// libraryPath returns the directories in which a generated module finds those of m, the run of an
// Entry.
func (m Model) libraryPath() (string, error) {
	library, err := filepath.Abs(filepath.Dir(m.Module))
	if len(m.Defines) > 0 {
		library += string(os.PathListSeparator) + strings.TrimPrefix(m.Defines[0], "TLA-Library=")
	}
	return library, err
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
				if obstacle = cmp.Or(obstacle, "TLC stopped at another violation"); models[obstacle] == nil {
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
