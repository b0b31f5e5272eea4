package savedrun

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/fuzz/runs"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/txtar"
)

// This file replays a saved run: it runs the saved choices again, on the protocol of this program,
// and compares the result with the file. Runs are deterministic, so with the same protocol the
// trace and the history match byte for byte. A difference means that the protocol or the file has
// changed.

// Replayed is the result of replaying a saved run.
type Replayed struct {
	Saved, Rerun *File
	Differences  []string // one per line; empty if trace and history match byte for byte
}

// Reproduced reports whether the replay violates the same properties as the saved run. A version 1
// file names only one.
func (r Replayed) Reproduced() bool {
	was, is := r.Saved.Properties(), r.Rerun.withNamesOf(r.Saved).Properties()
	if r.Saved.Version == 1 && len(was) == 1 {
		return slices.Contains(is, was[0])
	}
	return slices.Equal(was, is)
}

// Property returns the name of the property that was violated first.
func (f *File) Property() string {
	property, _, _ := strings.Cut(f.Failure, ":")
	return property
}

// Properties returns the names of the violated properties, from cause to consequence.
func (f *File) Properties() (list []string) { return propertiesOf(f.failures()) }

func propertiesOf(failures []string) (list []string) {
	for _, failure := range failures {
		property, _, _ := strings.Cut(failure, ":")
		list = append(list, property)
	}
	return list
}

// Replay runs the schedule on the protocol of this program, and compares the result with f.
func (f *File) Replay() (Replayed, error) {
	rerun, err := New(f.Title, f.Bug, f.Found, f.Run)
	if err != nil {
		return Replayed{}, err
	}
	rerun.Note = f.Note
	r := Replayed{Saved: f, Rerun: rerun}
	if f.TraceVersion >= rerun.TraceVersion { // RolesChanged compares a run with an older trace.
		r.Differences = differences(f, rerun)
	}
	return r, nil
}

// differences describes the first difference in each of the compared sections.
func differences(saved, rerun *File) (list []string) {
	was, is := saved.comparedSections(), rerun.withNamesOf(saved).comparedSections()
	for i := range was {
		if line, want, got := firstDifference(was[i].Text, is[i].Text); line > 0 {
			difference := fmt.Sprintf("%s:%d: saved %q, got %q", was[i].Name, line, truncate(want), truncate(got))
			list = append(list, difference)
		}
	}
	return list
}

// comparedSections returns the sections that a replay must reproduce: the trace, the history and
// the metadata, with failures reduced to the names of their properties. The other sections only
// describe the run, in words that may change between releases.
func (f *File) comparedSections() []txtar.File {
	bare := *f
	for _, failure := range []*string{&bare.Failure, &bare.Then, &bare.Harm} {
		*failure, _, _ = strings.Cut(*failure, ":")
	}
	bare.WrongStep = Step{} // The trace has the step itself.
	bare.Schedule = ""
	bare.Verdicts = ""
	bare.Ladder = ""
	return bare.sections()
}

// truncate shortens a line for an error.
func truncate(line string) string { return abbrev.Truncate(line, 120) }

// firstDifference returns the first line, counted from 1, in which two texts differ, or 0, and that
// line of each text. It ignores trailing spaces.
func firstDifference(want, found string) (line int, wanted, other string) {
	if want == found {
		return 0, "", ""
	}
	a, b := strings.Split(want, "\n"), strings.Split(found, "\n")
	for i := range min(len(a), len(b)) {
		if strings.TrimRight(a[i], " \t") != strings.TrimRight(b[i], " \t") {
			return i + 1, a[i], b[i]
		}
	}
	switch {
	case len(a) > len(b):
		return len(b) + 1, a[len(b)], ""
	case len(b) > len(a):
		return len(a) + 1, "", b[len(a)]
	}
	return 0, "", ""
}

// withNamesOf returns a copy of a new recording, in which a rule has the name that saved gives it.
// Earlier releases named a broken rule after its check: SlotOrder was Linearizability.
// Failure and Then are the first two violations of a run, each in the form "Property: detail".
func (f *File) withNamesOf(saved *File) *File {
	renamed := *f
	renamed.Failure = withNameOf(saved.Failure, f.Failure)
	renamed.Then = withNameOf(saved.Then, f.Then)
	return &renamed
}

// withNameOf returns the failure under the name of its check, if the saved failure has that name.
func withNameOf(saved, failure string) string {
	property, detail, _ := strings.Cut(failure, ":")
	if check := runs.CheckOf(property); strings.HasPrefix(saved, check+":") {
		return check + ":" + detail
	}
	return failure
}
