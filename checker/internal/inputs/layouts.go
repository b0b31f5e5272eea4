package inputs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/checker/internal/historyformat"
	"multipaxos/impl/journal"
	"multipaxos/internal/system/listing"
	"multipaxos/internal/system/ospath"
)

// This file finds the runs in a directory, by the names that each tool gives its files.

// Jepsen's histories are in the order of preference.
var (
	jepsenTests     = []string{"test.jepsen", "test.fressian"}
	jepsenHistories = []string{"history.edn", "history.txt", "history.json", "jepsen.log"}
	runFiles        = []string{"trace.ndjson", "history.ndjson", "recorded-history.ndjson", "verdict.json"}
	etcdFiles       = []string{"operations.json", "watch.json"}
	usualNames      = slices.Concat(jepsenTests, jepsenHistories, runFiles, etcdFiles)

	journalName = regexp.MustCompile(`^N\d+-.*\.journal$`)
)

// A Matcher reads a history of Jepsen's events. It returns a function that reports whether a text
// repeats that history or its beginning, in any format.
type Matcher func(history string) (isCopy func(text []byte) bool)

// A sorter removes the entries from its directories as it sorts them.
type sorter struct {
	*Directory
	dirs    []*listing.Dir // each before those below it
	byPath  map[string]*listing.Dir
	files   map[string]content
	matcher Matcher
}

// Sort visits each entry in and below a directory once, apart from .git. It follows links as
// [listing.Walk] does.
func Sort(root string, matcher Matcher) (*Directory, error) {
	s := sorter{Directory: &Directory{Path: ospath.Join(root)}, byPath: map[string]*listing.Dir{},
		files: map[string]content{}, matcher: matcher}
	err := listing.Walk(root, func(d *listing.Dir) error {
		d.Dirs = slices.DeleteFunc(d.Dirs, func(name string) bool { return name == ".git" })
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
	isOwn := func(in Input) bool { return in.Dir == s.Path && (in.Layout == Run || in.Layout == Cluster) }
	if i := slices.IndexFunc(s.Inputs, isOwn); i >= 0 {
		own := s.Inputs[i]
		for _, other := range slices.Delete(s.Inputs, i, i+1) {
			if len(other.Files) == 0 {
				other.Files = []string{other.Dir}
			}
			for _, path := range other.Files {
				s.Entries = append(s.Entries, unchecked(path))
			}
		}
		s.Inputs = []Input{own}
	}
	s.sortRest()
	return s.Directory, nil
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

// tree returns a directory, and all below it.
func (s *sorter) tree(d *listing.Dir) []*listing.Dir {
	dirs := []*listing.Dir{d}
	for i := 0; i < len(dirs); i++ {
		dirs = append(dirs, s.below(dirs[i], "")...)
	}
	return dirs
}

// leaveUnopened leaves a directory to the tested database, unless a file in or below it is named
// like that of a run.
func (s *sorter) leaveUnopened(database *listing.Dir) {
	dirs := s.tree(database)
	for _, d := range dirs {
		for _, name := range d.Files {
			if slices.Contains(usualNames, unpacked(name)) || journalName.MatchString(name) {
				return
			}
		}
	}
	for _, d := range dirs {
		for _, name := range slices.Concat(d.Files, d.Hidden, d.Unreadable) {
			s.Entries = append(s.Entries, Entry{Path: d.Join(name), Class: Unopened})
		}
		d.Files, d.Hidden, d.Unreadable = nil, nil, nil
	}
}

// hideKeys keeps the layouts from the directory in which Jepsen repeats a history key by key. Its
// files must then be copies, like hidden files.
func (s *sorter) hideKeys(test *listing.Dir) {
	if keys := s.byPath[test.Join("independent")]; keys != nil {
		for _, d := range s.tree(keys) {
			d.Files, d.Hidden = nil, append(d.Hidden, d.Files...)
		}
	}
}

// findJepsen reads the best copy of a test's history. A test has Jepsen's binary file, or a history
// with Jepsen's log or results. A history alone could be from any harness.
func (s *sorter) findJepsen(d *listing.Dir) {
	histories := slices.DeleteFunc(slices.Clone(jepsenHistories), func(name string) bool {
		return !has(d, name) || s.content(d.Join(name)).hasCallTimes
	})
	if !has(d, jepsenTests...) && (len(histories) == 0 || !has(d, "jepsen.log", "results.edn")) {
		return
	}
	in := Input{Dir: d.Path, Layout: Jepsen}
	for _, name := range histories {
		if info, err := os.Stat(d.Join(name)); in.Files == nil && (err != nil || info.Size() > 0) {
			in.Files = take(d, name)
		}
	}
	s.Inputs = append(s.Inputs, in)
	s.hideKeys(d)
	for _, sub := range s.below(d, "") {
		if name := filepath.Base(sub.Path); name != "independent" && !listing.IsHidden(name) {
			s.leaveUnopened(sub) // The subdirectories have the names of the nodes.
		}
	}
}

// findEtcd reads the files of a report's clients. Other harnesses may use the same names for
// operations of their own.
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
		for _, server := range s.below(d, "server-") {
			s.leaveUnopened(server)
		}
	}
	s.Inputs = append(s.Inputs, in)
}

// findCluster reads all journals, and the clients' history at the top. A check of the journals
// writes a trace and a history beside or above them, which the next check replaces.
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
		journals := takeIf(d, func(name string) bool { return journal.Is(d.Join(name)) })
		in.Files = append(in.Files, journals...)
		for above := d; len(journals) > 0 && above != nil; above = s.byPath[ospath.Dir(above.Path)] {
			s.takeOutput(above, "trace.ndjson", "trace")
			s.takeOutput(above, "recorded-history.ndjson", "history")
			if above.Path == s.Path {
				break
			}
		}
	}
	s.Inputs = append(s.Inputs, in)
}

// takeOutput accounts for a file that this project writes, unless it has operations in another
// format than the expected one.
func (s *sorter) takeOutput(d *listing.Dir, name, ownFormat string) {
	if !has(d, name) {
		return
	}
	if c := s.content(d.Join(name)); c.ownFormat == ownFormat || !c.hasMark {
		s.Entries = append(s.Entries, Entry{Path: take(d, name)[0], Class: Output})
	}
}

// findRun reads the files that a simulation or a scenario writes.
func (s *sorter) findRun(d *listing.Dir) {
	if has(d, "trace.ndjson") {
		s.takeOutput(d, "small.ndjson", "trace") // The demonstration writes this second trace.
	} else if !has(d, "history.ndjson") || s.content(d.Join("history.ndjson")).ownFormat != "history" {
		return
	}
	s.Inputs = append(s.Inputs, Input{d.Path, Run, take(d, runFiles...)})
}

// findPlain reads the one whole history of a directory, or else the files of its clients. Those
// include each file with the same extension, so that a damaged one is rejected and not left out.
// A hidden directory has no clients, because editors keep their copies in such directories.
func (s *sorter) findPlain(d *listing.Dir) {
	if len(d.Files) == 0 || s.isHidden(d.Path) ||
		slices.ContainsFunc(s.Inputs, func(in Input) bool { return in.Dir == d.Path }) {
		return
	}
	for _, name := range append([]string{"history.ndjson"}, jepsenHistories...) {
		if has(d, name) && s.content(d.Join(name)).hasMark && !s.content(d.Join(name)).hasCallTimes {
			s.Inputs = append(s.Inputs, Input{d.Path, Whole, take(d, name)})
			s.hideKeys(d)
			return
		}
	}

	extensions := map[string]bool{}
	for _, name := range d.Files {
		if c := s.content(d.Join(name)); c.hasMark && c.format != historyformat.Unknown && !c.isPacked {
			extensions[filepath.Ext(name)] = true
		}
	}
	isInput := func(name string) bool { return extensions[filepath.Ext(name)] && !s.content(d.Join(name)).mayQuote }
	if files := takeIf(d, isInput); len(files) > 0 {
		s.Inputs = append(s.Inputs, Input{d.Path, Clients, files})
	}
}

// isHidden reports whether a path is hidden, or is in a hidden directory below the root.
func (s *sorter) isHidden(path string) bool {
	return slices.ContainsFunc(strings.Split(s.relative(path), string(filepath.Separator)), listing.IsHidden)
}
