package runs

import (
	"path/filepath"
	"regexp"
	"strings"

	"multipaxos/internal/text/shell"
)

// This file builds the shell commands that the report of a failure suggests. The report's reader
// has just edited the protocol, and the large program 'check' would take minutes to compile again.
// So the commands use smaller programs where they can. Only two outputs need 'check': a scenario,
// which is the run as an editable script, and a trace page, which shows the run's events in a
// browser.

// safeForMake matches the paths that make and its shell leave as they are.
var safeForMake = regexp.MustCompile(`^[\w./+-]+$`)

// CommandToReplay returns the command that replays a saved run or a schedule.
func CommandToReplay(path string) string {
	if path = filepath.ToSlash(path); safeForMake.MatchString(path) {
		return "make try REPLAY=" + path
	}
	return "go run ./fuzz/internal/cmd/try -replay " + shell.Quote(path)
}

// CommandToWriteScenario returns the command that writes a saved run or a schedule as a
// scenario, in a directory beside it. check is how to call that program.
func CommandToWriteScenario(check, path string) string {
	dir := strings.TrimSuffix(path, filepath.Ext(path))
	return check + " replay --out " + shell.Quote(dir) + " " + shell.Quote(path)
}

// CommandToWritePage returns the command that writes the trace page of a saved run.
func CommandToWritePage(path string) string {
	return "go run ./checker/cmd/check page " + shell.Quote(filepath.ToSlash(path))
}

// PlaygroundPage is the file name of the playground beside a saved run. The playground is a page
// that runs a cluster in the browser.
const PlaygroundPage = "playground.html"

// LinkFile returns the path of the link file that belongs to a saved run or its trace page. The
// link makes the playground show that run.
func LinkFile(path string) string { return strings.TrimSuffix(path, filepath.Ext(path)) + ".link" }

// CommandToWritePlayground returns the command that writes a playground that opens at a saved run.
func CommandToWritePlayground(path string) string {
	page := filepath.ToSlash(filepath.Join(filepath.Dir(path), PlaygroundPage))
	link := filepath.ToSlash(LinkFile(path))
	return "go run ./checker/playground " + shell.Quote(page) + " " + shell.Quote(link)
}
