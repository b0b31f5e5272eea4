package command

// This file has the flags by which the commands ask for TLC, and check properties.

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/command/internal/properties"
	"multipaxos/checker/command/internal/runfiles"
	"multipaxos/checker/command/internal/traces"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tracetlc"
	"multipaxos/internal/cli/flags"
	"multipaxos/internal/text/shell"
	"multipaxos/spec"
)

// tlcFlags are the flags for checking traces with TLC.
func tlcFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "tlc", Usage: "check with both TLC and the validator, and fail if they disagree"},
		&cli.StringFlag{Name: "dir", Value: "spec", Usage: "with --tlc: directory of Trace.tla"},
		&flags.Int{Name: "workers", Value: 1, Usage: "with --tlc: number of threads",
			Validator: inRange(1, maxWorkers)},
		propertiesFlag(),
		segmentFlag(),
	}
}

func propertiesFlag() cli.Flag {
	return &cli.StringFlag{Name: "properties", TakesFile: true,
		Usage: "have TLC also check the properties in this TLA+ module, which extends MultiPaxos",
		Validator: func(path string) error {
			_, err := os.Stat(path)
			return err
		}}
}

func segmentFlag() cli.Flag {
	return &flags.Int{Name: "segment", Validator: inRange(0, math.MaxInt32), Usage: fmt.Sprintf(
		"number of events after which TLC forgets old messages; 0: %d, or %d if an added property needs them",
		tracetlc.DefaultSegment, traces.HistorySegment)}
}

func wantsTLC(c *cli.Command) bool { return c.Bool("tlc") || c.IsSet("properties") }

// withSpec calls use with the directory of the specification. Outside a checkout, a user's module
// is checked with a temporary copy of the embedded specification.
func withSpec(c *cli.Command, module string, use func(dir string) error) error {
	if c.IsSet("dir") {
		return use(c.String("dir"))
	}
	if module == "" || filekind.IsFile(filepath.Join("spec", "MultiPaxos.tla")) {
		return use("spec")
	}
	dir, err := os.MkdirTemp("", "spec-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, spec.Files); err != nil {
		return err
	}
	return use(dir)
}

// verifyWithTLC has TLC check the first to events, or all if to is 0. Without --tlc or
// --properties, it only names the properties that are left out.
func verifyWithTLC(ctx context.Context, c *cli.Command, path string, to uint64) error {
	if !wantsTLC(c) {
		traces.NoteUnevaluated()
		return nil
	}
	source, err := tracetlc.File(path)
	if err != nil {
		return err
	}
	source.To = to
	return verifySources(ctx, c, []tracetlc.Source{source}, c.Int("workers"))
}

// verifySources has TLC and the validator check traces.
func verifySources(ctx context.Context, c *cli.Command, sources []tracetlc.Source, workers int) error {
	module := c.String("properties")
	return withSpec(c, module, func(dir string) error {
		repeat := func(trace string) string { return verifyCommandLine(c, module, trace) }
		t := traces.TLC{Dir: dir, Module: module, Workers: workers, Segment: c.Int("segment"), Repeat: repeat}
		return t.Verify(ctx, sources)
	})
}

// verifyCommandLine returns the command that has TLC check path with the same properties.
func verifyCommandLine(c *cli.Command, module, path string) string {
	line := console.Program() + " verify --tlc"
	if module != "" {
		line = console.Program() + " verify --properties " + shell.Quote(module)
	}
	for _, name := range []string{"dir", "segment"} {
		if c.IsSet(name) {
			line += " --" + name + " " + shell.Quote(fmt.Sprint(c.Value(name)))
		}
	}
	return line + " " + shell.Quote(path)
}

// readyForTLC checks before a soak that TLC is available.
func readyForTLC(ctx context.Context, c *cli.Command, runs int) error {
	if runs == 0 {
		return nil
	}
	if _, err := os.Stat(filepath.Join("spec", "Trace.tla")); err != nil && !c.IsSet("properties") {
		return err
	}
	_, err := tlc.Find(ctx, os.Stderr)
	return err
}

func propertiesCommand() *cli.Command {
	return &cli.Command{
		Name:      "properties",
		Usage:     "test your own TLA+ properties on many simulated runs with faults, or on a recorded run",
		ArgsUsage: "[FILE] [RUN]",
		Description: `FILE is a TLA+ module with your properties. TLC evaluates them at each event of a run, together
with any properties that you have added to Invariants.tla. For each violated property, the command
shrinks and saves one run. Ctrl-C ends the check early, and reports what it has found.

With RUN, the command checks only that run. RUN is a trace, a schedule, a saved run, a scenario,
or the directory of a run or of a cluster's journals.`,
		Flags: []cli.Flag{
			&flags.Duration{Name: "limit", Value: 2 * time.Minute,
				Usage: "CPU time for searching, shrinking and confirming; shrinking may exceed it by half"},
			&flags.Uint64{Name: "seed", Value: 1, Usage: "seed of all runs"},
			&cli.StringFlag{Name: "dir", Value: "spec", Usage: "directory of Invariants.tla"},
			&cli.StringFlag{Name: "out", Value: filepath.Join(console.OutDir, "properties"),
				Usage: "directory for the saved runs"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			module, run := c.Args().Get(0), c.Args().Get(1)
			if c.NArg() > 2 {
				return fmt.Errorf("%s: expected at most a module and a run, got %d arguments", c.FullName(), c.NArg())
			} else if filepath.Ext(module) != ".tla" && run == "" {
				if in, err := filekind.Identify(module); err == nil && in.Kind.HasCommand() {
					module, run = "", module
				}
			}
			return withSpec(c, module, func(dir string) error {
				return testProperties(ctx, c, dir, module, run)
			})
		},
	}
}

func testProperties(ctx context.Context, c *cli.Command, dir, module, run string) error {
	t := properties.Test{Dir: dir, Module: module, Recorded: run, Out: c.String("out"),
		Invariants: filepath.Join(c.String("dir"), "Invariants.tla")}
	if run == "" {
		t.Limit, t.Seed = c.Duration("limit"), c.Uint64("seed")
		t.Repeat = func(path string) string { return verifyCommandLine(c, module, path) }
	} else {
		line := console.Program() + " properties"
		if c.IsSet("dir") {
			line += " --dir " + shell.Quote(c.String("dir"))
		}
		for _, arg := range c.Args().Slice() {
			line += " " + shell.Quote(arg)
		}
		t.Repeat = func(string) string { return line }
	}
	return runfiles.Check(func(l *runfiles.Loader) error { return t.Run(ctx, l) })
}
