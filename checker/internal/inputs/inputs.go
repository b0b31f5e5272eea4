// Package inputs decides what a check reads in a directory.
//
// A check that overlooks a file may pass although that file has a violation. So [Sort] puts each
// entry into exactly one of four classes:
//
//   - It is read, as a file of an [Input].
//   - It belongs to the [Layout] of an input, as the copies of a history in other formats do.
//   - It prevents a pass, because it has operations or may hide some. See content.go.
//   - It is harmless, and the verdict names it.
//
// Hidden files are ignored, because editors, rsync and macOS's tar put them beside others. In a
// hidden directory, only journals and the files with the usual names of a run count.
package inputs

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/internal/historyformat"
	"multipaxos/checker/internal/optext"
	"multipaxos/impl/journal"
	"multipaxos/internal/system/listing"
	"multipaxos/internal/system/ospath"
)

// A Layout says which files of a directory form a run.
type Layout int

// The layouts. The first two are plain: no tool has written them, so several such directories may
// be separate runs, or the clients of one run.
const (
	Clients Layout = iota // all files with operations, and the others with their extensions
	Whole                 // one file with the usual name of a history
	Jepsen                // a test of Jepsen or Maelstrom
	Etcd                  // a report of etcd's robustness tests
	Run                   // a trace or a history of this project, or both
	Cluster               // the journals of a real cluster, in any subdirectories
)

// IsPlain reports whether the layout is Clients or Whole.
func (l Layout) IsPlain() bool { return l <= Whole }

// An Input is the files of one run. A Jepsen test that has lost its history has none.
type Input struct {
	Dir    string
	Layout Layout
	Files  []string
}

// File returns the path of the file in Dir that has the given name, or "" if the input has none.
func (in Input) File(name string) string {
	if path := ospath.Join(in.Dir, name); slices.Contains(in.Files, path) {
		return path
	}
	return ""
}

// A Directory has the sorted entries in and below a directory.
type Directory struct {
	Path   string
	Inputs []Input

	unchecked []entry  // the entries that prevent a pass
	harmless  []string // relative to Path
}

// An entry prevents a pass. Its problem continues a sentence, and ends with a remedy.
type entry struct{ path, problem string }

// The names by which the layouts are known. Jepsen's histories are in the order of preference.
var (
	jepsenFiles     = []string{"test.jepsen", "test.fressian", "results.edn", "jepsen.log"}
	jepsenHistories = []string{"history.edn", "history.txt", "history.json", "jepsen.log"}
	runFiles        = []string{"trace.ndjson", "history.ndjson", "recorded-history.ndjson", "verdict.json"}
	etcdFiles       = []string{"operations.json", "watch.json"}
	usualNames      = slices.Concat(jepsenFiles, jepsenHistories, runFiles, etcdFiles)

	drawing     = regexp.MustCompile(`\.(html|svg|png)$`)
	rotatedLog  = regexp.MustCompile(`\.log\b.*` + archiveSuffix.String())
	journalName = regexp.MustCompile(`^N\d+-.*\.journal$`)
)

// A sorter removes the entries from its directories as it sorts them.
type sorter struct {
	*Directory
	dirs   []*listing.Dir // each before those below it
	byPath map[string]*listing.Dir
	files  map[string]content
}

// Sort visits each entry in and below a directory once, and follows links as [listing.Walk] does.
func Sort(root string) (*Directory, error) {
	s := sorter{Directory: &Directory{Path: ospath.Join(root)}, byPath: map[string]*listing.Dir{},
		files: map[string]content{}}
	err := listing.Walk(root, func(d *listing.Dir) error {
		if slices.ContainsFunc(strings.Split(s.relative(d.Path), string(filepath.Separator)), listing.IsHidden) {
			d.Unreadable = nil
			takeIf(d, func(name string) bool { return !slices.Contains(usualNames, name) && !journal.Is(d.Join(name)) })
		}
		s.dirs, s.byPath[d.Path] = append(s.dirs, d), d
		return nil
	})
	if err != nil {
		return nil, err
	}

	// These two come first, so that no file of a tested database is opened.
	for _, d := range s.dirs {
		s.findJepsen(d)
		s.findEtcd(d)
	}
	s.findCluster()
	for _, d := range s.dirs {
		s.findRun(d)
		s.findPlain(d)
	}
	slices.SortStableFunc(s.Inputs, func(a, b Input) int { return strings.Compare(a.Dir, b.Dir) })

	// A run of this project gets several checks, which cover no other run.
	if i := slices.IndexFunc(s.Inputs, func(in Input) bool { return in.Dir == s.Path && in.Layout >= Run }); i >= 0 {
		own := s.Inputs[i]
		for _, other := range slices.Delete(s.Inputs, i, i+1) {
			s.unchecked = append(s.unchecked, entry{cmp.Or(append(other.Files, other.Dir)...), hasOperations})
		}
		s.Inputs = []Input{own}
	}
	s.sortRest()
	return s.Directory, nil
}

// relative returns a path without the root, which becomes "".
func (d *Directory) relative(path string) string {
	if path == d.Path {
		return ""
	}
	return strings.TrimPrefix(path, strings.TrimSuffix(d.Path, string(filepath.Separator))+string(filepath.Separator))
}

// takeIf removes the matching files from a directory, and returns their paths.
func takeIf(d *listing.Dir, matches func(name string) bool) (paths []string) {
	d.Files = slices.DeleteFunc(d.Files, func(name string) bool {
		if !matches(name) {
			return false
		}
		paths = append(paths, d.Join(name))
		return true
	})
	return paths
}

func take(d *listing.Dir, names ...string) []string {
	return takeIf(d, func(name string) bool { return slices.Contains(names, name) })
}

func has(d *listing.Dir, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(d.Files, name) })
}

// below returns the subdirectories whose names have the prefix.
func (s *sorter) below(d *listing.Dir, prefix string) (dirs []*listing.Dir) {
	for _, name := range d.Dirs {
		if sub := s.byPath[d.Join(name)]; sub != nil && strings.HasPrefix(name, prefix) {
			dirs = append(dirs, sub)
		}
	}
	return dirs
}

// own gives a directory, and all below it, to a layout.
func (s *sorter) own(d *listing.Dir) {
	d.Files, d.Unreadable = nil, nil
	for _, sub := range s.below(d, "") {
		s.own(sub)
	}
}

// ownKeys gives to a layout the directory in which Jepsen repeats a history key by key.
func (s *sorter) ownKeys(d *listing.Dir) {
	if keys := s.byPath[d.Join("independent")]; keys != nil {
		s.own(keys)
	}
}

// holdsRun reports whether a file in or below a directory has one of the usual names of a run.
func (s *sorter) holdsRun(d *listing.Dir) bool {
	s.ownKeys(d)
	return has(d, usualNames...) || slices.ContainsFunc(d.Files, journalName.MatchString) ||
		slices.ContainsFunc(s.below(d, ""), s.holdsRun)
}

// findJepsen reads the best copy of a test's history. The test owns its other copies, its plots,
// and its subdirectories, unless those hold further runs.
func (s *sorter) findJepsen(d *listing.Dir) {
	if !has(d, jepsenFiles...) {
		return
	}
	in := Input{Dir: d.Path, Layout: Jepsen}
	for _, name := range jepsenHistories {
		if info, err := os.Stat(d.Join(name)); in.Files == nil && has(d, name) && (err != nil || info.Size() > 0) {
			in.Files = []string{d.Join(name)}
		}
	}
	s.Inputs = append(s.Inputs, in)

	// A log may have been rotated, so it does not stand for a compressed history.
	hasHistory := in.Files != nil && in.File("jepsen.log") == ""
	takeIf(d, func(name string) bool {
		return slices.Contains(jepsenFiles, name) || slices.Contains(jepsenHistories, name) ||
			drawing.MatchString(name) || hasHistory && slices.Contains(jepsenHistories, unpacked(name))
	})
	s.ownKeys(d)
	for _, sub := range s.below(d, "") {
		if !s.holdsRun(sub) {
			s.own(sub)
		}
	}
}

// findEtcd reads the files of a report's clients. The report owns the data of its servers. Other
// harnesses may use the same names for operations of their own.
func (s *sorter) findEtcd(d *listing.Dir) {
	clients, in := s.below(d, "client-"), Input{Dir: d.Path, Layout: Clients}
	if !slices.ContainsFunc(clients, func(client *listing.Dir) bool { return has(client, "operations.json") }) {
		return
	}
	for _, client := range clients {
		in.Files = append(in.Files, take(client, etcdFiles...)...)
	}
	if slices.ContainsFunc(in.Files, func(path string) bool { return s.content(path).isOfEtcd }) {
		in.Layout = Etcd
	}
	s.Inputs = append(s.Inputs, in)
	takeIf(d, drawing.MatchString)
	for _, server := range s.below(d, "server-") {
		s.own(server)
	}
}

// findCluster reads all journals, and the clients' history at the top. The cluster owns its rotated
// logs, and what earlier checks have written beside or above its journals.
func (s *sorter) findCluster() {
	if !slices.ContainsFunc(s.dirs, func(d *listing.Dir) bool {
		return slices.ContainsFunc(d.Files, func(name string) bool {
			return journalName.MatchString(name) || journal.Begins(d.Join(name))
		})
	}) {
		return
	}
	in := Input{Dir: s.Path, Layout: Cluster, Files: take(s.dirs[0], "history.ndjson")}
	for _, d := range s.dirs {
		takeIf(d, rotatedLog.MatchString)
		journals := takeIf(d, func(name string) bool { return journal.Is(d.Join(name)) })
		in.Files = append(in.Files, journals...)
		for above := d; len(journals) > 0 && above != nil; above = s.byPath[ospath.Dir(above.Path)] {
			take(above, "trace.ndjson", "recorded-history.ndjson", "history.html")
			if above.Path == s.Path {
				break
			}
		}
	}
	s.Inputs = append(s.Inputs, in)
}

// findRun reads the files that a simulation or a scenario writes. The run owns its summary, its
// pages, and the demonstration's second trace.
func (s *sorter) findRun(d *listing.Dir) {
	if has(d, "trace.ndjson") {
		take(d, "small.ndjson")
	} else if !has(d, "history.ndjson") || !s.content(d.Join("history.ndjson")).isOwn {
		return
	}
	s.Inputs = append(s.Inputs, Input{d.Path, Run, take(d, runFiles...)})
	take(d, "summary.txt", "ladder.txt", "page.html", "history.html", "small.html")
}

// findPlain reads the one whole history of a directory, or else the files of its clients. Those
// include each file with the same extension, so that a damaged one is rejected and not left out.
func (s *sorter) findPlain(d *listing.Dir) {
	if len(d.Files) == 0 || slices.ContainsFunc(s.Inputs, func(in Input) bool { return in.Dir == d.Path }) {
		return
	}
	for _, name := range append([]string{"history.ndjson"}, jepsenHistories...) {
		if has(d, name) && s.content(d.Join(name)).hasMark && !s.content(d.Join(name)).hasCallTimes {
			s.Inputs = append(s.Inputs, Input{d.Path, Whole, take(d, name)})
			if name == "history.edn" {
				take(d, "history.txt")
			}
			s.ownKeys(d)
			return
		}
	}

	extensions := map[string]bool{}
	for _, name := range d.Files {
		if c := s.content(d.Join(name)); c.hasMark && c.format != historyformat.Unknown && unpacked(name) == name {
			extensions[filepath.Ext(name)] = true
		}
	}
	isInput := func(name string) bool { return extensions[filepath.Ext(name)] && !s.content(d.Join(name)).isProse }
	if files := takeIf(d, isInput); len(files) > 0 {
		s.Inputs = append(s.Inputs, Input{d.Path, Clients, files})
	}
}

// Only returns the input of a directory that is itself one run.
func (d *Directory) Only() (in Input, ok bool) {
	if len(d.Inputs) != 1 || d.Inputs[0].Dir != d.Path {
		return in, false
	}
	return d.Inputs[0], true
}

// AsClients returns the directory in which all files with operations are of one run. If a tool has
// written the directory for one run, it stays as it is.
func (d *Directory) AsClients() *Directory {
	if in, ok := d.Only(); ok && !in.Layout.IsPlain() || len(d.Inputs) == 0 {
		return d
	}
	all, joined := Input{Dir: d.Path, Layout: Clients}, &Directory{Path: d.Path, harmless: d.harmless}
	for _, in := range d.Inputs {
		if all.Files = append(all.Files, in.Files...); len(in.Files) == 0 {
			joined.unchecked = append(joined.unchecked, entry{in.Dir, "has no history: restore it"})
		}
	}
	for _, e := range d.unchecked {
		if e.problem == hasOperations {
			all.Files = append(all.Files, e.path)
		} else {
			joined.unchecked = append(joined.unchecked, e)
		}
	}
	joined.Inputs = []Input{all}
	return joined
}

// Refusal returns an error that names the entries which prevent a pass, or nil if there are none.
func (d *Directory) Refusal() error { return refusal(d.Path, d.unchecked) }

// Incomplete is like [Directory.Refusal] for the entries that may be further files of an input.
// Those withhold a violation too, because they may have the write that explains a response. A
// file with operations is no journal, so it cannot explain what a cluster has recorded.
func (d *Directory) Incomplete(in Input) error {
	if in.Layout != Clients && in.Layout != Etcd && in.Layout != Cluster {
		return nil
	}
	return refusal(in.Dir, slices.DeleteFunc(slices.Clone(d.unchecked), func(e entry) bool {
		return in.Layout == Cluster && e.problem == hasOperations ||
			in.Dir != d.Path && !strings.HasPrefix(e.path, in.Dir+string(filepath.Separator))
	}))
}

func refusal(dir string, entries []entry) error {
	if len(entries) == 0 {
		return nil
	}
	var others []string
	for _, e := range entries[1:] {
		others = append(others, e.path)
	}
	text := fmt.Sprintf("%s: no verdict: %s %s, or move it away", dir, entries[0].path, entries[0].problem)
	if len(others) > 0 {
		text += "; not checked either: " + excerpt(others)
	}
	return errors.New(optext.Printable(text))
}

// Notes returns the line of a verdict that names the harmless entries, if there are any.
func (d *Directory) Notes() []string {
	return optext.LeftOut(len(d.harmless), "file", " without operations: "+optext.Printable(excerpt(d.harmless)))
}

// maxNamed is the number of entries that a message names.
const maxNamed = 8

func excerpt(paths []string) string {
	if len(paths) <= maxNamed {
		return strings.Join(paths, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(paths[:maxNamed], ", "), len(paths)-maxNamed)
}
