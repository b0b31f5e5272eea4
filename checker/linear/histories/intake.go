package histories

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear"
	"multipaxos/internal/text/shell"
)

// This file limits the size of a history, and records what the readers did not understand, so that
// no verdict silently rests on ignored input.

// An intake accounts for all files of one history: for their size, and for what the readers saw but
// did not understand.
type intake struct {
	memory   int64    // the estimated bytes that checking the history needs
	ignored  []string // descriptions such as "the field :fee", each once
	harmless []string // the fields of Options.Ignore
	obstacle obstacle // the first ignored thing that prevents a verdict
	notes    []string // how the files were read
	errors   errorLog
	hasJSON  bool
	clients  clientTable

	clientRecords  int                   // the operations or events that were read as maps
	zeroFields     map[string]*zeroField // by name
	presumedUnused []string              // descriptions of the fields that count as absent

	assumptions  []string
	alternatives []alternativeReading
	reread       func(Options) (*File, error)
}

func newIntake(o Options) *intake {
	in := &intake{errors: errorLog{rules: parseErrorRules(o.Errors), trustsPhrases: o.trustsPhrases}}
	in.zeroFields = map[string]*zeroField{}
	for field := range strings.SplitSeq(o.Ignore, ",") {
		in.harmless = append(in.harmless, strings.TrimPrefix(strings.TrimSpace(field), ":"))
	}
	return in
}

// The limits of a history in another system's format. Memory depends on the number of events and
// values more than on the size of the files, so it has a limit of its own.
const (
	maxFile = 512 << 20 // in bytes

	maxMemory      = 8 << 30
	memoryPerEvent = 1 << 10
	memoryPerValue = 160 // for each value within a collection
	memoryPerByte  = 4   // of the files
)

// reserve adds to the memory that the history needs, and rejects a history that needs too much.
func (r *reader) reserve(line int, events, values, bytes int) {
	r.memory += int64(events)*memoryPerEvent + int64(values)*memoryPerValue + int64(bytes)*memoryPerByte
	if r.memory > maxMemory {
		r.failTooMuchMemory(line)
	}
}

func (r *reader) failTooMuchMemory(line int) {
	r.fail(line, "the history would need more than the limit of %d GiB of memory: split it by key", maxMemory>>30)
}

// maxIgnored is the number of ignored things that a report names.
const maxIgnored = 10

// ignore records something that may change the meaning of an operation, and that the check will not
// take into account. The history then has no verdict, unless Options.Partial is set.
func (r *reader) ignore(line int, format string, arguments ...any) {
	what := fmt.Sprintf(format, arguments...)
	r.noteIgnored(what)
	r.preventVerdict(line, what, "--partial to ignore it")
}

// ignoreField is like ignore, but Options.Ignore can declare the field harmless by its name.
func (r *reader) ignoreField(line int, name, description string) {
	what := "the field " + description
	r.noteIgnored(what)
	if name == "" || !slices.Contains(r.harmless, name) {
		r.preventVerdict(line, what, "--partial to ignore all that is unknown, or --ignore "+shell.Quote(name))
	}
}

func (in *intake) noteIgnored(what string) {
	if len(in.ignored) < maxIgnored && !slices.Contains(in.ignored, what) {
		in.ignored = append(in.ignored, what)
	}
}

// An obstacle is the reason why a history can have no verdict, if problem is set.
type obstacle struct{ problem, remedy string }

func (r *reader) preventVerdict(line int, what, remedy string) {
	if r.obstacle.problem == "" {
		r.obstacle = obstacle{
			fmt.Sprintf("%s: the checker does not understand %s, which may change what a response means",
				r.where(line), what),
			fmt.Sprintf("pass %.200s", remedy),
		}
	}
}

// reason describes an obstacle, given the verdict that ignoring it would lead to.
func (o obstacle) reason(ignored linear.Verdict) string {
	if ignored == linear.Violation {
		return o.problem + "; without it the history is a violation, so only if it means nothing, " + o.remedy
	}
	return o.problem + "; " + o.remedy
}

// applyTo notes in a file what was ignored or assumed.
func (in *intake) applyTo(f *File, o Options) *File {
	f.History.Notes = slices.Concat(f.History.Notes, in.notes, in.clients.note(), in.errors.note())
	f.assumptions, f.alternatives = in.assumptions, in.alternatives
	f.partial, f.hasUncheckedErrors = o.Partial, in.errors.undecided
	if len(in.ignored) == 0 {
		return f
	}
	all := strings.Join(in.ignored, ", ")
	if len(in.ignored) == maxIgnored {
		all += ", and perhaps more"
	}
	f.History.Notes = append(f.History.Notes, optext.Printable("ignored: "+all))
	if !o.Partial {
		f.incomplete = in.obstacle
	}
	return f
}
