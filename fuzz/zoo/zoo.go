// Package zoo injects known bugs into the protocol, to test the checkers. A [Bug] is a mutant: a
// diff that go build -overlay applies to copies of the source.
//
// A diff has a header and hunks, in files bugs/<ID>.diff:
//
//	# title: the Leader takes Adopted of any ballot
//	# breaks: safety
//	# source: Clustering by Consensus, flaw S1
//	# scenario: S1
//	# shows: slot 2 is decided twice
//	--- impl/paxos/leader.go
//	@@
//	 	l.Active = false
//	-	l.Proposals = Slots[Proposal]{}
//	+	// forgotten
//
// The headers scenario and shows are optional, and require each other.
//
// A diff has no line numbers. The lines of a hunk that start with a space or a minus must match
// exactly one place in the file. An edit elsewhere therefore leaves the mutant valid, and an edit
// nearby causes an error.
package zoo

import (
	"embed"
	"fmt"
	"maps"
	"slices"

	"multipaxos/internal/mutant"
)

//go:embed bugs/[^.]*.diff
var bugs embed.FS

// A Bug is a mutant of the protocol.
type Bug struct {
	ID       string // the name in the docs, such as "S1"; a variant adds a word, as in "S2-wiped"
	Title    string // says in one line what is wrong
	Breaks   string // "safety", "liveness", ...
	Source   string // where the flaw is described
	Scenario string // the scenario in impl/paxos/testdata that fails with the bug; may be empty
	Shows    string // text that the scenario's failure contains
	Hunks    []mutant.Hunk
}

// Bugs returns all bugs, sorted by ID. It panics if a diff is invalid, which tests rule out.
func Bugs() []Bug {
	all, err := load()
	if err != nil {
		panic(err)
	}
	return all
}

// load is like Bugs, but returns an error that names the line of an invalid diff.
func load() ([]Bug, error) {
	mutants, err := mutant.Load(bugs, "bugs")
	if err != nil {
		return nil, err
	}
	var all []Bug
	for _, m := range mutants {
		b, err := fromMutant(m)
		if err != nil {
			return nil, err
		}
		all = append(all, b)
	}
	return all, nil
}

// Find returns the bug with the given ID.
func Find(id string) (Bug, error) {
	all, err := load()
	if err != nil {
		return Bug{}, err
	}
	var ids []string
	for _, b := range all {
		if b.ID == id {
			return b, nil
		}
		ids = append(ids, b.ID)
	}
	return Bug{}, fmt.Errorf("unknown bug %q; use one of %v", id, ids)
}

// Select returns the bugs with the given IDs, or all if there are none.
func Select(ids []string) ([]Bug, error) {
	if len(ids) == 0 {
		return load()
	}
	var list []Bug
	for _, id := range ids {
		b, err := Find(id)
		if err != nil {
			return nil, err
		}
		list = append(list, b)
	}
	return list, nil
}

// fromMutant validates the header of a diff.
func fromMutant(m mutant.Mutant) (Bug, error) {
	b := Bug{ID: m.ID, Hunks: m.Hunks}
	fields := map[string]*string{
		"title": &b.Title, "breaks": &b.Breaks, "source": &b.Source, "scenario": &b.Scenario, "shows": &b.Shows,
	}
	for _, key := range slices.Sorted(maps.Keys(m.Header)) {
		if fields[key] == nil {
			return b, fmt.Errorf("%s: unknown header %q", m.Path, key)
		}
		*fields[key] = m.Header[key]
	}
	if b.Title == "" || b.Breaks == "" || b.Source == "" {
		return b, fmt.Errorf("%s: the headers title, breaks and source are required", m.Path)
	}
	if (b.Scenario == "") != (b.Shows == "") {
		return b, fmt.Errorf("%s: the headers scenario and shows require each other", m.Path)
	}
	return b, nil
}

func (b Bug) mutant() mutant.Mutant {
	return mutant.Mutant{ID: b.ID, Path: "bugs/" + b.ID + ".diff", Hunks: b.Hunks}
}
