package runs

import (
	"fmt"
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

// ReplayCommand is the command in the trace and the history of a run from choices. It has no file
// name, so that the file can be renamed.
const ReplayCommand = ReplayPrefix + "FILE"

// ReplayPrefix is the command that replays a saved run, without its argument.
const ReplayPrefix = "go run ./checker/cmd/check replay "

// Command returns the command line that repeats the run. For a list of acts or choices, the user
// must fill in the name of its file. 'check run' has no flags for Checks, nor for Joiners,
// Learners, Alpha, CheckpointBytes, CatchupWindow and Roles.
func (r Run) Command() string {
	if r.Source == FromActs || r.Source == FromChoices {
		return ReplayCommand
	}

	faults := r.Faults.String()
	if r.Swarm {
		faults = "swarm"
	}
	command := fmt.Sprintf("go run ./checker/cmd/check run --machine %s --nodes %d --clients %d --ops %d --faults %s",
		r.Machine, r.Nodes, r.Clients, r.Operations, faults)
	if r.Checkpoint+r.Window > 0 {
		command += fmt.Sprintf(" --checkpoint %d --window %d", r.Checkpoint, r.Window)
	}
	if r.Sessions > 0 {
		command += fmt.Sprintf(" --sessions %d", r.Sessions)
	}
	if r.Reads {
		command += " --reads"
	}
	return command + fmt.Sprintf(" --seed %d", r.Seed)
}

// recordedCommand returns the command for the headers of the trace and the history. A replay
// compares those headers with a saved run's byte for byte, so the text for acts cannot change.
func (r Run) recordedCommand() string {
	if r.Source == FromActs {
		return "go run ./checker/cmd/check schedule FILE"
	}
	return r.Command()
}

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
