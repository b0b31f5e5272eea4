// Package coreproof proves with z3 that the protocol is safe for any number of nodes, slots,
// ballots and values.
//
// The core is an abstraction of the protocol that keeps only what safety depends on.
// spec/proof/MultiPaxos.proof defines it and an inductive invariant in a small text format. This
// package parses that file ([ReadFile]), generates an SMT-LIB query for each pair of action and
// conjunct ([Source.Obligations]), and runs z3 on them ([Check]). spec/proof/README.md introduces
// the core.
//
// Contradictory assumptions would prove anything. So Check also has z3 find a state in which each
// action is enabled, and a counterexample for each omitted conjunct and for each buggy variant that
// the source lists. z3 searches for counterexamples among a few elements of each sort, with all
// quantifiers expanded.
//
// An unknown answer or a crash of z3 never counts as proved. z3 runs under a limit on its work, and
// not a tight timeout, so the load of the machine does not change a verdict. The cost of a query
// varies widely with z3's version and seed. So a query with an unknown answer is repeated with a
// fixed list of seeds, first under small limits.
//
// # The language
//
// Terms are SMT-LIB over uninterpreted sorts. A semicolon starts a comment. These statements
// declare the vocabulary:
//
//	sort NAME "text"
//	scope SORT N [by RELATION]
//	constant NAME (SORT...) SORT "text"
//	state NAME (SORT...) SORT "text"
//	history NAME (SORT...) SORT "text"
//	define NAME (PARAMETER SORT)... SORT "text" TERM
//	axiom NAME "text" [needs ACTION CONJUNCT] TERM
//
// A scope gives the number of a sort's elements in a counterexample, and the order in which they
// are numbered. A constant is a function that never changes, and a state is a variable. A history
// is a variable that only records the past: no guard and no update of a state may depend on it. A
// define is an abbreviation. An axiom is an assumption about constants.
//
// These statements describe the initial states and the actions. The guards and updates of an action
// follow it:
//
//	init TERM
//	action NAME (PARAMETER SORT)... "text"
//	guard NAME ["text"] [needs CONJUNCT] TERM
//	set (VARIABLE ARGUMENT...) TERM
//
// A guard is a precondition. If the Go code breaks a guard, the failed proof prints the guard's
// text. A set updates a variable, and its term is evaluated in the state before the action. An
// argument such as ?x ranges over all elements of its sort.
//
// These statements make up the proof:
//
//	conjunct NAME "text" needs ACTION CONJUNCT TERM
//	goal NAME "text" [uses CONJUNCT...] TERM
//	variant NAME "text" breaks ACTION CONJUNCT
//	abstracted NAME "text"
//
// A conjunct is a part of the invariant, and a goal is a theorem. After "uses", a goal lists the
// only conjuncts and earlier goals that its proof may assume. The obligations of the kind [Step]
// may assume the first goal. The statement abstracted notes that a handler has no action, and does
// not affect the proof.
//
// The word "needs" names an obligation that must fail without the axiom, guard or conjunct. To name
// a goal there, write "needs goal NAME". A variant is a bug, and "breaks" names the obligation that
// must fail with it. The edits that make the bug follow the variant:
//
//	without axiom NAME
//	without guard ACTION NAME
//	in ACTION set (VARIABLE ARGUMENT...) TERM
package coreproof

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"multipaxos/internal/evidence"
	"multipaxos/internal/system/install"
)

// Outcome is the result of a command, and its exit code.
type Outcome int

// The outcomes.
const (
	OK        Outcome = 0
	Violation Outcome = 1 // An obligation does not hold, or a variant's bug goes undetected.
	BadInput  Outcome = 2 // There is no verdict: the source is invalid, or z3 is missing or gave up.
)

// Options configure Check.
type Options struct {
	Source  string        // Source is the proof's path. The default is DefaultSource.
	Keep    string        // Keep, if set, is a directory in which the SMT-LIB files are left.
	Cache   string        // Cache, if set, is a directory in which successes are remembered.
	Only    []string      // Only selects obligations by kind, group or a word of the name.
	Timeout time.Duration // Timeout limits each obligation. The default is DefaultTimeout.
	Workers int           // Workers is the number of z3 processes. The default is one per CPU.
	Show    bool          // Show also prints the expected counterexamples.
	Quiet   bool          // Quiet shows progress and failures in place of the tables.

	machine *install.Machine // machine is set by tests.
}

// DefaultSource is the path of this project's proof.
var DefaultSource = filepath.Join("spec", "proof", "MultiPaxos.proof")

// DefaultTimeout only ends a solver that hangs. A deterministic resource limit ends a search much
// earlier, so the load of the machine does not change a verdict.
const DefaultTimeout = time.Hour

// result is an obligation with its answer.
type result struct {
	Obligation
	answer Answer
	values string
	err    error
	took   time.Duration
}

func (r result) passed() bool { return r.err == nil && r.answer == r.Want }

// refuted reports whether z3 gave the wrong answer, as opposed to none.
func (r result) refuted() bool {
	return r.err == nil && r.answer != r.Want && (r.answer == Sat || r.answer == Unsat)
}

// Check proves the obligations of a source, and writes a table with the counterexamples.
func Check(ctx context.Context, w io.Writer, o Options) Outcome {
	outcome, err := check(ctx, w, o.withDefaults())
	if err != nil {
		fmt.Fprintf(w, "error: %v\n", err)
		return BadInput
	}
	return outcome
}

func (o Options) withDefaults() Options {
	o.Source = cmp.Or(o.Source, DefaultSource)
	o.Timeout = cmp.Or(o.Timeout, DefaultTimeout)
	o.Workers = cmp.Or(o.Workers, runtime.GOMAXPROCS(0))
	return o
}

func check(ctx context.Context, w io.Writer, o Options) (Outcome, error) {
	s, err := ReadFile(o.Source)
	if err != nil {
		return BadInput, err
	}
	list, err := o.selectObligations(s.Obligations())
	if err != nil {
		return BadInput, err
	}
	machine := install.ThisMachine("proof", w)
	if o.machine != nil {
		machine = *o.machine
	}
	z3, err := FindZ3(ctx, machine)
	if err != nil {
		return BadInput, err
	}
	dir, err := o.directory()
	if err != nil {
		return BadInput, err
	}
	if o.Keep == "" {
		defer os.RemoveAll(dir)
	}
	run := &run{solver: solver{z3, attempts[0].Limit}, options: o, dir: dir,
		report: newReport(w, s, z3.Version, o, len(list))}
	err = run.solveAll(ctx, list)
	run.report.bar.End()
	if err != nil {
		return BadInput, err
	}
	outcome := run.report.finish()
	if cached := run.cached.Load(); cached > 0 {
		fmt.Fprintf(w, "answers from earlier runs: %d\n", cached)
	}
	evidence.Report(evidence.Figures{
		AlgorithmObligations: run.report.proof.passed,
		CachedAnswers:        int(run.cached.Load()),
	})
	return outcome, nil
}

// selectObligations returns the obligations that Only selects.
func (o Options) selectObligations(list []Obligation) ([]Obligation, error) {
	if len(o.Only) == 0 {
		return list, nil
	}
	var chosen []Obligation
	used := map[string]bool{}
	for _, b := range list {
		words := append(strings.Fields(b.Name), string(b.Kind), b.Group)
		i := slices.IndexFunc(o.Only, func(name string) bool { return slices.Contains(words, name) })
		if i >= 0 {
			chosen = append(chosen, b)
		}
		for _, word := range words {
			used[word] = true
		}
	}
	for _, name := range o.Only {
		if !used[name] {
			return nil, fmt.Errorf("%s: %q is not an action, a conjunct, a variant or a kind of obligation",
				o.Source, name)
		}
	}
	return chosen, nil
}

func (o Options) directory() (string, error) {
	if o.Keep == "" {
		return os.MkdirTemp("", "proof-")
	}
	return o.Keep, os.MkdirAll(o.Keep, 0o755)
}

// run is one run of Check.
type run struct {
	solver  solver
	options Options
	dir     string
	report  *report
	cached  atomic.Int64 // obligations that were answered from the cache
}

// solveAll solves the obligations in parallel, and reports them in order. It fails only if ctx
// ends.
func (r *run) solveAll(ctx context.Context, list []Obligation) error {
	results := make([]chan result, len(list))
	for i := range results {
		results[i] = make(chan result, 1)
	}
	var next atomic.Int64
	var workers sync.WaitGroup
	for range r.options.Workers {
		workers.Go(func() {
			for i := int(next.Add(batchSize)) - batchSize; i < len(list); i = int(next.Add(batchSize)) - batchSize {
				r.solveCached(ctx, list[i:min(i+batchSize, len(list))], results[i:])
			}
		})
	}
	defer workers.Wait()
	for i := range list {
		done := <-results[i]
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		r.report.done(done)
	}
	return nil
}

// batchSize is the number of obligations per z3 process. Starting z3 takes as long as a typical
// query.
const batchSize = 16

// solveBatch proves a batch of obligations with one z3 process. If that fails, or files are kept,
// each obligation gets its own process.
func (r *run) solveBatch(ctx context.Context, list []Obligation, results []chan result) {
	started := time.Now() // The duration is only reported.
	var texts []string
	for _, o := range list {
		if o.Want == Unsat {
			texts = append(texts, o.Text)
		}
	}
	proved := len(texts) > 1 && r.options.Keep == "" && r.prove(ctx, list[0].Path(), texts)
	took := time.Since(started) / time.Duration(max(1, len(texts)))
	for i, o := range list {
		if proved && o.Want == Unsat {
			results[i] <- result{Obligation: o, answer: Unsat, took: took}
		} else {
			results[i] <- r.solve(ctx, o)
		}
	}
}

// prove reports whether z3 proves all texts, independently of each other.
func (r *run) prove(ctx context.Context, name string, texts []string) bool {
	path := filepath.Join(r.dir, "together-"+name)
	// A pop removes the declarations too. A reset would take several times as long as a query.
	script := "(push 1)\n" + strings.Join(texts, "\n(pop 1)\n(push 1)\n")
	if err := os.WriteFile(path, []byte(script), 0o644); err != nil {
		return false // The individual queries will report the error.
	}
	ctx, cancel := context.WithTimeout(ctx, r.options.Timeout)
	defer cancel()
	out, err := r.solver.run(ctx, path, r.options.Timeout)
	return err == nil && out == strings.Repeat(string(Unsat)+"\n", len(texts))
}

// solve runs one obligation. If it is not proved, solve looks for a counterexample in a bounded
// scope before it tries again, because a false obligation would use up all attempts.
func (r *run) solve(ctx context.Context, o Obligation) result {
	started := time.Now() // The duration is only reported.
	done := result{Obligation: o}
	done.answer, done.values, done.err = r.ask(ctx, o.Path(), o.Text, attempts[:1])
	if o.Want == Unsat && done.err == nil && done.answer != Unsat {
		path := strings.TrimSuffix(o.Path(), ".smt2") + "-bounded.smt2"
		if answer, values, err := r.ask(ctx, path, o.Repeat(), attempts); err == nil && answer == Sat {
			done.answer, done.values = answer, values
		}
	}
	if done.answer == Unknown {
		done.answer, done.values, done.err = r.ask(ctx, o.Path(), o.Text, attempts[1:])
	}
	done.took = time.Since(started)
	return done
}

// ask makes attempts until z3 has an answer. The file that it leaves has the seed of the last one.
func (r *run) ask(ctx context.Context, name, text string, attempts []Attempt) (Answer, string, error) {
	path := filepath.Join(r.dir, name)
	for _, a := range attempts {
		if ctx.Err() != nil {
			return "", "", context.Cause(ctx)
		}
		if err := os.WriteFile(path, []byte(a.SeedOption()+text), 0o644); err != nil {
			return "", "", err
		}
		s := r.solver
		s.limit = a.Limit
		if answer, values, err := s.ask(ctx, path, r.options.Timeout); answer != Unknown {
			return answer, values, err
		}
	}
	return Unknown, "", nil
}
