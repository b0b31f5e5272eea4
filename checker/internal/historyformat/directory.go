package historyformat

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/internal/system/listing"
	"multipaxos/internal/text/textfile"
)

// A history of another system may be a directory, for example with one file for each client. This
// file finds the files in it that hold timed operations, by looking at their beginnings. EDN is the
// data notation of Clojure, in which Jepsen writes histories.

// startLength is the number of bytes by which a file of a directory is judged.
const startLength = 1 << 20

var (
	callField = regexp.MustCompile(`(?i)"call"\s*:|:call[\s,]`)
	timeField = regexp.MustCompile(`"time"\s*:|:time[\s,]`)
	isEvent   = regexp.MustCompile(`"type"\s*:\s*"invoke"|:type[\s,]+:invoke`)
)

// HasCallTimes reports whether a text is JSON or EDN with a field for the time of a call.
func HasCallTimes(start string) bool { return isData(start) && callField.MatchString(start) }

// HasOperations reports whether a text holds operations or events with times.
func HasOperations(start string) bool {
	if HasCallTimes(start) {
		return true
	}
	return isData(start) && isEvent.MatchString(start) && timeField.MatchString(start)
}

func isData(start string) bool {
	start = strings.TrimSpace(start)
	return jsonStart.MatchString(start) || ednStart.MatchString(start)
}

// Start returns the decoded beginning of a regular file.
func Start(path string) (string, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // Opening a pipe would block.
		return "", listing.UnreadError(path)
	}
	start, err := textfile.ReadLimited(path, startLength)
	return string(start), err
}

// OperationFiles returns the paths of the files in a directory that hold operations or events with
// times, and the names of its other files. If it finds any, it also returns every file with the
// same extension, so that a damaged or compressed file is rejected instead of left out.
func OperationFiles(dir string) (paths, others []string, err error) {
	d, err := listing.List(dir)
	if err != nil {
		return nil, nil, err
	}
	extensions := map[string]bool{}
	for _, name := range d.Files {
		start, err := Start(d.Join(name))
		if err != nil {
			return nil, nil, err
		}
		if HasOperations(start) {
			extensions[filepath.Ext(name)] = true
		}
	}

	paths = d.Find(func(name string) bool { return extensions[filepath.Ext(name)] })
	paths = append(paths, d.PackedLike(paths...)...) // compressed files with such an extension
	slices.Sort(paths)
	paths = slices.Compact(paths)
	for _, name := range slices.Concat(d.Files, d.Unreadable) {
		if _, isInput := slices.BinarySearch(paths, d.Join(name)); !isInput {
			others = append(others, name)
		} else if slices.Contains(d.Unreadable, name) {
			return nil, nil, listing.UnreadError(d.Join(name))
		}
	}
	return paths, others, nil
}
