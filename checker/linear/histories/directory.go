package histories

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/internal/historyformat"
	"multipaxos/checker/internal/optext"
	"multipaxos/checker/internal/rescue"
	"multipaxos/internal/system/listing"
	"multipaxos/internal/text/abbrev"
)

// This file decides which files form a history. Jepsen and etcd define that for their directories.
// In any other, a subdirectory may hold another run, or another client of the same one. A client
// that is checked alone hides its stale reads, and runs that are mixed contradict each other.

// The values of Options.Layout.
const (
	layoutClients = "clients"
	layoutRuns    = "runs"
)

const chooseLayout = "pass --layout clients if all files are of one run, and otherwise --layout runs"

// readDir reads the history in the directory of a run, a Jepsen test or an etcd report.
func readDir(dir string, o Options) (*File, error) {
	switch {
	case isEtcdReport(dir):
		f := readEtcd(dir, o)
		f.HasFixedLayout = true
		return f, nil
	case o.Layout == layoutClients && !definesLayout(dir):
		return readClients(dir, o)
	}

	var f *File
	files, others := filesOfRun(dir)
	switch {
	case len(files) == 0:
		if below := filesBelow(dir); len(below) > 0 {
			return nil, fmt.Errorf("%s: only subdirectories have operations, such as %s: pass --layout clients "+
				"if all are of one run, and otherwise give the directory of one", dir, below[0])
		}
		return nil, errNoHistory(dir)
	case files[0] == completeHistoryIn(dir):
		if !slices.Contains(historyNames, filepath.Base(files[0])) { // It may be a part, or an old version.
			return nil, listing.UnreadError(files[0])
		}
		f = rescue.Must(Read(files[0], o))
	default:
		f = rescue.Must(readFiles(dir, files, o))
	}
	f.noteLeftOut(others, " without operations: ")
	if f.HasFixedLayout = definesLayout(dir); f.HasFixedLayout {
		return f, nil
	}

	further := without(withLostDirs(dir, filesBelow(dir)), files)
	f.noteLeftOut(further, " with further operations: ")
	if len(further) > 0 && o.Layout == "" {
		f.alternatives = append(f.alternatives, alternativeReading{read: together(dir, o), overturns: anyVerdict,
			reason: further[0] + " has operations too, and the verdict may depend on them; " + chooseLayout})
	}
	return f, nil
}

func errNoHistory(dir string) error {
	return fmt.Errorf("%s: directory has no client-*/operations.json, history.ndjson, history.edn "+
		"or operations with call times", dir)
}

func (f *File) noteLeftOut(files []string, why string) {
	names := abbrev.Truncate(strings.Join(files, ", "), 200)
	f.History.Notes = append(f.History.Notes, optext.LeftOut(len(files), "file", why+names)...)
}

// readTree reads all files below a directory as one history.
func readTree(dir string, o Options) (f *File, err error) {
	defer rescue.Caught(&err)
	files := filesBelow(dir)
	if len(files) == 0 {
		return nil, errNoHistory(dir)
	}
	return readFiles(dir, withLostDirs(dir, files), o)
}

// withLostDirs adds to the files below root what stands for a further directory of such files, but
// cannot be read. A reader rejects those entries.
func withLostDirs(root string, files []string) []string {
	var dirs []string
	for _, path := range files {
		dirs = append(dirs, filepath.Dir(path))
	}
	return append(files, without(rescue.Must(listing.LostBeside(root, dirs)), files)...)
}

// readClients is like readTree, but accounts for the files without operations. One that is named
// like another client's file, in a directory without operations, is probably damaged or compressed:
// for example, client-2/ops.json.gz beside client-1/ops.json. Skipping such a file would leave out
// a client, so the file is read, and thereby rejected. The report lists the other files.
func readClients(dir string, o Options) (*File, error) {
	files := filesBelow(dir)
	if len(files) == 0 {
		return nil, errNoHistory(dir)
	}
	clientNames := map[string]bool{}
	for _, path := range files {
		clientNames[listing.CommonName(path)] = true
	}

	var skipped []string
	for _, below := range slices.DeleteFunc(dirsBelow(dir), definesLayout) {
		_, others, err := historyformat.OperationFiles(below)
		rescue.Check(err)
		hasNoOperations := len(filesIn(below)) == 0
		for _, name := range others {
			path := filepath.Join(below, name)
			isClient := hasNoOperations && clientNames[listing.CommonName(path)]
			if isClient && rescue.Must(historyformat.Start(path)) != "" {
				files = append(files, path)
			} else {
				skipped = append(skipped, path)
			}
		}
	}

	files = withLostDirs(dir, files)
	f := rescue.Must(readFiles(dir, files, o))
	f.noteLeftOut(without(skipped, files), " without operations: ")
	return f, nil
}

// together is the reading in which all files below a directory are of one run.
func together(dir string, o Options) reading {
	o.Order = "time"
	return func() (*File, error) { return readTree(dir, o) }
}

// filesOfRun returns the files of a directory's own history, and the names of those that it skips.
func filesOfRun(dir string) (files, others []string) {
	if files := etcdFiles(dir); len(files) > 0 {
		return files, nil
	}
	if path := completeHistoryIn(dir); path != "" {
		return []string{path}, nil
	}
	files, others, err := historyformat.OperationFiles(dir)
	rescue.Check(err)
	return files, others
}

// completeHistoryIn is historyIn, except that a file of operations may be one client's, whatever
// its name.
func completeHistoryIn(dir string) string {
	if path := historyIn(dir); path != "" && !holdsTimedOperations(path) {
		return path
	}
	return ""
}

// filesBelow returns the files with operations in and below a directory.
func filesBelow(root string) (files []string) {
	for _, dir := range dirsBelow(root) {
		files = append(files, filesIn(dir)...)
	}
	return files
}

// dirsBelow returns a directory and those below it, except hidden ones and the parts of a run.
func dirsBelow(root string) (dirs []string) {
	rescue.Check(listing.Walk(root, func(d *listing.Dir) error {
		dirs = append(dirs, d.Path)
		isRun := definesLayout(d.Path)
		d.Dirs = slices.DeleteFunc(d.Dirs, func(name string) bool {
			repeatsKeys := name == "independent" && completeHistoryIn(d.Path) != ""
			return isRun || repeatsKeys || listing.IsHidden(name)
		})
		return nil
	}))
	return dirs
}

func listDir(dir string) *listing.Dir { return rescue.Must(listing.List(dir)) }

// filesIn returns the files with operations in one directory, without copies in other formats.
func filesIn(dir string) []string {
	if definesLayout(dir) {
		files, _ := filesOfRun(dir)
		return files
	}
	files, _, err := historyformat.OperationFiles(dir)
	rescue.Check(err)
	complete := completeHistoryIn(dir)
	if complete == "" {
		return files
	}
	return append(slices.DeleteFunc(files, func(path string) bool {
		isCopy := slices.Contains(historyNames, filepath.Base(path))
		return isCopy || !historyformat.HasOperations(rescue.Must(historyformat.Start(path)))
	}), complete)
}

// without returns the paths that are not among the others.
func without(paths, others []string) []string {
	sorted := slices.Sorted(slices.Values(others))
	return slices.DeleteFunc(paths, func(path string) bool {
		_, found := slices.BinarySearch(sorted, path)
		return found
	})
}

// definesLayout reports whether Jepsen, etcd or this project wrote a directory, which is one run
// then.
func definesLayout(dir string) bool {
	path := completeHistoryIn(dir)
	if path == "" {
		return isEtcdReport(dir)
	}
	return listDir(dir).Has(jepsenFiles...) || isOwn([]byte(startOf(path)))
}

// jepsenFiles are the files by which the directory of a Jepsen test is known.
var jepsenFiles = []string{"jepsen.log", "results.edn", "test.jepsen", "test.fressian"}

// startOf returns the beginning of a file, by which its format is told. The error of a file that
// cannot be read is left to its reader, so that the other runs of a store still get their verdicts.
func startOf(path string) string {
	start, _ := historyformat.Start(path)
	return start
}

func isEtcdReport(dir string) bool {
	files := etcdFiles(dir)
	return len(files) > 0 &&
		(slices.ContainsFunc(files, holdsEtcdRequests) || !slices.ContainsFunc(files, holdsTimedOperations))
}

func holdsTimedOperations(path string) bool { return shapeOfFile(path) == timedOperations }
func holdsEtcdRequests(path string) bool    { return shapeOfFile(path) == etcdRequests }

func shapeOfFile(path string) shape {
	start := startOf(path)
	return (&reader{text: start, format: historyformat.Detect(start)}).shape()
}

var historyNames = []string{"history.ndjson", "history.edn", "history.txt", "history.json", "jepsen.log"}

// HistoryIn returns the file in a directory that has one of the usual names of a history, or "" if
// there is none. Jepsen writes each history in several formats, of which HistoryIn returns the
// best. That file may be compressed, or a broken link.
func HistoryIn(dir string) (path string, err error) {
	defer rescue.Caught(&err)
	return historyIn(dir), nil
}

func historyIn(dir string) string {
	d := listDir(dir)
	for _, name := range historyNames {
		for _, path := range d.Named(name) {
			if info, err := os.Stat(path); err != nil || info.Size() > 0 {
				return path
			}
		}
	}
	return ""
}
