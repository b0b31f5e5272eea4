package historyformat

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"multipaxos/internal/text/textfile"
)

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
	return HasCallTimes(start) || isData(start) && isEvent.MatchString(start) && timeField.MatchString(start)
}

func isData(start string) bool {
	start = strings.TrimSpace(start)
	return jsonStart.MatchString(start) || ednStart.MatchString(start)
}

// Start returns the decoded beginning of a file.
func Start(path string) (string, error) {
	start, err := textfile.ReadLimited(path, startLength)
	return string(start), err
}

// OperationFiles returns the paths of the files in a directory that hold operations or events with
// times, and the names of its other files. If it finds any, it also returns every file with the
// same extension, so that a damaged or compressed file is rejected instead of left out.
func OperationFiles(dir string) (paths, others []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, nil, err
	}

	var names, extensions []string
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || entry.Name()[0] == '.' {
			continue
		}
		start, err := Start(path)
		if err != nil {
			return nil, nil, err
		}
		names = append(names, entry.Name())
		if HasOperations(start) {
			extensions = append(extensions, filepath.Ext(path))
		}
	}

	for _, name := range names {
		unpacked, isPacked := strings.CutSuffix(name, ".gz")
		isCopy := isPacked && slices.Contains(names, unpacked)
		if slices.Contains(extensions, filepath.Ext(unpacked)) && !isCopy {
			paths = append(paths, filepath.Join(dir, name))
		} else {
			others = append(others, name)
		}
	}
	return paths, others, nil
}
