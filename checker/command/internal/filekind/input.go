package filekind

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/internal/inputs"
	"multipaxos/checker/linear"
	"multipaxos/internal/text/shell"
)

// An Input is a file or directory that the user has named. A command identifies it once, and
// passes it on.
type Input struct {
	Path string
	Kind Kind
	Dir  *inputs.Directory // Dir is nil for a file.
}

// Identify finds the kind of a file or directory.
func Identify(path string) (Input, error) {
	switch target := FuzzTarget(path); {
	case target == "":
		return identify(path)
	case slices.Contains(ScheduleTargets, target):
		return Input{Path: path, Kind: FuzzInput}, nil
	}
	return Input{Path: path, Kind: OtherFuzzInput}, nil
}

// NoteUnread names the entries of a directory that a check leaves out.
func (in Input) NoteUnread() {
	for _, note := range in.Dir.Notes() {
		console.Println(note)
	}
}

// NoteUnreadIfPassed calls [Input.NoteUnread] if a check has passed, and returns its result.
func (in Input) NoteUnreadIfPassed(result error) error {
	if result == nil {
		in.NoteUnread()
	}
	return result
}

// Require is [Identify] followed by [Input.Require].
func Require(path string, want ...Kind) (Input, error) {
	in, err := Identify(path)
	if err != nil {
		return in, err
	}
	return in, in.Require(want...)
}

// Require returns an error that names the right command, unless the input is of a wanted kind. An
// unknown or empty file is no error here, because the caller's reader can say more.
func (in Input) Require(want ...Kind) error {
	if in.Kind == Unknown || in.Kind == Empty || slices.Contains(want, in.Kind) {
		return nil
	}
	return in.WrongKind()
}

// verbs has the command for each kind that some command accepts.
var verbs = map[Kind]string{
	Trace: "trace", Scenario: "play", Run: "verify", Journals: "verify",
	History: "history", OtherHistory: "history", HistoryFolder: "history", Histories: "history",
	Schedule: "replay", SavedRun: "replay", Behaviour: "replay", FuzzInput: "replay",
}

// HasCommand reports whether some command, and thus check verify, accepts the kind.
func (k Kind) HasCommand() bool { return verbs[k] != "" }

// KindsWithCommand returns the kinds that check verify accepts.
func KindsWithCommand() []Kind { return slices.Sorted(maps.Keys(verbs)) }

// advice says what to do with each kind of file that no command accepts.
var advice = map[Kind]string{
	ChangedTrace:  "use the original file, or remove the marks",
	Journal:       "give 'check verify' the directory with the journals of all nodes",
	Verdict:       "read it, or verify the trace beside it",
	Page:          "open it in a browser",
	Binary:        "unpack it, or save it as UTF-8 (UTF-16 needs a byte-order mark)",
	OddLineEnds:   "save it with LF or CRLF",
	JepsenTest:    "give the history.edn or history.txt beside it",
	SavedRuns:     "name one of the .txtar files in it",
	UnknownFolder: "name one that 'check run' or 'cluster serve --trace' wrote",
	Unknown:       "expected a trace, history, schedule, scenario or saved run",
	Empty:         "expected a trace, history, schedule, scenario or saved run",
}

// WrongKind returns the error of a command that does not accept the input. It says what to do.
func (in Input) WrongKind() error {
	switch {
	case in.Kind.HasCommand():
		return fmt.Errorf("%s is %s: use '%s %s %s'", in.Path, in.Kind, console.Program(), verbs[in.Kind],
			shell.Quote(in.Path))
	case in.Kind == OtherFuzzInput:
		return otherTargetError(in.Path)
	}
	err := fmt.Errorf("%s is %s: %s", in.Path, in.Kind, advice[in.Kind])
	if info, statErr := os.Stat(in.Path); in.Kind == Unknown && statErr == nil && info.Size() > inputs.StartLength {
		return fmt.Errorf("%w; only its first %d MiB are examined, so give a long log to '%s history'", err,
			inputs.StartLength>>20, console.Program())
	} else if in.Kind == Unknown {
		return WithBankAdvice(err, in.Path, BankHistory+" or "+BankScenario)
	}
	return err
}

// targetName matches the names that Go takes for fuzz targets, which "Fuzzing" is not.
var targetName = regexp.MustCompile(`^Fuzz([\p{Lu}\d_][\pL\d_]*)?$`)

// ScheduleTargets are the fuzz targets that run a schedule, so that check can replay their inputs.
var ScheduleTargets = []string{"FuzzFive", "FuzzJoin", "FuzzKV", "FuzzRestart", "FuzzSchedule", "FuzzThirty"}

// FuzzTarget returns the target for which a file is an input of Go's fuzzer, or "" for any other
// file. The bytes have a meaning only for their target, which the directory names. Elsewhere, an
// input is taken for one of FuzzSchedule.
func FuzzTarget(path string) string {
	if string(bytes.TrimSpace(FirstLine(path))) != "go test fuzz v1" {
		return ""
	}
	absolute, _ := filepath.Abs(path)
	if dir := filepath.Base(filepath.Dir(absolute)); targetName.MatchString(dir) {
		return dir
	}
	return "FuzzSchedule"
}

// otherTargetError has the command that runs an input of a target without a schedule.
func otherTargetError(path string) error {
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

// FirstLine returns the first line of a regular file with its newline, or nil if it cannot be read.
func FirstLine(path string) []byte {
	if !IsFile(path) {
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

// IsFile reports whether path is a regular file.
func IsFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// SameFile reports whether two paths name the same regular file.
func SameFile(a, b string) bool {
	x, err := os.Stat(a)
	y, err2 := os.Stat(b)
	return err == nil && err2 == nil && x.Mode().IsRegular() && os.SameFile(x, y)
}

// BankHistory is the sample for a user who has failed to write a history of the bank.
const BankHistory = "histories/bank/double-spend.ndjson"

// BankScenario is the sample of a scenario of the bank.
const BankScenario = "histories/bank/double-spend.txt"

// maxHandWritten is the size above which a file is taken for the output of a program.
const maxHandWritten = 16 << 10

var bankWord = regexp.MustCompile(`(?i)\b(bank|deposit|transfer|withdraw|balance)\b`)

// AdviseOnBank adds the sample to the error about a text that mentions the bank.
func AdviseOnBank(err error, text, sample string) error {
	if !bankWord.MatchString(text) {
		return err
	}
	return fmt.Errorf("%w; %s", err, BankAdvice(sample))
}

// WithBankAdvice is [AdviseOnBank] for a file, if that is short enough to be written by hand.
func WithBankAdvice(err error, path, sample string) error {
	if info, statErr := os.Stat(path); statErr != nil || !info.Mode().IsRegular() || info.Size() > maxHandWritten {
		return err
	}
	text, _ := os.ReadFile(path)
	return AdviseOnBank(err, string(text), sample)
}

// BankAdvice says how to use a sample.
func BankAdvice(sample string) string { return "for this project's bank, copy and edit " + sample }
