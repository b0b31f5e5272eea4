package command

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear"
	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/savedrun"
	"multipaxos/impl/trace"
	"multipaxos/internal/text/shell"
)

// withVerb lets 'check FILE' stand for 'check verify FILE'.
func withVerb(args []string) []string {
	if len(args) < 2 || strings.HasPrefix(args[1], "-") || rootCommand().Command(args[1]) != nil {
		return args
	}
	if _, err := os.Stat(args[1]); err != nil {
		return args
	}
	return slices.Insert(slices.Clone(args), 1, "verify")
}

// advice says what to do with each kind of file that no command accepts.
var advice = map[filekind.Kind]string{
	filekind.ChangedTrace:  "use the original file, or remove the marks",
	filekind.Journal:       "give 'check verify' the directory with the journals of all nodes",
	filekind.Verdict:       "read it, or verify the trace beside it",
	filekind.Page:          "open it in a browser",
	filekind.Binary:        "unpack it, or save it as UTF-8",
	filekind.OddLineEnds:   "save it with LF or CRLF",
	filekind.JepsenTest:    "give the history.edn or history.txt beside it",
	filekind.FiledRuns:     "name one of the .txtar files in it",
	filekind.UnknownFolder: "name one that 'check run' or 'cluster serve --trace' wrote",
	filekind.Unknown:       "expected a trace, history, schedule, scenario or saved run",
	filekind.Empty:         "expected a trace, history, schedule, scenario or saved run",
}

// requireKind returns the kind of a file. If the kind is known but not one of want, the error names
// the right command. An unknown kind is no error here, because the caller's reader can say more.
func requireKind(path string, want ...filekind.Kind) (filekind.Kind, error) {
	kind, err := filekind.Path(path)
	if err == nil && kind == filekind.Unknown {
		return kind, rejectFuzzInput(path)
	}
	if err != nil || slices.Contains(want, kind) || kind == filekind.Empty {
		return kind, err
	}
	return kind, wrongKindError(path, kind)
}

func wrongKindError(path string, kind filekind.Kind) error {
	if verb := verifierOf(kind).verb; verb != "" {
		return fmt.Errorf("%s is %s: use '%s %s %s'", path, kind, program(), verb, shell.Quote(path))
	}
	err := fmt.Errorf("%s is %s: %s", path, kind, advice[kind])
	if kind == filekind.Unknown {
		return cmp.Or(rejectFuzzInput(path), withBankAdvice(err, path, bankHistory+" or "+bankScenario))
	}
	return err
}

// targetName matches the names that Go takes for fuzz targets, which "Fuzzing" is not.
var targetName = regexp.MustCompile(`^Fuzz([\p{Lu}\d_][\pL\d_]*)?$`)

// fuzzTarget returns the target for which a file is an input of Go's fuzzer, or "" for any other
// file. The bytes have a meaning only for their target, which the directory names. Elsewhere, an
// input is taken for one of FuzzSchedule.
func fuzzTarget(path string) string {
	if string(bytes.TrimSpace(firstLine(path))) != "go test fuzz v1" {
		return ""
	}
	absolute, _ := filepath.Abs(path)
	if dir := filepath.Base(filepath.Dir(absolute)); targetName.MatchString(dir) {
		return dir
	}
	return fuzzSchedule
}

// rejectFuzzInput returns an error with the command that runs an input of Go's fuzzer, and nil for
// any other file.
func rejectFuzzInput(path string) error {
	switch fuzzTarget(path) {
	case "":
		return nil
	case fuzzSchedule:
		return fmt.Errorf("%s is an input of the fuzzer: use '%s replay %s'", path, program(), shell.Quote(path))
	}
	name := regexp.QuoteMeta(filepath.Base(path)) + "$"
	absolute, _ := filepath.Abs(path)
	pkg, target, inCorpus := strings.Cut(filepath.ToSlash(filepath.Dir(absolute)), "/testdata/fuzz/")
	if !inCorpus {
		return fmt.Errorf("%s is an input of the fuzzer: copy it to the directory of its TARGET in "+
			"fuzz/testdata/fuzz, and run: go test -run %s ./fuzz", path, shell.Quote("^TARGET/"+name))
	}
	if here, err := os.Getwd(); err == nil && strings.HasPrefix(pkg, here+"/") {
		pkg = "." + strings.TrimPrefix(pkg, here)
	}
	return fmt.Errorf("%s is an input of the fuzzer; run it with: go test -run %s %s", path,
		shell.Quote("^"+target+"/"+name), shell.Quote(pkg))
}

// firstLine returns the first line of a regular file with its newline, or nil if it cannot be read.
func firstLine(path string) []byte {
	if !isFile(path) {
		return nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	line, _ := bufio.NewReader(io.LimitReader(file, linear.MaxLine+1)).ReadBytes('\n')
	return line
}

// verifyAny verifies a file or directory of any kind.
func verifyAny(ctx context.Context, c *cli.Command, path string) error {
	if fuzzTarget(path) == fuzzSchedule {
		if err := onlyFlags(c, nil, "on an input of the fuzzer"); err != nil {
			return err
		}
		return verifySchedule(ctx, c, path)
	}
	kind, err := filekind.Path(path)
	if err != nil {
		return err
	}
	of := verifierOf(kind)
	if of.verb == "" {
		return wrongKindError(path, kind)
	}
	if err := onlyFlags(c, of.flags, "on "+string(kind)); err != nil {
		return err
	}
	return of.verify(ctx, c, path)
}

// verifier says how files of one kind are verified.
type verifier struct {
	verb   string // the command for this kind; empty if there is none
	verify func(ctx context.Context, c *cli.Command, path string) error
	flags  []string // the flags of 'check verify' that apply
}

func verifierOf(kind filekind.Kind) verifier {
	tlc := []string{"tlc", "dir", "workers", "properties", "segment"}
	switch kind {
	case filekind.Trace:
		return verifier{"trace", func(ctx context.Context, c *cli.Command, path string) error {
			return runChecks(func() error { return verifyTrace(path) }, func() error { return verifyWithTLC(ctx, c, path, 0) })
		}, tlc}
	case filekind.Run:
		return verifier{"verify", verifyRun, append(tlc, "timeout")}
	case filekind.Journals:
		return verifier{"verify", verifyCluster, append(tlc, "timeout")}
	case filekind.History, filekind.OtherHistory, filekind.HistoryFolder, filekind.Histories:
		var names []string
		for _, flag := range historyFlags() {
			names = append(names, flag.Names()...)
		}
		if kind == filekind.HistoryFolder {
			return verifier{"history", verifyHistoryFolder, names}
		}
		return verifier{"history", func(ctx context.Context, c *cli.Command, path string) error {
			return untilCanceled(ctx, c.Name, func() error { return verifyHistory(ctx, c, path) })
		}, names}
	case filekind.Schedule:
		return verifier{"replay", verifySchedule, tlc}
	case filekind.FiledRun:
		return verifier{"replay", verifySavedRun, nil}
	case filekind.Behaviour:
		return verifier{"replay", verifySchedule, nil}
	case filekind.Scenario:
		return verifier{"play", verifyScenario, tlc}
	}
	return verifier{}
}

// verifySavedRun replays a saved run. For check replay, it is a success that the failure recurs. Here
// that holds only for a failure that a mutant has planted.
func verifySavedRun(ctx context.Context, c *cli.Command, path string) error {
	if err := verifySchedule(ctx, c, path); err != nil {
		return err
	}
	f, err := savedrun.Read(path)
	if err == nil && f.Bug == "" && f.Failure != "" {
		fmt.Fprintln(stdout, "VIOLATION: the run fails without a mutant")
		return errViolated
	}
	return err
}

// verifyCluster merges the journals in a directory, and verifies the run.
func verifyCluster(ctx context.Context, c *cli.Command, dir string) error {
	_, err := verifyRealCluster(ctx, c, dir, 0)
	return err
}

// verifyRun verifies the trace in a directory, and the history beside it.
func verifyRun(ctx context.Context, c *cli.Command, dir string) error {
	path := filepath.Join(dir, "trace.ndjson")
	noteOtherRun(path, filepath.Join(dir, "history.ndjson"))
	return runChecks(
		func() error {
			if err := runChecks(
				func() error { return verifyTrace(path) },
				func() error { return verifyClientHistory(c, dir, noHistory("there are no journals")) },
			); err != nil {
				return err
			}
			return reportSavedFailure(filepath.Join(dir, "verdict.json"), path)
		},
		func() error { return verifyWithTLC(ctx, c, path, 0) },
	)
}

// reportSavedFailure reports the failure in the verdict on a trace. Only the simulator sees some
// failures, such as a stuck call. A verdict that is unreadable, or of another trace, says nothing.
func reportSavedFailure(path, trace string) error {
	v, err := tracepage.ReadVerdict(path)
	if err != nil || v.Outcome != tracepage.Failed || !v.IsOf(trace) {
		return nil
	}
	fmt.Fprintf(stdout,
		"VIOLATION: %s says that the run failed, for a reason that its trace and history do not show: %s\n",
		path, optext.Printable(v.Title))
	if v.Command != "" {
		fmt.Fprintf(stdout, "to repeat the run: %s\n", optext.Printable(v.Command))
	}
	return errViolated
}

// noteOtherRun prints a note if the headers of a trace and a history name different runs. That is
// no error, because clients may write their own history. The checkers report unreadable files.
func noteOtherRun(tracePath, historyPath string) {
	h, err := linear.Read(bytes.NewReader(firstLine(historyPath)), historyPath)
	if err != nil {
		return
	}
	r, err := trace.Read(bytes.NewReader(firstLine(tracePath)), tracePath)
	if err != nil {
		return
	}
	var difference string
	switch t, command := r.Header(), h.Run["command"]; {
	case h.Seed != 0 && h.Seed != t.Seed: // a history that clients wrote has no seed
		difference = fmt.Sprintf("it has seed %d, and the trace has seed %d", h.Seed, t.Seed)
	case command != "" && t.Run["command"] != "" && command != t.Run["command"]:
		difference = fmt.Sprintf("it was written by %q, and the trace by %q", command, t.Run["command"])
	default:
		return
	}
	fmt.Fprintf(os.Stderr, "%s: note: this history seems to be of another run: %s\n", historyPath, difference)
}

// runChecks runs the checks in order. It continues after a violation, and stops at any other error.
func runChecks(checks ...func() error) (failed error) {
	for _, check := range checks {
		if err := check(); err != nil && !errors.Is(err, errViolated) {
			return cmp.Or(failed, err)
		} else if err != nil {
			failed = err
		}
	}
	return failed
}

// fromSource is the command line that runs this program without building it first.
const fromSource = "go run ./checker/cmd/check"

// program returns how the user called this program. A binary that was built by go run, a test or a
// mutant is temporary, so the result then names the source.
func program() string {
	name := os.Args[0]
	if strings.HasSuffix(name, ".test") {
		return fromSource
	}
	if !strings.Contains(name, "go-build") && !strings.Contains(name, string(filepath.Separator)+"planted") {
		return shell.Quote(name)
	}
	if info, ok := debug.ReadBuildInfo(); ok && !strings.HasSuffix(info.Path, "checker/cmd/check") {
		return "go run " + info.Path // a user's program that calls Main
	}
	return fromSource
}
