// Package share is an implementation detail that measures what fraction of a small model's
// reachable states the simulator visits: with random simulation, random schedules, the corpus of
// the fuzz targets, and mutations of that corpus. Random walks of the explorer serve as a baseline.
//
// Models and runs use the same cluster, from bootstrap on, with heartbeats, timers, calls and
// crashes. The clients of a run call the model's commands. Each state of the run within the model's
// bounds is looked up among the states that the explorer has visited. A missing state is an error:
// the explorer is incomplete, or its nodes behave differently.
//
// This check is frozen; see checker/README.md. Use "check dev share".
package share

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/explore"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/internal/system/glob"
	"multipaxos/internal/text/markdown"
)

// Options configures Measure.
type Options struct {
	Spec    string   // directory of MC.tla
	Models  string   // directory of the models, each a file NAME.cfg
	Corpus  string   // directory of the fuzz corpus, with a subdirectory for each target
	Names   []string // models to measure
	Runs    int      // number of runs of each random strategy
	Seed    uint64
	Workers int                // number of goroutines that explore
	Roles   paxos.Constructors // roles of the simulated runs; the zero value means the default roles
}

// Share says how many of a model's states the runs of one kind reach.
type Share struct {
	Model  string
	States int // number of reachable states
	Kind   string
	Runs   int
	Steps  int   // number of steps within the model's bounds
	Points []int // distinct states visited after 10, 100, 1,000, … runs, and after all
}

// Measure explores each model completely, runs the simulator with each strategy, and writes a table
// in Markdown.
func Measure(ctx context.Context, w io.Writer, o Options) (all []Share, err error) {
	corpus, err := readCorpus(o.Corpus)
	if err != nil {
		return nil, err
	}
	configs := make([]*model.Config, len(o.Names))
	for i, name := range o.Names {
		if configs[i], err = readModel(o, name); err != nil {
			return nil, err
		}
	}
	counts := []markdown.Right{"runs", "steps"}
	for n := 10; n < 10*o.Runs; n *= 10 {
		counts = append(counts, markdown.Right(fmt.Sprint(min(n, o.Runs))))
	}
	fmt.Fprint(w, markdown.Header("model", markdown.Right("reachable states"), "strategy", counts))
	for i, name := range o.Names {
		r, err := explore.Reach(ctx, name, configs[i], o.Workers)
		if err != nil {
			return all, err
		}
		for _, k := range strategies(r, corpus, o) {
			s, err := measure(ctx, r, k, o.Roles)
			if err != nil {
				return all, err
			}
			all = append(all, s)
			fmt.Fprint(w, s.row())
		}
	}
	return all, nil
}

// readModel reads a model. The error for an unknown name lists the models.
func readModel(o Options, name string) (*model.Config, error) {
	names, err := Names(o.Models)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(names, name) {
		return nil, fmt.Errorf("unknown model %q; use one of %v", name, names)
	}
	return model.ReadConfig(filepath.Join(o.Spec, "MC.tla"), filepath.Join(o.Models, name+".cfg"))
}

// measure does all runs of a strategy.
func measure(ctx context.Context, r *explore.Reachable, k strategy, roles paxos.Constructors) (Share, error) {
	s := Share{Model: r.Model.Name, States: r.States, Kind: k.name, Runs: k.runs}
	m := meter{reachable: r, roles: roles, hit: map[uint64]bool{}}
	for n, point := 1, 10; n <= k.runs && ctx.Err() == nil; n++ {
		if err := k.run(&m, n-1); err != nil {
			return s, fmt.Errorf("run %d of %s: %w", n, k.name, err)
		}
		if n == point || n == k.runs {
			s.Points = append(s.Points, len(m.hit))
			point *= 10
		}
	}
	s.Steps = m.steps
	return s, ctx.Err()
}

func (s Share) row() string {
	var points []string
	for _, p := range s.Points {
		points = append(points, fmt.Sprintf("%d (%.1f %%)", p, 100*float64(p)/float64(s.States)))
	}
	return markdown.Row(s.Model, s.States, s.Kind, s.Runs, s.Steps, points)
}

// Names lists the models of a directory.
func Names(dir string) (names []string, err error) {
	files, err := glob.In(dir, "*.cfg")
	if err != nil || len(files) == 0 {
		return nil, fmt.Errorf("share: no models in %s", dir)
	}
	for _, f := range files {
		names = append(names, strings.TrimSuffix(filepath.Base(f), ".cfg"))
	}
	slices.Sort(names)
	return names, nil
}
