package histories

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/checker/linear/word"
)

// An intake accounts for all files of one history: for their size, and for what the readers saw but
// did not understand.
type intake struct {
	memory    int64    // the estimated bytes that checking the history needs
	ignored   []string // descriptions such as "the field :fee", each once
	ignoredAt string   // the location of the first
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
		r.fail(line, "the history would need more than the limit of %d GiB of memory: split it by key", maxMemory>>30)
	}
}

// maxIgnored is the number of ignored things that a report names.
const maxIgnored = 10

// ignore records something that may change the meaning of an operation, and that the check will not
// take into account. The history then has no verdict, unless Options.Partial is set.
func (r *reader) ignore(line int, format string, arguments ...any) {
	if len(r.ignored) == 0 {
		r.ignoredAt = fmt.Sprintf("%s:%d", r.file, line)
	}
	if what := fmt.Sprintf(format, arguments...); len(r.ignored) < maxIgnored && !slices.Contains(r.ignored, what) {
		r.ignored = append(r.ignored, what)
	}
}

// applyTo notes in a file what was ignored.
func (in *intake) applyTo(f *File, o Options) *File {
	if len(in.ignored) == 0 {
		return f
	}
	all := strings.Join(in.ignored, ", ")
	if len(in.ignored) == maxIgnored {
		all += ", and perhaps more"
	}
	f.History.Notes = append(f.History.Notes, word.Printable("ignored: "+all))
	if !o.Partial {
		f.incomplete = fmt.Sprintf("%s: the checker does not understand %s", in.ignoredAt, in.ignored[0])
	}
	return f
}
