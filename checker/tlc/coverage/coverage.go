// Package coverage tells which branches of the TLA+ specification the models take. A branch that is
// never evaluated could be wrong without any model noticing.
//
// A [Tally] learns of taken branches in one of two ways: from the expressions that ordinary runs
// have evaluated, or from runs of an instrumented copy. Package tlc starts the runs.
package coverage

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tlc/tlamodule"
)

// A Scope says which branches the models must take.
type Scope int

// The scopes.
const (
	Actions Scope = iota // only the new states of nodes in steps
	Quick                // all branches but those in the UnreachedFile
	Full                 // also those that the UnreachedFile has below "[full]"
)

// A Tally records which model took each branch first. It is safe for concurrent use.
type Tally struct {
	dir      string
	modules  []tlamodule.Module
	branches []branch    // branches has those of the scope, including the listed ones.
	listed   []unreached // listed has the branches that need not be taken.

	mutex sync.Mutex        // mutex guards taken.
	taken map[string]string // taken maps each branch to the first model that took it.
}

// NewTally returns an empty tally for the specification in dir.
func NewTally(dir string, scope Scope) (*Tally, error) {
	listed, err := listedFor(dir, scope)
	if err != nil {
		return nil, err
	}
	modules, err := countedModules(dir)
	if err != nil {
		return nil, err
	}
	t := &Tally{dir: dir, modules: modules, listed: listed, taken: map[string]string{}}
	for _, m := range modules {
		t.branches = append(t.branches, t.requiredBranches(m, scope)...)
	}
	return t, nil
}

// countedModules returns the modules of dir whose branches count: the protocol with the modules
// that it extends, its reduction and its requirements. The others define models.
func countedModules(dir string) ([]tlamodule.Module, error) {
	var all []tlamodule.Module
	for _, root := range []string{"MultiPaxos.tla", "Reduction.tla", "Log.tla"} {
		modules, err := tlamodule.Read(filepath.Join(dir, root))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // A user's specification may lack it.
			return nil, err
		}
		for _, m := range modules {
			if !slices.Contains(all, m) {
				all = append(all, m)
			}
		}
	}
	return all, nil
}

// requiredBranches returns the branches of a module that are within a scope. The branches of a
// user's added properties do not count, unless the [UnreachedFile] refers to them.
func (t *Tally) requiredBranches(m tlamodule.Module, scope Scope) []branch {
	var added property.Set
	if m.File == "Invariants.tla" {
		added, _ = property.Find(t.dir, "") // After an error, all branches count.
	}
	return slices.DeleteFunc(branchesOf(m), func(b branch) bool {
		operator, _, _ := strings.Cut(b.Name, ":")
		isUsers := slices.Contains(added.Names, operator) && !contains(t.listed, b.Name)
		return scope == Actions && !isAction(b.Name) || isUsers
	})
}

// Size returns the number of branches, and how many of them the [UnreachedFile] excuses.
func (t *Tally) Size() (branches, listed int) { return len(t.branches), len(t.listed) }

// A Position is where an expression begins.
type Position struct {
	Module       string
	Line, Column int
}

// TakeEvaluated records the branches that ordinary runs have evaluated. firstModel returns the
// first model that has evaluated the expression at a position, or "". This way misses an arm that
// consists only of @, because TLC gives it no position.
func (t *Tally) TakeEvaluated(firstModel func(Position) string) {
	for _, b := range t.branches {
		at := Position{strings.TrimSuffix(b.file, ".tla"), b.Token.Line, b.Token.Column}
		if model := firstModel(at); model != "" {
			t.take(b.Name, model)
		}
	}
}

// take records that a model took a branch, and reports whether it is the first to do so.
func (t *Tally) take(name, model string) bool {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if t.taken[name] != "" {
		return false
	}
	t.taken[name] = model
	return true
}

// First counts the branches that each model was the first to take.
func (t *Tally) First() map[string]int {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	counts := map[string]int{}
	for _, model := range t.taken {
		counts[model]++
	}
	return counts
}

// IsComplete reports whether each branch is taken or listed.
func (t *Tally) IsComplete() bool {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	return !slices.ContainsFunc(t.branches, t.isMissed)
}

func (t *Tally) isMissed(b branch) bool { return t.taken[b.Name] == "" && !contains(t.listed, b.Name) }

// Failures describes each missed branch, and each line of the [UnreachedFile] that is out of date.
func (t *Tally) Failures() (failures []string) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	path := filepath.Join(t.dir, UnreachedFile)
	for _, b := range t.branches {
		if t.isMissed(b) {
			failures = append(failures, fmt.Sprintf("no model takes %s", b.Name))
		}
	}
	if len(failures) > 0 {
		failures = append(failures, fmt.Sprintf("add a model that does, or list it in %s as \"BRANCH - reason\"", path))
	}
	for _, u := range t.listed {
		switch {
		case !slices.ContainsFunc(t.branches, func(b branch) bool { return b.Name == u.name }):
			failures = append(failures, fmt.Sprintf("%s:%d: there is no branch %s", path, u.line, u.name))
		case t.taken[u.name] != "":
			failures = append(failures, fmt.Sprintf("%s:%d: %s takes %s: take it off the list", path, u.line,
				t.taken[u.name], u.name))
		}
	}
	return failures
}
