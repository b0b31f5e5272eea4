package command

// This file writes a replayed run as a scenario.

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"multipaxos/checker/command/internal/transcribe"
	"multipaxos/fuzz/runs"
	"multipaxos/internal/mutant/overlay"
	"multipaxos/internal/text/shell"
	"multipaxos/internal/text/textfile"
)

const scenarioFile = "scenario.txt"

// writeScenario adds a scenario to the files of the run that was replayed from source, or says why
// there is none. It reports on standard error, because scripts parse the output.
func writeScenario(files runs.Files, source string) error {
	path := filepath.Join(files.Dir, scenarioFile)
	if sameFile(path, source) {
		return omitScenario(files.Dir, source, errors.New("it would overwrite the input"))
	}
	bug := os.Getenv(overlay.Switch) // set in a build with a mutant
	s, err := transcribe.Run(files, bug)
	if err != nil {
		return omitScenario(files.Dir, source, err)
	}
	if err := textfile.Write(path, s.Text); err != nil {
		return err
	}

	play := program() + " play"
	if bug != "" {
		play += " --bug " + bug
	}
	fmt.Fprintf(os.Stderr, "the run as a scenario: %s --out %s %s\n", play, shell.Quote(scenarioOut(source)),
		shell.Quote(path))
	if len(s.Unshown) > 0 {
		fmt.Fprintf(os.Stderr, "%s: note: the scenario takes the same steps, but does not show the violation of %s\n",
			path, strings.Join(s.Unshown, ", "))
	}
	return nil
}

// omitScenario says why a run has no scenario, and removes that of an earlier run from dir.
func omitScenario(dir, source string, reason error) error {
	fmt.Fprintf(os.Stderr, "%s: note: the run cannot be written as a scenario: %v\n", source, reason)
	path := filepath.Join(dir, scenarioFile)
	if sameFile(path, source) {
		return nil
	}
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
