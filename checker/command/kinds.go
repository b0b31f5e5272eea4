package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/host"
	"multipaxos/checker/sniff"
)

// withVerb lets 'check FILE' stand for 'check judge FILE'.
func withVerb(args []string) []string {
	if len(args) < 2 || strings.HasPrefix(args[1], "-") || command().Command(args[1]) != nil {
		return args
	}
	if _, err := os.Stat(args[1]); err != nil {
		return args
	}
	return slices.Insert(slices.Clone(args), 1, "judge")
}

// advice is for kinds that no command takes.
var advice = map[sniff.Kind]string{
	sniff.ChangedTrace:  "take the file as it was written, or remove the marks",
	sniff.Journal:       "give 'check judge' the folder with the journals of all nodes",
	sniff.Verdict:       "read it, or judge the trace beside it",
	sniff.Page:          "open it in a browser",
	sniff.UTF16:         "save it as UTF-8",
	sniff.Compressed:    "unpack it first",
	sniff.JepsenTest:    "give the history.edn or history.txt beside it",
	sniff.FiledRuns:     "name one of the .txtar files in it",
	sniff.UnknownFolder: "name one that 'check run' or 'cluster serve --trace' wrote",
	sniff.Unknown:       "want a trace, history, schedule, scenario or filed run",
	sniff.Empty:         "want a trace, history, schedule, scenario or filed run",
}

// ofKind returns the kind of a file. For a known kind that is not wanted, the error names the right
// command. For an unknown kind, the caller's reader gives the better error.
func ofKind(path string, want ...sniff.Kind) (sniff.Kind, error) {
	kind, err := sniff.Path(path)
	if err != nil || slices.Contains(want, kind) || kind == sniff.Unknown || kind == sniff.Empty {
		return kind, err
	}
	return kind, notTaken(path, kind)
}

func notTaken(path string, kind sniff.Kind) error {
	if verb := judgeOf(kind).verb; verb != "" {
		return fmt.Errorf("%s is %s: use '%s %s %s'", path, kind, program(), verb, host.Quoted(path))
	}
	return fmt.Errorf("%s is %s: %s", path, kind, advice[kind])
}

// judgeAny calls the judge for a file or folder.
func judgeAny(ctx context.Context, c *cli.Command, path string) error {
	kind, err := sniff.Path(path)
	if err != nil {
		return err
	}
	of := judgeOf(kind)
	if of.verb == "" {
		return notTaken(path, kind)
	}
	if err := onlyFlags(c, of.flags, "on "+string(kind)); err != nil {
		return err
	}
	return of.judge(ctx, c, path)
}

// judge is how files of a kind are judged.
type judge struct {
	verb  string // the command for this kind alone; empty: none takes it
	judge func(ctx context.Context, c *cli.Command, path string) error
	flags []string // of 'check judge', that have an effect
}

func judgeOf(kind sniff.Kind) judge {
	tlc := []string{"tlc", "dir", "workers"}
	switch kind {
	case sniff.Trace:
		return judge{"trace", func(ctx context.Context, c *cli.Command, path string) error {
			return all(func() error { return judgeTrace(path) }, func() error { return judgeAgain(ctx, c, path, 0) })
		}, tlc}
	case sniff.Run:
		return judge{"judge", judgeRun, append(tlc, "timeout")}
	case sniff.Journals:
		return judge{"judge", judgeCluster, append(tlc, "timeout")}
	case sniff.History, sniff.OtherHistory, sniff.HistoryFolder, sniff.Histories:
		return judge{"history", func(ctx context.Context, c *cli.Command, path string) error {
			return until(ctx, c.Name, func() error { return judgeHistory(ctx, c, path) })
		}, []string{"timeout", "model", "initial", "html"}}
	case sniff.Schedule, sniff.FiledRun, sniff.Behaviour:
		return judge{"replay", replayFile, nil}
	case sniff.Scenario:
		return judge{"play", playFile, nil}
	}
	return judge{}
}

// judgeCluster merges the journals in a folder, and judges the run.
func judgeCluster(ctx context.Context, c *cli.Command, dir string) error {
	_, err := judgeReal(ctx, c, dir, 0)
	return err
}

// judgeRun judges the trace in a folder, and the history beside it.
func judgeRun(ctx context.Context, c *cli.Command, dir string) error {
	path := filepath.Join(dir, "trace.ndjson")
	return all(
		func() error { return judgeTrace(path) },
		func() error { return judgeRealHistory(dir, noHistory("there are no journals"), c.Duration("timeout")) },
		func() error { return judgeAgain(ctx, c, path, 0) },
	)
}

// all calls all judges, and fails if one finds a violation.
func all(judges ...func() error) (failed error) {
	for _, judge := range judges {
		if err := judge(); err != nil && !errors.Is(err, errViolated) {
			return cmp.Or(failed, err)
		} else if err != nil {
			failed = err
		}
	}
	return failed
}

// fromSource runs this program without building it first.
const fromSource = "go run ./checker/cmd/check"

// program returns the user's call of this program. A temporary program, built by 'go run', a test
// or a planted bug, is gone by the time, so the call names the source.
func program() string {
	name := os.Args[0]
	if strings.Contains(name, "go-build") || strings.Contains(name, string(filepath.Separator)+"planted") ||
		strings.HasSuffix(name, ".test") {
		if info, ok := debug.ReadBuildInfo(); ok && !strings.HasSuffix(info.Path, "checker/cmd/check") &&
			!strings.HasSuffix(name, ".test") {
			return "go run " + info.Path // a user's program that calls Main
		}
		return fromSource
	}
	return host.Quoted(name)
}
