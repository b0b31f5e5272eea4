package tlc

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
)

// This file detects pinned results that are out of date, without running TLC. It hashes only the
// parts of the specification on which a model depends.

// Inputs returns a digest of everything that determines the result of a model whose files are
// relative to dir: its configuration, the declarations of the modules that it reads, and the
// definitions that these and the configuration name, directly or indirectly. Comments, theorems and
// unused definitions do not count, so adding a model leaves the other pins valid. Neither does it
// count which module holds a definition, or in what order.
//
// TLC orders records by where their field names first occur in the text. That order decides an
// ambiguous CHOOSE, and which counterexample to a liveness property TLC finds. Any order is a valid
// model, but the numbers of such a model can change while its digest does not.
func (e Entry) Inputs(dir string) (string, error) {
	config, err := readInput(filepath.Join(dir, e.Cfg))
	if err != nil {
		return "", err
	}
	in, err := e.readInputs(dir)
	if err != nil {
		return "", err
	}
	texts := map[string]bool{}
	for _, u := range in.withDefinitions(append(in.declarations, tlamodule.Tokens(string(config)))) {
		texts[u.String()] = true
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%t %q", e.Deadlock, slices.Sorted(maps.Keys(texts))))
	return fmt.Sprintf("%x", sum[:8]), nil
}

// A unit holds the tokens of a definition, a declaration or a configuration.
type unit []tlamodule.Token

// String returns the tokens without the layout, except what aligns lists of conjuncts and
// disjuncts.
func (u unit) String() string {
	var b strings.Builder
	for i, t := range u {
		if t.Text == `/\` || t.Text == `\/` || i > 0 && t.Line != u[i-1].Line {
			fmt.Fprintf(&b, "%d:", t.Column)
		}
		b.WriteString(t.Text + " ")
	}
	return b.String()
}

// inputs collects the units of a module and of those that it extends or instantiates.
type inputs struct {
	dirs         []string
	read         map[string]bool
	declarations []unit
	definitions  map[string][]unit // by name; several modules may use one name
}

// withDefinitions appends the definitions that the units name, directly or indirectly.
func (in *inputs) withDefinitions(used []unit) []unit {
	unused := maps.Clone(in.definitions)
	for i := 0; i < len(used); i++ {
		for _, t := range used[i] {
			used = append(used, unused[t.Text]...)
			delete(unused, t.Text)
		}
	}
	return used
}

func (e Entry) readInputs(dir string) (*inputs, error) {
	module := filepath.Join(dir, e.Module)
	in := &inputs{dirs: []string{filepath.Dir(module)}, read: map[string]bool{}, definitions: map[string][]unit{}}
	if e.Library != "" {
		in.dirs = append(in.dirs, filepath.Join(dir, e.Library))
	}
	return in, in.readModule(module)
}

func (in *inputs) readModule(path string) error {
	if in.read[path] {
		return nil
	}
	in.read[path] = true
	text, err := readInput(path)
	if err != nil {
		return err
	}
	for _, found := range tlamodule.Units(string(text)) {
		u := unit(found.Tokens)
		switch {
		case u[0].Text == "THEOREM":
			continue
		case u[0].Text == "EXTENDS":
			if err := in.readExtended(u[1:]); err != nil {
				return err
			}
		case len(found.Body) > 0 && found.Name == u[0].Text && u[1].Text != "[":
			// The pinned digests count LOCAL definitions and functions as declarations.
			in.definitions[u[0].Text] = append(in.definitions[u[0].Text], u)
		default:
			in.declarations = append(in.declarations, u)
		}
		for i, t := range u[1:] {
			if u[i].Text == "INSTANCE" {
				if _, err := in.readNamed(t.Text); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// readExtended reads the modules that follow EXTENDS. A module with a file counts by its contents,
// and a standard module by its name.
func (in *inputs) readExtended(names []tlamodule.Token) error {
	for _, name := range names {
		found, err := in.readNamed(name.Text)
		if err != nil {
			return err
		}
		if !found && name.Text != "," {
			in.declarations = append(in.declarations, unit{{Text: "EXTENDS"}, {Text: name.Text}})
		}
	}
	return nil
}

// readNamed reads a module by its name. One without a file is a standard module.
func (in *inputs) readNamed(name string) (found bool, err error) {
	for _, dir := range in.dirs {
		path := filepath.Join(dir, name+".tla")
		if _, err := os.Stat(path); err == nil {
			return true, in.readModule(path)
		}
	}
	return false, nil
}

// staleModels returns the names of the models whose inputs have changed since they were pinned. It
// skips models that are marked Unverified.
func staleModels(dir string, entries []Entry) (names []string, err error) {
	for _, e := range entries {
		digest, err := e.Inputs(dir)
		if err != nil {
			return nil, err
		}
		if digest != e.Digest && !e.Unverified {
			names = append(names, e.Name)
		}
	}
	return names, nil
}

// MarkStale marks the stale models of dir as Unverified, without running TLC, and returns their
// names.
func MarkStale(dir string) ([]string, error) {
	path := filepath.Join(dir, ModelsFile)
	entries, err := ReadModels(path)
	if err != nil {
		return nil, err
	}
	stale, err := staleModels(dir, entries)
	if err != nil || len(stale) == 0 {
		return nil, err
	}

	for i, e := range entries {
		entries[i].Unverified = e.Unverified || slices.Contains(stale, e.Name)
	}
	return stale, WriteModels(path, entries)
}

// unverified returns the names of the models that are marked Unverified and were not run.
func unverified(entries, run []Entry) (names []string) {
	for _, e := range entries {
		if e.Unverified && !slices.ContainsFunc(run, func(r Entry) bool { return r.Name == e.Name }) {
			names = append(names, e.Name)
		}
	}
	return names
}
