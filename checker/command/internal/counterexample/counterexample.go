// Package counterexample explains and saves a counterexample of TLC, and opens it in the playground.
package counterexample

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/playground/recorded"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/replay"
	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/text/shell"
	"multipaxos/internal/text/textfile"
)

// hasRoles reports whether a model has the variables of MultiPaxos.tla.
func hasRoles(c tlc.Check) bool {
	return slices.ContainsFunc(c.Result.Trace[0].Vars, func(v tlavalue.Variable) bool { return v.Name == "acceptor" })
}

// save writes a counterexample as a schedule, and says how to replay it, or why that is impossible.
func save(specDir, outDir string, c tlc.Check) string {
	if !hasRoles(c) {
		return "there is nothing to replay: the steps of this model have no counterpart in the code"
	}
	path := filepath.Join(outDir, c.Entry.Name+".ndjson")
	header, behaviour, err := replay.FromTrace(specDir, c)
	if err == nil {
		err = os.MkdirAll(outDir, 0o755)
	}
	if err == nil {
		err = textfile.WriteWith(path, func(w io.Writer) error { return replay.WriteSchedule(w, header, behaviour) })
	}
	if err != nil {
		return fmt.Sprintf("%s replay cannot play this counterexample: %v", console.Program(), err)
	}
	line := fmt.Sprintf("saved as %s; to run it against the code: %s replay %s", path, console.Program(),
		shell.Quote(path))
	if _, err := PlaygroundLink(path, ""); err == nil {
		line += fmt.Sprintf("\nto step through it in a browser: %s playground %s", console.Program(), shell.Quote(path))
	}
	return line
}

// PlaygroundLink returns the fragment that opens a counterexample of TLC. By default, it is played
// with the known bug that has the name of its model's flaw, if there is one.
func PlaygroundLink(path, bug string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	h, b, err := replay.ReadSchedule(path, file)
	if err != nil {
		return "", err
	}

	run := recorded.Run{Name: filepath.Base(path), Properties: strings.Fields(h.Property)}
	flaw := strings.TrimPrefix(h.Name, "model flaw-")
	for _, known := range zoo.Bugs() {
		isNamed := strings.EqualFold(known.ID, cmp.Or(bug, h.Plant, flaw))
		citesFlaw := strings.Contains(strings.ToLower(known.Source), "spec/flaws/"+flaw+".cfg")
		isFallback := citesFlaw && bug == "" && run.Bug == ""
		if isNamed || isFallback {
			run.Bug = known.ID
		}
	}
	if bug != "" && run.Bug == "" {
		return "", fmt.Errorf("playground: unknown bug %q; fuzz/zoo/README.md lists them", bug)
	}
	if run.Moves, err = moves(&h.Model, b); err != nil {
		return "", fmt.Errorf("%s: cannot be played: %w; '%s replay %s' runs it against the code",
			path, err, console.Program(), shell.Quote(path))
	}
	return run.Fragment(), nil
}
