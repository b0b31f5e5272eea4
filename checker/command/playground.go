package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v3"

	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/command/internal/tlcmoves"
	"multipaxos/checker/playground/limits"
	"multipaxos/checker/playground/recorded"
	"multipaxos/checker/tlc/replay"
	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/system/childproc"
	"multipaxos/internal/text/shell"
	"multipaxos/internal/text/textfile"
)

// playgroundProgram writes the page. It is compiled on each use, because all parts of the page must
// come from the same checkout, which may be newer than this program.
const playgroundProgram = "./checker/playground"

func playgroundCommand() *cli.Command {
	return &cli.Command{
		Name:      "playground",
		Usage:     "write the playground: a page with lessons and challenges, in which the protocol runs",
		ArgsUsage: "[RUN]",
		Description: "The page is one file, which works offline and on any static host. It is compiled from the\n" +
			"checkout, with your edits, so run this in the project's root directory.\n" +
			"RUN is a scenario, a saved run, or a counterexample that 'check spec' has written. The page then opens on that run.\n" +
			"Without -o, it is written beside RUN.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "o", Value: ".bin/playground.html", Usage: "write the page to this `FILE`"},
			&cli.StringFlag{Name: "bug", Usage: "play a scenario or a counterexample with the known bug of this `ID`"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			if !isFile(filepath.Join(playgroundProgram, "main.go")) {
				return errors.New("playground: the page is built from source; run this in the project's root directory")
			}
			dir, err := os.MkdirTemp("", "playground")
			if err != nil {
				return err
			}
			defer os.RemoveAll(dir)

			args, err := playgroundArgs(ctx, c, dir)
			if err != nil {
				return err
			}

			// With go run, the program's exit code would be lost.
			writer := filepath.Join(dir, "playground")
			build := exec.CommandContext(ctx, "go", "build", "-o", writer, playgroundProgram)
			if log, err := build.CombinedOutput(); err != nil {
				return fmt.Errorf("playground: go build: %w %s", err, childproc.LastLine(log))
			}
			return delegate(ctx, exec.CommandContext(ctx, writer, args...))
		},
	}
}

// playgroundArgs returns the arguments of playgroundProgram. It may write files to dir.
func playgroundArgs(ctx context.Context, c *cli.Command, dir string) ([]string, error) {
	page, path, bug := c.String("o"), c.Args().First(), c.String("bug")
	switch {
	case c.NArg() > 1:
		return nil, fmt.Errorf("playground: expected at most one run, got %d arguments", c.NArg())
	case c.NArg() == 0 && bug != "":
		return nil, errors.New("playground: --bug needs a counterexample")
	case c.NArg() == 0:
		return []string{page}, nil
	case !c.IsSet("o"):
		page = filepath.Join(filepath.Dir(path), runs.PlaygroundPage)
	}
	if sameFile(page, path) {
		return nil, fmt.Errorf("playground: -o %s would overwrite the input", page)
	}

	var fragment string
	kind, err := requireKind(path, filekind.FiledRun, filekind.Behaviour, filekind.Scenario)
	switch {
	case err != nil:
	case kind == filekind.Behaviour:
		fragment, err = behaviorLink(path, bug)
	case kind == filekind.Scenario:
		fragment, err = scenarioLink(path, bug)
	case bug != "":
		err = errors.New("playground: --bug is for a counterexample; a saved run names its own bug")
	default:
		fragment, err = savedRunLink(ctx, path, dir)
	}
	if err != nil {
		return nil, err
	}
	link := filepath.Join(dir, "link")
	return []string{page, link}, textfile.Write(link, fragment)
}

// savedRunLink returns the fragment that opens a saved run.
func savedRunLink(ctx context.Context, path, dir string) (string, error) {
	f, err := savedrun.Read(path)
	if err != nil {
		return "", err
	}
	if isOutdated(f, f.Bug == "") {
		return "", outdatedError(f, path)
	}
	unplayable := func(reason error) error {
		tracePage, _ := savedrun.Pages(path)
		return fmt.Errorf("%s: cannot be played: %w; '%s page %s' writes its trace page, %s",
			path, reason, program(), shell.Quote(path), tracePage)
	}
	if f.TraceLines > limits.Moves {
		return "", unplayable(fmt.Errorf("it has more than %d steps", limits.Moves))
	}
	if strings.Count(f.Trace, "\n") < f.TraceLines {
		if f.Trace, err = recordWholeTrace(ctx, f, path, dir); err != nil {
			return "", fmt.Errorf("%s: %w", path, err)
		}
	}

	fragment, err := f.PlaygroundLink(path)
	if err != nil {
		return "", unplayable(err)
	}
	return fragment, nil
}

// recordWholeTrace replays a run of which the file has only the first events.
func recordWholeTrace(ctx context.Context, f *savedrun.File, path, dir string) (string, error) {
	if f.Bug == "" {
		var text strings.Builder
		_, err := f.Repro.Run(&text)
		return text.String(), err
	}
	cmd, err := mutantProgram.command(ctx, f.Bug, "replay", "--here", "--out", dir, path)
	if err != nil {
		return "", err
	}
	if log, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("replay: %w %s", err, childproc.LastLine(log))
	}
	return textfile.Read(filepath.Join(dir, "trace.ndjson"))
}

// behaviorLink returns the fragment that opens a counterexample of TLC. By default, it is played
// with the known bug that has the name of its model's flaw, if there is one.
func behaviorLink(path, bug string) (string, error) {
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
		isSource := strings.Contains(strings.ToLower(known.Source), "spec/flaws/"+flaw+".cfg")
		if strings.EqualFold(known.ID, cmp.Or(bug, h.Plant, flaw)) || isSource && bug == "" && run.Bug == "" {
			run.Bug = known.ID
		}
	}
	if bug != "" && run.Bug == "" {
		return "", fmt.Errorf("playground: unknown bug %q; fuzz/zoo/README.md lists them", bug)
	}
	if run.Moves, err = tlcmoves.Moves(&h.Model, b); err != nil {
		return "", fmt.Errorf("%s: cannot be played: %w; '%s replay %s' runs it against the code",
			path, err, program(), shell.Quote(path))
	}
	return run.Fragment(), nil
}
