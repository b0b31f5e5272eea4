package savedrun

import (
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/internal/text/textfile"
	"multipaxos/internal/text/txtar"
)

// Replayed is the result of replaying a saved run.
type Replayed struct {
	Saved, Rerun *File
	Differences  []string // one per line; empty if trace and history match byte for byte
}

// Reproduced reports whether the replay violates the same properties as the saved run. A version 1
// file names only one.
func (r Replayed) Reproduced() bool {
	was, is := r.Saved.Properties(), r.Rerun.withNamesOf(r.Saved).Properties()
	return slices.Equal(was, is) || r.Saved.Version == 1 && len(was) == 1 && slices.Contains(is, was[0])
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
	again, err := New(f.Title, f.Bug, f.Found, f.Repro)
	if err != nil {
		return Replayed{}, err
	}
	again.Note = f.Note
	r := Replayed{Saved: f, Rerun: again}
	if f.TraceVersion >= again.TraceVersion { // Otherwise, see RolesChanged.
		r.Differences = differences(f, again)
	}
	return r, nil
}

// differences describes the first difference in each of the compared sections.
func differences(saved, again *File) (list []string) {
	was, is := saved.comparedSections(), again.withNamesOf(saved).comparedSections()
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
	bare.Schedule, bare.Verdicts, bare.Ladder = "", "", ""
	return bare.sections()
}

// Save writes the file to dir/name.txtar, and its pages beside it: see Draw.
func (f *File) Save(dir, name string) (path string, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	path = filepath.Join(dir, name+".txtar")
	if err := textfile.Write(path, f.String()); err != nil {
		return "", err
	}
	return path, f.draw(filepath.Join(dir, name+".html"), path, func(string) bool { return false })
}

// SaveFound is like Save. It derives the name from the properties, the schedule and the bug, so it
// overwrites no other finding.
func (f *File) SaveFound(dir string) (path string, err error) {
	sum := fnv.New32a()
	_, _ = io.WriteString(sum, f.Schedule+f.Bug)
	return f.Save(dir, fmt.Sprintf("%s-%08x", strings.ToLower(strings.Join(f.Properties(), "-")), sum.Sum32()))
}
