package command

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/command/internal/history"
	"multipaxos/checker/command/internal/runfiles"
	"multipaxos/checker/linear/histories"
	"multipaxos/internal/cli/flags"
	"multipaxos/internal/text/shell"
)

func historyCommand() *cli.Command {
	return &cli.Command{
		Name:      "history",
		Usage:     "check whether a history of client operations is linearizable",
		ArgsUsage: "FILE...|DIR",
		Description: `The command reads operations with a call time and a return time, dumps of porcupine.Operation,
histories of Jepsen and Knossos, and reports of etcd's robustness tests. It also reads this
project's histories, scenarios and saved runs. DIR is the directory of a run, or Jepsen's store.
See docs/other-systems/histories.md.

--model bank means the bank of Jepsen's tests. To write a history of this project's bank instead,
start from a copy of ` + filekind.BankHistory + `.

The exit code is 0 if the history is linearizable, 1 for a violation, and 2 if there is no
verdict. There is none if the input is invalid or has an unknown field, if the verdict depends on
a flag that you have not passed, or if the search gave up. There is also none if failed operations
have left no successful read after a write. If no such read was tried, the history passes with a
note.

--timeout limits the check of one history, including parsing the file. The page of --html may take
as long again. Without --timeout, one search gives up after about five seconds of work. Each phase
(finding the verdict, explaining it, drawing the page) gives up after about a minute of work, for
each possible interpretation of the file.`,
		Flags: historyFlags(),
		Action: interruptible(func(ctx context.Context, c *cli.Command) error {
			if c.Args().Len() > 1 {
				return historyRequest(c).VerifyFiles(c.Args().Slice()...)
			}
			return onFile(identifying(verifyHistory))(ctx, c)
		}),
	}
}

// historyFlags returns the flags of 'check history', which 'check verify' has too.
func historyFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "model",
			Usage: histories.ModelNames() + "; by default, the strictest that has all operations"},
		&cli.StringFlag{Name: "initial", Usage: "the initial state: a value such as 0, or a map such as '{x 0 y 1}'"},
		&cli.StringFlag{Name: "returns",
			Usage: "what writes return: new, old or version; or for each operation, as in append=old,put=version"},
		&cli.StringFlag{Name: "order", Usage: "file or time: which of them gives the real-time order of events"},
		&cli.StringFlag{Name: "ops",
			Usage: "what Op means in a dump of porcupine.Operation, as in 0=put,1=get,2=delete"},
		&cli.StringFlag{Name: "errors",
			Usage: "what errors say about the state: missing, exists, refused or nothing, as in 'not found=missing'"},
		&cli.StringFlag{Name: "omitted",
			Usage: "what an absent field means: true or false for a conditional write, nil or zero for a value"},
		&cli.StringFlag{Name: "unused",
			Usage: "which fields mean nothing if always zero: value, result, value,result or none"},
		&cli.StringFlag{Name: "layout", Usage: "clients or runs: what the subdirectories of a directory hold"},
		&cli.StringSliceFlag{Name: "ignore", Usage: "a `FIELD` that does not change what an operation means"},
		&cli.BoolFlag{Name: "partial",
			Usage: "give a verdict although the history has parts that the checker cannot check, " +
				"or no successful read"},
		&cli.StringFlag{Name: "html", Usage: "write Porcupine's visualization to this file"},
		historyTimeoutFlag(),
	}
}

func historyTimeoutFlag() cli.Flag {
	return &flags.Duration{Name: "timeout", Value: time.Minute, DefaultText: "about 1m for each phase",
		Usage: "time limit for one history; time spent waiting for a processor does not count", Validator: positive}
}

func historyTimeout(c *cli.Command) history.Timeout {
	return func() (time.Duration, bool) { return c.Duration("timeout"), c.IsSet("timeout") }
}

func historyRequest(c *cli.Command) history.Request {
	return history.Request{
		Options: histories.Options{Model: c.String("model"), Initial: c.String("initial"), Partial: c.Bool("partial"),
			Ignore: strings.Join(c.StringSlice("ignore"), ","), Order: c.String("order"), Returns: c.String("returns"),
			Ops: c.String("ops"), Errors: c.String("errors"), Omitted: c.String("omitted"), Layout: c.String("layout"),
			Unused: c.String("unused")},
		Timeout: historyTimeout(c), HTML: c.String("html"), Flags: inputFlags(c), Notes: console.Notes{Command: c},
	}
}

// inputFlags returns the flags on which the verdict depends, as they were given.
func inputFlags(c *cli.Command) string {
	flags := ""
	for name := range strings.FieldsSeq("model initial returns order ops errors omitted unused layout") {
		if value := c.String(name); value != "" {
			flags += " --" + name + " " + shell.Quote(value)
		}
	}
	for _, field := range c.StringSlice("ignore") {
		flags += " --ignore " + shell.Quote(field)
	}
	if c.Bool("partial") {
		flags += " --partial"
	}
	if c.IsSet("timeout") {
		flags += " --timeout " + c.Duration("timeout").String()
	}
	return flags
}

func verifyHistory(ctx context.Context, c *cli.Command, in filekind.Input) error {
	path, kind := in.Path, in.Kind
	if err := in.Require(filekind.History, filekind.OtherHistory, filekind.HistoryFolder, filekind.Histories,
		filekind.Run, filekind.Journals, filekind.SavedRun, filekind.UnknownFolder, filekind.Scenario); err != nil {
		return err
	}
	if kind == filekind.Scenario {
		if filekind.SameFile(c.String("html"), path) {
			return fmt.Errorf("history: --html %s would overwrite the scenario", path)
		}
		return runfiles.Check(func(l *runfiles.Loader) error {
			run, err := l.Scenario(ctx, path)
			if err != nil {
				return err
			}
			if run.Unjudged != "" { // playing the scenario has printed the reason
				return cmp.Or(run.Verdict, fmt.Errorf("%s: no verdict", path))
			}
			return historyRequest(c).VerifyFiles(run.Files.History)
		})
	}
	if in.Dir != nil {
		return historyRequest(c).VerifyDir(in)
	}
	return historyRequest(c).VerifyFiles(path)
}
