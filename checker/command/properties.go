package command

// This file is "check properties". Its runs are short, so that TLC can keep every message of a run
// and a violation is easy to read.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/host"
	"multipaxos/checker/tracetlc"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/cmd/flags"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/internal/failure/episode"
	"multipaxos/internal/text/progress"
	"multipaxos/internal/verify/property"
)

func propertiesCommand() *cli.Command {
	return &cli.Command{
		Name:      "properties",
		Usage:     "test your own TLA+ properties on many short simulated runs with faults",
		ArgsUsage: "[FILE]",
		Description: "TLC evaluates the properties in the module FILE, and those added to Invariants.tla, event by event.\n" +
			"For each violated property, the run that violates it after the fewest events is saved.",
		Flags: []cli.Flag{
			&flags.Duration{Name: "limit", Value: 2 * time.Minute, Usage: "CPU time after which no more runs begin"},
			&flags.Uint64{Name: "seed", Value: 1, Usage: "seed of all runs"},
			&cli.StringFlag{Name: "dir", Value: "spec", Usage: "directory of Invariants.tla"},
			&cli.StringFlag{Name: "out", Value: filepath.Join(outDir, "properties"), Usage: "directory for the saved runs"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			if c.NArg() > 1 {
				return fmt.Errorf("%s: expected at most one file, got %d arguments", c.FullName(), c.NArg())
			}
			return withSpec(c, c.Args().First(), func(dir string) error { return testProperties(ctx, c, dir) })
		},
	}
}

// A batchSize says how many events TLC checks in one of its starts.
type batchSize struct {
	total   int // of all runs, roughly
	run     int // of each run, at most
	history int // of each run, for a property that reads the past; see historySegment
}

var (
	shortRuns = batchSize{total: 5000, run: 500, history: 250}
	longRun   = batchSize{total: 1, run: 2800, history: 700}
)

// The batch with this index is one long run, which refutes bounds such as "no slot is above 50".
const longBatch = 3

// batchClusters are the clusters of the batches, in turn. One start of TLC handles only one
// cluster. Small limits make compaction, expiry and membership changes happen in short runs.
var batchClusters = []runs.Scenario{
	{Nodes: 3, Checkpoint: 2, Window: 1, Sessions: 1},
	{Nodes: 4, Checkpoint: 2, Window: 2, Faults: sim.Faults{Members: true}},
	{Nodes: 3, Checkpoint: 1, Window: 1, Faults: sim.Faults{Members: true, Learners: true}},
	{Nodes: 3},
	{Nodes: 5, Checkpoint: 3, Window: 2},
	{Nodes: 2, Checkpoint: 2, Window: 2, Sessions: 1},
}

// drawRun draws a run of the cluster s: with random faults, or the beginning of a fuzzer's walk.
func drawRun(s runs.Scenario, size batchSize, random *rand.Rand) (runs.Repro, error) {
	s.Machine, s.Clients, s.Operations, s.Reads = "bank", 2+random.IntN(4), 2+random.IntN(24), random.IntN(2) == 0
	if size == longRun {
		s.Operations, s.Reads = 200, false
	} else if random.IntN(3) > 0 {
		cluster := s.Cluster()
		o, err := episode.Walk{Seed: random.Uint64(), Adapt: func(runs.Schedule) runs.Schedule {
			return episode.Resize(cluster, s.Nodes)
		}}.Run()
		if err != nil {
			return runs.Repro{}, err
		}
		o.Schedule.Acts = o.Schedule.Acts[:min(len(o.Schedule.Acts), size.run)]
		return runs.Repro{Schedule: o.Schedule}, nil
	}
	faults := sim.AllFaults()
	faults.Members, faults.Learners, faults.Return = s.Faults.Members, s.Faults.Learners, random.IntN(2) == 0
	s.Faults = faults
	choices := &sim.Recording{Chooser: sim.Seeded(random.Uint64())}
	_, err := s.RunWith(choices, nil, nil)
	return runs.Repro{Scenario: s, Choices: choices.Choices}, err
}

// drawContest draws a run in which leaders compete for a slot, across a partition or under the
// fuzzer's adversary. Walks and random faults almost never get conflicting votes in a short run.
func drawContest(s runs.Scenario, random *rand.Rand) (runs.Repro, error) {
	s.Machine, s.Operations = "bank", 12
	plan := episode.Plan{Cluster: episode.Resize(s.Cluster(), s.Nodes), Style: random.Uint32(), Unobserved: true}
	episodes := 12
	if random.IntN(2) == 0 {
		plan.Split, episodes = true, 3
	} else {
		plan.Challenge = random.Uint32() | 1
	}
	o, err := plan.Extend(random, 0, episodes).Run()
	if err != nil {
		return runs.Repro{}, err
	}
	return runs.Repro{Schedule: o.Schedule}, nil
}

// recordBatch returns runs of one cluster, and their traces.
func recordBatch(cluster runs.Scenario, size batchSize,
	random *rand.Rand) (batch []runs.Repro, sources []tracetlc.Source, err error) {
	for events := 0; events < size.total; {
		var r runs.Repro
		checked := size.run
		if size == shortRuns && cluster.Nodes > 2 && random.IntN(3) > 0 { // two nodes have only one quorum
			checked = size.history // the conflicts come early, so more contests are better than longer ones
			r, err = drawContest(cluster, random)
		} else {
			r, err = drawRun(cluster, size, random)
		}
		if err != nil {
			return nil, nil, err
		}
		var text bytes.Buffer
		if _, err := r.Run(&text); err != nil {
			return nil, nil, err
		}
		const name = "a simulated run"
		first, err := trace.Read(bytes.NewReader(text.Bytes()), name)
		if err != nil {
			return nil, nil, err
		}
		open := func() (func() (trace.Event, error), error) {
			reader, err := trace.Read(bytes.NewReader(text.Bytes()), name)
			return reader.Next, err
		}
		batch = append(batch, r)
		sources = append(sources, tracetlc.Source{Name: name, Header: first.Header(), Open: open, To: uint64(checked)})
		events += min(checked, bytes.Count(text.Bytes(), []byte("\n")))
	}
	return batch, sources, nil
}

// A finding is the earliest violation of a property so far, or else the error in evaluating it.
type finding struct {
	property.Result
	run runs.Repro
}

// A survey holds the results of all runs so far.
type survey struct {
	runs, events int
	findings     map[string]finding // by property
	evaluated    map[string]int     // the number of events, by property
}

func newSurvey() *survey { return &survey{findings: map[string]finding{}, evaluated: map[string]int{}} }

func (s *survey) add(run runs.Repro, v tracetlc.Verdict) {
	s.runs, s.events = s.runs+1, s.events+v.Events
	for _, r := range v.Added.All() {
		s.evaluated[r.Name] += r.Events
		old := s.findings[r.Name]
		if r.Violated && (!old.Violated || r.Seq < old.Seq) || r.Error != "" && !old.Violated {
			s.findings[r.Name] = finding{r, run}
		}
	}
}

func testProperties(ctx context.Context, c *cli.Command, dir string) error {
	added, err := property.Find(dir, c.Args().First())
	if err != nil {
		return err
	}
	fmt.Fprint(stdout, added.Notes())
	if added.Properties == nil {
		return fmt.Errorf("properties: no property to check; name a module, or add a definition to %s",
			filepath.Join(c.String("dir"), "Invariants.tla"))
	}
	s, err := surveyRuns(ctx, c, tracetlc.Options{Dir: dir, Added: &added})
	if err != nil {
		return err
	}
	var violated, unevaluated error
	if added.HasUnsupported() {
		unevaluated = errUnevaluated
	}
	summary := fmt.Sprintf("TLC checked %d runs, with %s events\n", s.runs, runs.Thousands(s.events))
	for _, p := range added.Properties {
		switch f := s.findings[p.Name]; {
		case f.Violated:
			if err := saveFinding(c, f); err != nil {
				return err
			}
			summary, violated = summary+violatedLine(f.Result), errViolated
		case f.Error != "":
			summary, unevaluated = summary+f.Text("")+"\n", errUnevaluated
		default:
			summary += fmt.Sprintf("holds in these runs: %s, at %s events", p.Name, runs.Thousands(s.evaluated[p.Name]))
			if history := p.History(); len(history) > 0 {
				summary += "; only the beginning of each run was checked, because the property reads " +
					strings.Join(history, " and ")
			}
			summary += "\n"
		}
	}
	fmt.Fprint(stdout, summary)
	return errors.Join(violated, unevaluated)
}

// violatedLine returns the line for a violated property in the summary that ends the output.
func violatedLine(r property.Result) string {
	return fmt.Sprintf("VIOLATED: %s, at event %d\n", r.Name, r.Seq)
}

// surveyRuns checks batches of runs until the time is up, or every property has a finding.
func surveyRuns(ctx context.Context, c *cli.Command, o tracetlc.Options) (*survey, error) {
	if err := tuneJava(); err != nil {
		return nil, err
	}
	s, properties := newSurvey(), len(o.Added.Properties)
	random, limit, spent := rand.New(rand.NewPCG(c.Uint64("seed"), 0)), c.Duration("limit"), cpuTimer()
	c.String("out") // Unless this flag is read, a run without violations ends with a note on it.
	bar := progress.New("CPU seconds of runs and TLC", int(limit.Seconds()))
	defer bar.End()
	for i := 0; i == 0 || spent() < limit && len(s.findings) < properties; i++ {
		size := shortRuns
		if i == longBatch {
			size = longRun
		}
		o.Segment = size.history
		batch, sources, err := recordBatch(batchClusters[i%len(batchClusters)], size, random)
		if err != nil {
			return nil, err
		}
		verdicts, err := tracetlc.Judge(ctx, sources, o)
		if err != nil {
			return nil, err
		}
		if j := slices.IndexFunc(verdicts, func(v tracetlc.Verdict) bool { return v.Conjunct != "" }); j >= 0 {
			fmt.Fprintln(stdout, "not evaluated: the added properties, because the specification itself rejects a run")
			v := verdicts[j]
			rejection := property.Result{Name: v.Conjunct, Violated: true, Seq: v.Seq, Action: v.Action}
			return nil, cmp.Or(saveFinding(c, finding{rejection, batch[j]}), errViolated)
		}
		for j, v := range verdicts {
			s.add(batch[j], v)
		}
		for _, r := range verdicts[0].Added.All() {
			if r.Error != "" {
				o.Added = o.Added.Without(r.Name)
			}
		}
		for j, p := range o.Added.Properties {
			o.Added.Properties[j].Before = s.findings[p.Name].Seq // only an earlier violation matters now
		}
		bar.Set(int(min(spent(), limit).Seconds()))
	}
	return s, nil
}

// cpuTimer returns a function that measures the CPU time of this process and of TLC since the call.
func cpuTimer() func() time.Duration {
	start, before := time.Now(), host.CPU()+host.ChildrenCPU()
	return func() time.Duration {
		if host.ChildrenCPU() == 0 { // Windows does not report it.
			return time.Since(start)
		}
		return host.CPU() + host.ChildrenCPU() - before
	}
}

// saveFinding saves a run that violates a property, with its trace and a page, and reports it.
func saveFinding(c *cli.Command, f finding) error {
	dir := filepath.Join(c.String("out"), f.Name)
	saved, tracePath := filepath.Join(dir, "run.txt"), filepath.Join(dir, "trace.ndjson")
	text, err := f.run.Text()
	if err := cmp.Or(err, os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	err = host.WriteFile(tracePath, func(w io.Writer) error {
		_, err := f.run.Run(w)
		return err
	})
	if err := cmp.Or(err, host.WriteText(saved, text)); err != nil {
		return err
	}
	fmt.Fprintln(stdout, f.Text(tracePath))
	defer fmt.Fprintln(stdout)
	return drawViolation(filepath.Join(dir, f.Name+".html"), tracePath,
		verifyCommandLine(c, c.Args().First(), saved), f.Result)
}
