package stategraph

// This file checks that the Go specification equals the TLA+ specification on finite models, for
// the command "check dev model": start reading at Equal. A model is a configuration of TLC that
// models.json lists. For each, it runs the Go search and TLC, and compares their graphs or, for a
// large model, their numbers of states.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"multipaxos/checker/model"
	"multipaxos/checker/tlc"
	"multipaxos/internal/system/usage"
)

// Options are the options of [Equal].
type Options struct {
	Dir       string   // the directory of models.json and the modules; default "spec"
	Tier      string   // the set of models: tlc.Quick, the default, or tlc.Full
	Names     []string // if set, these models instead of a tier
	GraphUpTo int64    // compare whole graphs up to this many states, and counts above; default a million
	Graphs    string   // if set, keep TLC's graphs in this directory as NAME.dot
}

const graphUpTo = 1_000_000

// errUnequal ends a comparison that found a difference. Its text is the report.
type errUnequal struct{ report string }

func (e *errUnequal) Error() string { return e.report }

// Equal compares the Go search with TLC on the selected models, and writes a line for each. For a
// small model it compares whole graphs. For a large one it compares the numbers of distinct and
// generated states, and the depth. For a violated property it compares the length of the
// counterexample. It stops at the first difference.
//
// It returns Violation for a difference, and BadInput if there is no verdict.
func Equal(ctx context.Context, w io.Writer, o Options) tlc.Outcome {
	entries, err := o.entries()
	if err == nil {
		_, _ = fmt.Fprintf(w, "%-30s %10s %12s %6s %12s %9s %9s\n", "model", "distinct", "generated", "depth", "edges",
			"TLC CPU s", "Go CPU s")
	}
	for _, e := range entries {
		if !Modelled(e) {
			_, _ = fmt.Fprintf(w, "%-30s not compared: %s has variables or actions that the Go model lacks\n",
				e.Name, e.Module)
			continue
		}
		var row row
		if row, err = compareModel(ctx, o, e); err != nil {
			break
		}
		_, _ = fmt.Fprintf(w, "%-30s %10d %12d %6d %12s %9.1f %9.2f  equal: %s\n", e.Name, row.Distinct, row.Generated,
			row.Depth, row.edges, row.tlcCPU.Seconds(), row.goCPU.Seconds(), row.what)
	}
	var unequal *errUnequal
	switch {
	case errors.As(err, &unequal):
		_, _ = fmt.Fprintln(w, unequal.report)
		return tlc.Violation
	case err != nil:
		_, _ = fmt.Fprintf(w, "error: %v\n", err)
		return tlc.BadInput
	}
	return tlc.OK
}

// row is a line of the report.
type row struct {
	Result
	edges         string // the number of edges, or "-" if they were not compared
	what          string // what was found equal
	tlcCPU, goCPU time.Duration
}

func (o Options) dir() string { return cmp.Or(o.Dir, "spec") }

func (o Options) entries() ([]tlc.Entry, error) {
	entries, err := tlc.ReadModels(filepath.Join(o.dir(), tlc.ModelsFile))
	if err != nil {
		return nil, err
	}
	return tlc.Select(entries, cmp.Or(o.Tier, tlc.Quick), o.Names)
}

func (o Options) config(e tlc.Entry) (*model.Config, error) {
	return ReadConfig(filepath.Join(o.dir(), e.Module), filepath.Join(o.dir(), e.Cfg))
}

// model returns the TLC run for an entry.
func (o Options) model(e tlc.Entry) tlc.Model {
	return tlc.Model{Module: filepath.Join(o.dir(), e.Module),
		Config: filepath.Join(o.dir(), e.Cfg), Workers: runtime.GOMAXPROCS(0)}
}

// Modelled reports whether this package implements the model. It has only those of MC.tla, because
// other modules add variables or actions.
func Modelled(e tlc.Entry) bool { return filepath.Base(e.Module) == "MC.tla" }

// compareModel compares one model. Only with one worker does TLC find a shortest counterexample and
// the exact depth.
func compareModel(ctx context.Context, o Options, e tlc.Entry) (r row, err error) {
	c, err := o.config(e)
	if err != nil {
		return r, err
	}
	s := newSearch(c, runtime.GOMAXPROCS(0))
	start := usage.Self().CPU // for the report only
	if r.Result, err = s.run(ctx); err != nil {
		return r, err
	}
	// Only a single worker makes the counterexample deterministic.
	if r.Violated != "" && runtime.GOMAXPROCS(0) > 1 {
		if r.Result, err = Search(ctx, c, 1); err != nil {
			return r, err
		}
	}
	r.edges, r.what, r.goCPU = "-", "counts", usage.Self().CPU-start
	tlcRun := o.model(e)
	tlcRun.Short = r.Generated < tlc.ShortRun // tune Java for a short run
	violates := r.Violated != "" || e.Expect == tlc.ExpectViolates
	comparesGraphs := !violates && r.Distinct <= cmp.Or(o.GraphUpTo, graphUpTo)
	if violates || comparesGraphs {
		tlcRun.Workers = 1
	}
	if comparesGraphs {
		dir, remove, err := o.graphs()
		if err != nil {
			return r, err
		}
		defer remove()
		tlcRun.DotFile = filepath.Join(dir, e.Name+".dot")
	}
	result, err := tlc.Run(ctx, tlcRun)
	if r.tlcCPU = result.CPU; err != nil {
		return r, err
	}
	if violates {
		return r, r.sameViolation(e, result)
	}
	if comparesGraphs {
		if err := r.sameGraph(e, s, tlcRun.DotFile); err != nil {
			return r, err
		}
	}
	// Several workers of TLC may reach a state by a longer path first, and so report a greater
	// depth.
	isDeeperByRace := tlcRun.Workers > 1 && result.Depth > r.Depth
	sameDepth := result.Depth == r.Depth || isDeeperByRace
	if result.Distinct != r.Distinct || result.Generated != r.Generated || !sameDepth || result.Verdict != tlc.Passed {
		return r, unequal(e, "TLC: %s, distinct %d, generated %d, depth %d\nGo: distinct %d, generated %d, depth %d",
			result.Verdict, result.Distinct, result.Generated, result.Depth, r.Distinct, r.Generated, r.Depth)
	}
	return r, nil
}

// graphs returns the directory for TLC's graphs, which is temporary unless o.Graphs is set.
func (o Options) graphs() (dir string, remove func(), err error) {
	if o.Graphs != "" {
		return o.Graphs, func() {}, nil
	}
	dir, err = os.MkdirTemp("", "model-")
	return dir, func() { _ = os.RemoveAll(dir) }, err
}

func unequal(e tlc.Entry, format string, args ...any) error {
	return &errUnequal{fmt.Sprintf("%s: NOT EQUAL\n", e.Name) + fmt.Sprintf(format, args...)}
}

// sameViolation compares the violated property, and the length of the counterexample.
func (r *row) sameViolation(e tlc.Entry, result tlc.Result) error {
	verdict := func(property string, states int) string {
		if property == "" && states == 0 {
			return "nothing is violated"
		}
		return fmt.Sprintf("%s violated in %d states", property, states)
	}
	if result.Verdict == tlc.PropertyViolated && result.Property == "" {
		result.Property = r.Violated // TLC gave no name, so only the lengths can differ
	}
	inTLC, inGo := verdict(result.Property, len(result.Trace)), verdict(r.Violated, len(r.Trace))
	if inTLC != inGo {
		return unequal(e, "TLC: %s\nGo: %s", inTLC, inGo)
	}
	r.what = inTLC
	return nil
}

// sameGraph compares states and labelled edges with TLC's graph in the file dot. It also checks
// that the search s has visited each of those states.
func (r *row) sameGraph(e tlc.Entry, s *search, dot string) error {
	comparison, report, err := compareGraph(s.workers[0], dot)
	if err != nil {
		return fmt.Errorf("%s: %w", e.Name, err)
	}
	if report != "" {
		return unequal(e, "%s", report)
	}
	for _, found := range comparison.g.codes {
		if _, missed := s.visited.add(found, noParent); missed {
			return fmt.Errorf("%s: the parallel search missed a state of TLC's graph: %v", e.Name, found)
		}
	}
	r.edges, r.what = fmt.Sprint(comparison.edges), "states and edges"
	return nil
}

// Compare compares the Go specification with a graph that TLC wrote (-dump dot,actionlabels). It
// returns the first difference, or "".
func Compare(module, cfg, dot string) (report string, err error) {
	c, err := ReadConfig(module, cfg)
	if err != nil {
		return "", err
	}
	_, report, err = compareGraph(newWorker(c, newInterner()), dot)
	return report, err
}

func compareGraph(w *worker, dot string) (comparison *graphComparison, report string, err error) {
	g, err := readDot(dot, w)
	if err != nil {
		return nil, "", err
	}
	comparison, mismatch := newGraphComparison(w, g)
	if mismatch != nil {
		return nil, mismatch.Error(), nil
	}
	if d := comparison.run(); d != nil {
		report = strings.TrimSuffix(d.format(w.c), "\n")
	}
	return comparison, report, nil
}
