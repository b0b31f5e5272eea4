package plan

import (
	"cmp"
	"crypto/sha256"
	"maps"
	"slices"
	"strings"
	"sync"
)

// An Enumeration collects the interruptions that surveyed runs offer, and assigns each to the
// shortest run that offers it. The outcome does not depend on the order in which runs are added.
// The zero value is empty, and safe for concurrent use.
type Enumeration struct {
	mu       sync.Mutex
	shortest map[Interruption]surveyedRun
}

type surveyedRun struct {
	options *Options
	work    int
}

// Add adds a run that has passed with Options.Survey.
func (e *Enumeration) Add(o Options, r Result) {
	o.Survey = false
	run := surveyedRun{&o, r.Work()}

	e.mu.Lock()
	defer e.mu.Unlock()
	if e.shortest == nil {
		e.shortest = map[Interruption]surveyedRun{}
	}
	for _, i := range r.Interruptions {
		best, known := e.shortest[i]
		if !known || cmp.Or(cmp.Compare(run.work, best.work), cmp.Compare(o.Seed, best.options.Seed)) < 0 {
			e.shortest[i] = run
		}
	}
}

// Runs returns a run for each interruption. There are thousands, and most differ only in their
// routine work, so the order matters to a caller that makes only some. The first runs combine each
// kind with each name in a situation, and pass an error through each call of a call path. The next
// ones combine each kind with each pair of names.
func (e *Enumeration) Runs() (runs []Options) {
	e.mu.Lock()
	defer e.mu.Unlock()

	rest := shuffled(e.shortest)
	take := func(i Interruption) {
		o := *e.shortest[i].options
		o.Interruption = i
		runs = append(runs, o)
	}

	covered := map[combination]bool{}
	for _, withPairs := range []bool{false, true} {
		rest = slices.DeleteFunc(rest, func(i Interruption) bool {
			combinations := combinationsOf(i)
			isNew := func(c combination) bool { return !covered[c] && (withPairs || c.first == c.second) }
			if !slices.ContainsFunc(combinations, isNew) {
				return false
			}
			for _, c := range combinations {
				covered[c] = true
			}
			take(i)
			return true
		})
	}
	for _, i := range rest {
		take(i)
	}
	return runs
}

// shuffled returns the interruptions in the order of their hashes.
func shuffled(set map[Interruption]surveyedRun) []Interruption {
	hashes := map[Interruption]string{}
	for i := range set {
		hash := sha256.Sum256([]byte(i.String()))
		hashes[i] = string(hash[:])
	}
	return slices.SortedFunc(maps.Keys(set), func(a, b Interruption) int { return cmp.Compare(hashes[a], hashes[b]) })
}

// A combination is a kind of interruption with two names of its situation, or one name twice.
type combination struct {
	kind          InterruptionKind
	first, second string
}

func combinationsOf(i Interruption) (all []combination) {
	if i.Kind == ByFileError { // each call is a place where the error may get lost
		functions := strings.Split(string(i.When), callSeparator)
		for at, callee := range functions[1:] {
			call := functions[at] + callSeparator + callee
			all = append(all, combination{i.Kind, call, call})
		}
		return all
	}

	names := i.When.Names()
	for at, first := range names {
		for _, second := range names[at:] {
			all = append(all, combination{i.Kind, first, second})
		}
	}
	return all
}
