// Package mutants builds and runs programs that have a mutant of the protocol: a known bug from
// package zoo. There are two kinds of program. A [Player] has one mutant, only plays scenarios, and
// compiles in seconds. The whole of check is built once with all mutants, which takes much longer,
// and each of its runs selects one.
package mutants

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/internal/playback"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/text/progress"
)

var errNoSource = errors.New("mutants are built from source; run this in the project's root directory")

// A Player plays scenarios, with or without a mutant.
type Player func(playback.Request) (playback.Result, error)

func playHere(q playback.Request) (playback.Result, error) { return playback.Play(q), nil }

// BuildPlayer compiles a player of scenarios with a mutant, into dir.
func BuildPlayer(ctx context.Context, b zoo.Bug, dir string) (Player, error) {
	if !filekind.IsFile("go.mod") {
		return nil, errNoSource
	}
	var path string
	err := progress.During("compiling the protocol with bug "+b.ID, func() (err error) {
		path, err = b.Build(ctx, ".", dir, "./checker/internal/cmd/playmutant")
		return err
	})
	if err != nil {
		return nil, err
	}

	return func(q playback.Request) (result playback.Result, err error) {
		input, err := json.Marshal(q)
		if err != nil {
			return result, err
		}
		cmd := exec.CommandContext(ctx, path)
		cmd.Stdin, cmd.Stderr = bytes.NewReader(input), os.Stderr
		output, err := cmd.Output()
		if err != nil {
			return result, fmt.Errorf("playing with bug %s: %w", b.ID, cmp.Or(ctx.Err(), err))
		}
		err = json.Unmarshal(output, &result)
		return result, err
	}, nil
}

// Builds has this program with all mutants, and the players of scenarios. Each is built on first
// use, and removed when the command ends.
var Builds builds

type builds struct {
	dir     string
	program *zoo.Together
	Players map[string]Player // each has one mutant, and compiles much faster than program
}

// Remove deletes the programs.
func (p *builds) Remove() error {
	dir := p.dir
	*p = builds{}
	return os.RemoveAll(dir)
}

// Command returns a command that runs the program with one mutant.
func (p *builds) Command(ctx context.Context, bug string, args ...string) (*exec.Cmd, error) {
	if _, err := zoo.Find(bug); err != nil {
		return nil, err
	}
	if err := p.build(ctx); err != nil {
		return nil, err
	}
	return p.program.Command(ctx, bug, args...)
}

// Player returns a player of scenarios with a mutant, or without one if bug is empty.
func (p *builds) Player(ctx context.Context, bug string) (Player, error) {
	if bug == "" {
		return playHere, nil
	}
	if play := p.Players[bug]; play != nil {
		return play, nil
	}
	b, err := zoo.Find(bug)
	if err != nil {
		return nil, err
	}
	if err := p.createDir(); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(p.dir, "player")
	if err != nil {
		return nil, err
	}
	if p.Players == nil {
		p.Players = map[string]Player{}
	}
	p.Players[bug], err = BuildPlayer(ctx, b, dir)
	return p.Players[bug], err
}

func (p *builds) createDir() (err error) {
	if p.dir == "" {
		p.dir, err = os.MkdirTemp("", "planted")
	}
	return err
}

func (p *builds) build(ctx context.Context) (err error) {
	if p.program != nil {
		return nil
	}
	if !filekind.IsFile("go.mod") {
		return errNoSource
	}
	if err = p.createDir(); err == nil {
		fmt.Fprintln(os.Stderr, "compiling the program with the injected bug; the first time takes a minute or two")
		err = progress.During("building the program with all mutants", func() (err error) {
			p.program, err = zoo.BuildTogether(ctx, ".", p.dir, "./checker/cmd/check")
			return err
		})
	}
	return err
}
